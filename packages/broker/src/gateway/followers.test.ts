/** Counts the requests that a gateway sends to its cluster for clients that wait at the end of a partition. */
import { ManualClock } from '@odradek/ports/testing';
import { decodeResponse, fetchResponse, utf8Encode } from '@odradek/protocol';
import { bytesToBase64 } from '@odradek/protocol/sasl';
import { expect, it, onTestFinished } from 'vitest';
import { api } from '../testing/api.ts';
import { metricOf } from '../testing/metrics.ts';
import { valuesIn } from '../testing/records.ts';
import { createTopic, produce } from '../testing/stories.ts';
import { startTestBroker } from '../testing/test-broker.ts';
import { logIn, startTestGateway } from '../testing/test-gateway.ts';
import { settle } from '../testing/turns.ts';

const TOKENS = {
  'sasl.oauthbearer.jwks.endpoint.url': 'file:///unused',
  'sasl.oauthbearer.expected.audience': 'odradek',
};

/** Only the gateway's clock moves, so the cluster holds each fetch until it has a record. */
async function start(config: Readonly<Record<string, string>> = {}) {
  const clock = new ManualClock();
  const claims = { sub: 'alice', exp: clock.wallTimeMs() / 1000 + 3_600 };
  const token = `e30.${bytesToBase64(utf8Encode(JSON.stringify(claims))).replaceAll('=', '')}.x`;
  const createTokenVerifier = () => async () => claims;
  const listeners = 'PLAINTEXT://127.0.0.1:1,SASL_PLAINTEXT://:2';
  const cluster = await startTestBroker({
    clock: new ManualClock(),
    createTokenVerifier,
    config: { ...TOKENS, listeners, 'sasl.enabled.mechanisms': 'OAUTHBEARER' },
  });
  const writer = cluster.connect();
  await createTopic(writer, 'words');
  const gateway = startTestGateway(cluster, {
    clock,
    createTokenVerifier,
    config: { ...TOKENS, ...config },
  });
  onTestFinished(() => gateway.stop().then(() => cluster.stop()));
  const pass = async (timeMs: number): Promise<void> => {
    await settle();
    clock.advance(timeMs);
    await settle();
  };
  await pass(0);
  /** Returns a function that lists the values received so far. */
  const follow = async (): Promise<() => string> => {
    const client = gateway.connect();
    await logIn(client, token);
    const before = client.answers.length;
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1e6 }];
    const wait = { maxWaitMs: 500, minBytes: 1, answerPartsMs: 300_000 };
    const request = { ...wait, topics: [{ topic: 'words', partitions }], forgottenTopicsData: [] };
    client.request(api.fetch, 12, request).catch(() => {});
    await pass(0);
    return () =>
      client.answers
        .slice(before)
        .flatMap((it) => decodeResponse(fetchResponse, 12, it).body.responses[0]!.partitions)
        .flatMap((it) => (it.errorCode === 0 ? valuesIn(it.records) : 'error'))
        .join('');
  };
  const write = (value: string): Promise<void> =>
    produce(writer, 'words', [value]).then(() => pass(0));
  const fetches = (): number => metricOf(cluster.broker, 'kafka_requests_total', 'Fetch');
  return { follow, write, pass, fetches };
}

it('sends nothing while the clients wait, and one fetch for a record that all of them get', async () => {
  const { follow, write, pass, fetches } = await start();
  const followers = [await follow(), await follow(), await follow()];
  const before = fetches();
  await pass(1_000);
  expect(fetches()).toBe(before);
  for (const value of 'abc') await write(value);
  expect(followers.map((received) => received())).toEqual(['abc', 'abc', 'abc']);
  expect(fetches()).toBe(before + 3);
});

it('keeps the connections of a forwarded login whose only request waits for minutes', async () => {
  const { follow, write, pass } = await start({ 'odradek.gateway.forward.logins': 'true' });
  const received = await follow();
  for (let step = 0; step < 12; step++) await pass(10_000);
  await write('a');
  expect(received()).toBe('a');
});

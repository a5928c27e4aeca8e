/** Counts the work that idle consumers cause, with the real client and a real broker in virtual time. */
import { Cluster, Consumer, Producer, type ClusterOptions } from '@odradek/client';
import type { Connection } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import {
  alterClientQuotasRequest,
  alterClientQuotasResponse,
  crc32cJs,
  utf8Decode,
  utf8Encode,
} from '@odradek/protocol';
import { describe, expect, it, onTestFinished } from 'vitest';
import { connectionPair, type ConnectionPair } from '../testing/connection-pair.ts';
import { metricOf } from '../testing/metrics.ts';
import { createTopic, produce } from '../testing/stories.ts';
import { seededRandom, startTestBroker } from '../testing/test-broker.ts';
import { settle } from '../testing/turns.ts';

const STEP_MS = 250;
const QUOTAS = { request: alterClientQuotasRequest, response: alterClientQuotasResponse };

async function start(partitions: number, config: Readonly<Record<string, string>> = {}) {
  const clock = new ManualClock();
  const pass = async (timeMs: number): Promise<void> => {
    for (let passedMs = 0; passedMs < timeMs; passedMs += STEP_MS) {
      await settle(4);
      clock.advance(STEP_MS);
    }
    await settle();
  };
  const run = async <T>(work: Promise<T>): Promise<T> => {
    const state = { isOver: false };
    const watched = work.finally(() => (state.isOver = true));
    watched.catch(() => {});
    for (await settle(); !state.isOver; await settle(4)) clock.advance(10);
    return watched;
  };
  const server = await run(startTestBroker({ clock, config }));
  const writer = server.connect();
  await run(createTopic(writer, 'words', partitions));
  const pairs: ConnectionPair[] = [];
  const work = { requests: 0, responses: 0 };
  const counted = (end: Connection, kind: keyof typeof work): Connection => {
    const send = end.send.bind(end);
    return Object.assign(end, {
      send: (chunks: readonly Uint8Array[]) => (work[kind]++, send(chunks)),
    });
  };
  const dial = async (): Promise<Connection> => {
    const pair = connectionPair();
    pairs.push(pair);
    server.broker.accept(counted(pair.ends[1], 'responses'), 'PLAINTEXT');
    return counted(pair.ends[0], 'requests');
  };
  const compression = {} as Cluster['host']['compression'];
  const host = { clock, random: seededRandom(3), crc32c: crc32cJs, compression, dial };
  const clusters: Cluster[] = [];
  onTestFinished(async () => {
    for (const cluster of clusters) cluster.close();
    await run(server.stop());
  });
  const all = Array.from({ length: partitions }, (_, partition) => ({ topic: 'words', partition }));
  const follow = async (options: Partial<ClusterOptions> = {}) => {
    const cluster = new Cluster(host, { bootstrap: [{ host: 'broker', port: 9092 }], ...options });
    clusters.push(cluster);
    const consumer = new Consumer(cluster);
    await run(consumer.assign(all));
    await pass(1_000);
    const next = async (): Promise<string | undefined> => {
      await pass(STEP_MS);
      const value = consumer.take()?.value;
      return value ? utf8Decode(value) : undefined;
    };
    return { cluster, consumer, next };
  };
  const workIn = async (timeMs: number): Promise<typeof work> => {
    Object.assign(work, { requests: 0, responses: 0 });
    await pass(timeMs);
    return { ...work };
  };
  const write = (value: string) => run(produce(writer, 'words', [value]));
  /** Without that of the writer. */
  const connections = (): number => metricOf(server.broker, 'kafka_connections') - 1;
  return { server, pairs, follow, pass, run, work, workIn, write, connections };
}

describe.each([1, 3])('idle consumers of %i partitions', (partitions) => {
  it('send one request in five minutes, also beyond the cache of fetch sessions', async () => {
    const config = { 'max.incremental.fetch.session.cache.slots': '2' };
    const { follow, workIn, write } = await start(partitions, config);
    const followers = [await follow(), await follow(), await follow(), await follow()];
    for (const { consumer } of followers)
      expect(consumer.lag({ topic: 'words', partition: 0 })).toBe(0);
    const { requests, responses } = await workIn(301_000);
    expect(requests).toBe(4);
    // Each gets a part every 20 s, the end of its request, and the first part of the next one.
    expect(responses).toBeGreaterThanOrEqual(4 * 16);
    expect(responses).toBeLessThanOrEqual(4 * 17);
    await write('a');
    for (const { next } of followers) expect(await next()).toBe('a');
  });

  it('keep one connection, and a second one only if they have written', async () => {
    const { follow, pass, run, connections } = await start(partitions);
    const { cluster, next } = await follow();
    expect(connections()).toBe(2);
    await pass(21_000);
    expect([connections(), cluster.status.getSnapshot().value]).toEqual([1, 'connected']);
    await run(new Producer(cluster).send('words', { value: utf8Encode('a') }));
    expect(await next()).toBe('a');
    await pass(60_000);
    expect(connections()).toBe(2);
  });

  it('replace a silent connection within 36 seconds', async () => {
    const { follow, pass, pairs, write } = await start(partitions);
    const { next } = await follow();
    await pass(20_000);
    for (const { mute } of pairs) mute();
    await write('a');
    expect(await next()).toBeUndefined();
    await pass(36_000);
    expect(await next()).toBe('a');
  });

  it('keep their connection with a timeout that is shorter than the pause between parts', async () => {
    const { follow, pass, pairs } = await start(partitions);
    await follow({ requestTimeoutMs: 2_000 });
    await pass(45_000);
    expect(pairs).toHaveLength(2);
  });

  it('do not poll under a quota, which still ends each request that has records', async () => {
    const { server, follow, work, workIn, run, write } = await start(partitions);
    const entity = [{ entityType: 'client-id', entityName: null }];
    const ops = [{ key: 'consumer_byte_rate', value: 1_000_000, remove: false }];
    const request = { entries: [{ entity, ops }], validateOnly: false };
    await run(server.connect().request(QUOTAS, 1, request));
    const { next } = await follow();
    expect(await workIn(61_000)).toEqual({ requests: 0, responses: 3 });
    await write('a');
    expect(await next()).toBe('a');
    expect(work.requests).toBe(1);
  });
});

/**
 * Tests an extension that Odradek adds to Fetch: the broker can answer one request with several responses, called
 * parts. This way, a client keeps receiving new records without sending further requests.
 */
import {
  ErrorCode,
  correlationIdOf,
  decodeResponse,
  fetchResponse,
  type Body,
} from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { api } from '../testing/api.ts';
import { valuesIn } from '../testing/records.ts';
import { wire } from '../testing/security.ts';
import { createTopic, produce } from '../testing/stories.ts';
import { connectTo as connectLoopback } from '../testing/loopback.ts';
import { startTestBroker, type TestClient } from '../testing/test-broker.ts';
import { settle, until } from '../testing/turns.ts';

const VERSION = 12;

interface Options {
  readonly from?: readonly number[];
  readonly answerPartsMs?: number;
  readonly maxBytes?: number;
  readonly session?: readonly [id: number, epoch: number];
}

/**
 * Sends a fetch request that the broker may answer in parts. Returns a function that lists the responses received so
 * far. Each entry of the list contains the values of the records in one response. A dot at the end of an entry marks
 * the last response to the request.
 */
const follow = (client: TestClient, options: Options = {}) => {
  const { from = [0], answerPartsMs = 10_000, maxBytes = 1_000_000, session = [0, -1] } = options;
  const before = client.answers.length;
  void client
    .request(api.fetch, VERSION, {
      maxWaitMs: 500,
      minBytes: 1,
      answerPartsMs,
      sessionId: session[0],
      sessionEpoch: session[1],
      topics: [
        {
          topic: 'words',
          partitions: from.map((fetchOffset, partition) => ({
            partition,
            fetchOffset,
            partitionMaxBytes: maxBytes,
          })),
        },
      ],
      forgottenTopicsData: [],
    })
    .catch(() => {});
  return () => {
    const answers = client.answers.slice(before);
    return answers
      .filter((bytes) => correlationIdOf(bytes) === correlationIdOf(answers[0]!))
      .map((bytes) => decodeResponse(fetchResponse, VERSION, bytes).body)
      .map((body) => (body.isPart ? textOf(body) : `${textOf(body)}.`));
  };
};

const textOf = ({ responses }: Body<typeof fetchResponse>): string =>
  responses
    .flatMap(({ partitions }) => partitions)
    .map((it) => (it.errorCode === ErrorCode.NONE ? valuesIn(it.records).join() : 'error'))
    .join('');

const start = async (partitions = 1) => {
  const broker = await startTestBroker();
  const [reader, writer] = [broker.connect(), broker.connect()];
  await createTopic(writer, 'words', partitions);
  const write = (value: string, partition = 0) => produce(writer, 'words', [value], { partition });
  return { ...broker, reader, writer, write };
};

describe('a fetch that may be answered in parts', () => {
  it('gets each new record without another request', async () => {
    const { reader, write, stop } = await start();
    await write('a');
    const received = follow(reader);
    for (const [at, value] of ['b', 'c', 'd'].entries()) {
      await until(() => received().length === at + 1);
      await write(value);
    }
    await until(() => received().length === 4);
    expect(received()).toEqual(['a', 'b', 'c', 'd']);
    await stop();
  });

  it('gets the records of several partitions', async () => {
    const { reader, write, stop } = await start(2);
    const received = follow(reader, { from: [0, 0] });
    for (const [at, value] of ['a', 'b', 'c'].entries()) {
      await write(value, at % 2);
      await until(() => received().length === at + 1);
    }
    expect(received()).toEqual(['a', 'b', 'c']);
    await stop();
  });

  it('shares the sent bytes with others, but not its session', async () => {
    const { broker, reader, write, stop } = await start();
    const begun = await reader.request(api.fetch, VERSION, {
      maxWaitMs: 0,
      minBytes: 1,
      sessionEpoch: 0,
      topics: [
        { topic: 'words', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1e6 }] },
      ],
      forgottenTopicsData: [],
    });
    const own = follow(reader, { session: [begun.sessionId, 1] });
    const others = [1, 2].map(() => follow(connectTo(broker)));
    await write('a');
    await until(() => [own, ...others].every((received) => received().length === 1));
    const bodies = reader.answers.map((it) => decodeResponse(fetchResponse, VERSION, it).body);
    expect(bodies.at(-1)).toMatchObject({ sessionId: begun.sessionId, isPart: true });
    expect([own(), ...others.map((received) => received())]).toEqual([['a'], ['a'], ['a']]);
    await stop();
  });

  it('ends when the client sends another request', async () => {
    for (const from of [[0], [0, 0]]) {
      const { reader, write, stop } = await start(2);
      const received = follow(reader, { from });
      await write('a');
      await until(() => received().length === 1);
      await reader.request(api.metadata, 12, { topics: [] });
      expect(received().slice(0, 2)).toEqual(['a', '.']);
      await stop();
    }
  });

  it('ends after the time that the client has chosen, and when the broker stops', async () => {
    const { broker, reader, write, stop } = await start();
    const brief = follow(reader, { answerPartsMs: 30 });
    await until(() => brief().length === 1);
    expect(brief()).toEqual(['.']);
    const other = connectTo(broker);
    const received = follow(other);
    await write('a');
    await until(() => received().length === 1);
    await stop();
    expect(received()).toEqual(['a', '.']);
  });

  it('gets no more than it has asked for', async () => {
    const { reader, write, stop } = await start();
    const received = follow(reader, { maxBytes: 200 });
    for (const value of ['a', 'b', 'c', 'd', 'e']) await write(value);
    await until(() => received().at(-1)?.endsWith('.') === true);
    const size = reader.answers.reduce((sum, { length }) => sum + length, 0);
    expect(size).toBeLessThan(1000);
    expect(received().join('')).toMatch(/^ab?c?\.$/);
    await stop();
  });

  it('gets an error in its last part', async () => {
    const { reader, writer, write, stop } = await start();
    const received = follow(reader);
    await write('a');
    await until(() => received().length === 1);
    await writer.request(api.deleteTopics, 5, { topicNames: ['words'], timeoutMs: 5_000 });
    await until(() => received().length === 2);
    expect(received()).toEqual(['a', 'error.']);
    await stop();
  });

  it('gets nothing more when the client loses its right', async () => {
    const { reader, writer, write, stop } = await start();
    const received = follow(reader);
    await write('a');
    await until(() => received().length === 1);
    const everybody = { ...wire.acl, principal: 'User:ANONYMOUS', operation: 2 };
    const { results } = await writer.request(wire.createAcls, 3, {
      creations: [
        { ...everybody, resourceType: 4, resourceName: 'kafka-cluster' },
        { ...everybody, resourceName: '*' },
        { ...everybody, operation: 3, permissionType: 2 },
      ],
    });
    expect(results.map((it) => it.errorCode)).toEqual([0, 0, 0]);
    await write('b');
    await until(() => received().length === 2);
    expect(received()).toEqual(['a', 'error.']);
    await stop();
  });

  it('ends when the client reads too slowly', async () => {
    const { reader, write, stop } = await start();
    const received = follow(reader);
    reader.stall(true);
    // The connection takes this record, and reports that it has enough.
    await write('x'.repeat(100_000));
    await settle();
    await write('late');
    // After the first record, the broker has set a timer of 0 ms. That timer fires before this one.
    await new Promise((resolve) => setTimeout(resolve, 0));
    await settle();
    reader.stall(false);
    expect(received().map((text) => text.slice(-5))).toEqual(['xxxxx', 'late.']);
    await stop();
  });
});

const connectTo = (broker: Awaited<ReturnType<typeof startTestBroker>>['broker']): TestClient =>
  connectLoopback((connection) => broker.accept(connection, 'PLAINTEXT'));

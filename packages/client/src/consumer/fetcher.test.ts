/**
 * Tests the consumer's fetching in two situations:
 *
 * - A broker holds a fetch request because the requested partitions have no new records. The held request must not
 *   delay seeking, resuming a paused partition, or reading other partitions.
 * - A compression codec cannot be loaded.
 */
import { describe, expect, it } from 'vitest';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { Cluster } from '../cluster/cluster.ts';
import { CodecUnavailable } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import { Producer } from '../producer/producer.ts';
import type { ProducerOptions } from '../producer/producer-options.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import type { ConsumerOptions } from './consumer-options.ts';
import { Consumer } from './consumer.ts';

/**
 * Creates a fake broker, a topic with two partitions, and a consumer. If there are no new records, the broker answers a
 * fetch after five seconds. Each value in the first partition is a batch of its own. The second partition stays empty.
 */
async function setUp(
  values: readonly string[],
  {
    consuming = {},
    producing = {},
    host = {},
  }: {
    readonly consuming?: ConsumerOptions;
    readonly producing?: ProducerOptions;
    readonly host?: Partial<ClientHost>;
  } = {},
) {
  const broker = new FakeBroker();
  broker.createTopic('t', 2);
  const open = (more: Partial<ClientHost> = {}): Cluster =>
    new Cluster({ ...broker.host, ...more }, { bootstrap: [{ host: 'fake', port: 9092 }] });
  const run = <T>(promise: Promise<T>): Promise<T> => broker.clock.runUntil(promise);
  const producer = new Producer(open({ compression: identity }), producing);
  const write = (value: string, partition = 0) =>
    run(producer.send('t', { value: utf8Encode(value), partition }));
  for (const value of values) await write(value);
  const consumer = new Consumer(open(host), { from: 'earliest', maxWaitMs: 5000, ...consuming });
  const next = async (): Promise<string> => {
    const { records } = (await run(consumer.poll()))!;
    for (const record of records) consumer.finished(record);
    return records.map(({ value }) => utf8Decode(value!)).join(' ');
  };
  const partitions = [0, 1].map((partition) => ({ topic: 't', partition }));
  await run(consumer.assign(partitions));
  const since = (atMs: number): number => broker.clock.monotonicMs() - atMs;
  return { broker, consumer, next, write, run, since, partitions };
}

/** Compresses nothing, but the batches are marked as compressed. */
const identity: ClientHost['compression'] = {
  compress: (_, bytes) => bytes,
  decompress: (_, bytes) => bytes,
};

describe('while a broker holds a fetch because some partitions have no records', () => {
  it('the records of other partitions are returned immediately', async () => {
    const { broker, next, since } = await setUp(['a', 'b', 'c', 'd'], {
      // One batch fills the buffer of a partition, so the partition is left out of fetches until its records are taken.
      consuming: { partitionMaxBytes: 1 },
    });
    expect(await next()).toBe('a');
    const startMs = broker.clock.monotonicMs();
    expect([await next(), await next(), await next()]).toEqual(['b', 'c', 'd']);
    expect(since(startMs)).toBeLessThan(100);
  });

  it('a new record of a partition that the fetch has left out is returned within a second', async () => {
    const { broker, next, write, since } = await setUp(['a', 'b'], {
      consuming: { partitionMaxBytes: 1 },
    });
    expect([await next(), await next()]).toEqual(['a', 'b']);
    const startMs = broker.clock.monotonicMs();
    await write('c');
    expect(await next()).toBe('c');
    expect(since(startMs)).toBeLessThan(1000);
  });

  it('a seek and a resume take effect immediately', async () => {
    const { broker, consumer, next, write, run, since, partitions } = await setUp(['a']);
    expect(await next()).toBe('a');
    expect(await run(consumer.poll(undefined, { waitMs: 10 }))).toBeUndefined();
    const startMs = broker.clock.monotonicMs();
    consumer.seek(partitions[0]!, 0);
    expect(await next()).toBe('a');
    expect(since(startMs)).toBeLessThan(100);
    consumer.pause([partitions[0]!]);
    await broker.clock.advance(6000);
    await write('b');
    const resumedMs = broker.clock.monotonicMs();
    consumer.resume([partitions[0]!]);
    expect(await next()).toBe('b');
    expect(since(resumedMs)).toBeLessThan(100);
  });

  it('the consumer waits for the response instead of fetching again', async () => {
    const { broker, next } = await setUp(['a', 'b'], { consuming: { partitionMaxBytes: 1 } });
    expect([await next(), await next()]).toEqual(['a', 'b']);
    const before = broker.askedOf.length;
    await broker.clock.advance(20_000);
    // Four fetches of five seconds each, and those that were pending.
    expect(broker.askedOf.length - before).toBeLessThan(8);
  });
});

describe('a codec that cannot be loaded', () => {
  /** A host that cannot load a codec for the first `failures` attempts, or until `heal` is called. */
  const missing = (failures: number) => {
    let left = failures;
    const prepare = (): Promise<void> =>
      left-- > 0 ? Promise.reject(new Error('404 Not Found')) : Promise.resolve();
    return { host: { compression: { ...identity, prepare } }, heal: () => (left = 0) };
  };
  const producing = { compression: 'zstd' } as const;

  it('is loaded again after failures', async () => {
    const { host } = missing(4);
    const { next } = await setUp(['packed'], { producing, host });
    expect(await next()).toBe('packed');
  });

  it('is reported if it stays missing, and the consumer continues when it is there', async () => {
    const { host, heal } = missing(Infinity);
    const { broker, next, since } = await setUp(['packed'], { producing, host });
    for (const _ of ['once', 'and again']) {
      const startMs = broker.clock.monotonicMs();
      const error = await next().catch((error: unknown) => error);
      expect(error).toBeInstanceOf(CodecUnavailable);
      expect(error).toMatchObject({ retriable: true, cause: { message: '404 Not Found' } });
      expect(String(error)).toMatch(/zstd cannot be loaded: check the network.*404 Not Found/);
      expect(since(startMs)).toBeLessThan(15_000);
    }
    heal();
    expect(await next()).toBe('packed');
  });

  it('makes a send fail with the same error', async () => {
    const broker = new FakeBroker();
    broker.createTopic('t', 1);
    const cluster = new Cluster(
      { ...broker.host, ...missing(Infinity).host },
      { bootstrap: [{ host: 'fake', port: 9092 }] },
    );
    const sent = new Producer(cluster, producing).send('t', { value: utf8Encode('a') });
    await expect(broker.clock.runUntil(sent)).rejects.toThrow(CodecUnavailable);
  });
});

/**
 * Tests that a consumer reads from the right broker: the leader, a new leader, or the nearest replica (KIP-392).
 */
import { describe, expect, it } from 'vitest';
import { ErrorCode, utf8Decode, utf8Encode } from '@odradek/protocol';
import { Cluster } from '../cluster/cluster.ts';
import { Producer } from '../producer/producer.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import type { ConsumerOptions } from './consumer-options.ts';
import { Consumer } from './consumer.ts';

/**
 * Creates a fake cluster of two brokers, and a consumer. The cluster has one partition, and the first broker leads it.
 * The consumer has read the first record.
 */
async function setUp(options: ConsumerOptions = {}, { supportsEpochs = false } = {}) {
  const broker = new FakeBroker();
  if (supportsEpochs) broker.supportEpochs();
  broker.nodes.set(2, 'other');
  broker.createTopic('t', 1);
  const partition = broker.topics.get('t')![0]!;
  const cluster = new Cluster(broker.host, { bootstrap: [{ host: 'fake', port: 9092 }] });
  const run = <T>(promise: Promise<T>): Promise<T> => broker.clock.runUntil(promise);
  const producer = new Producer(cluster);
  const write = (value: string) => run(producer.send('t', { value: utf8Encode(value) }));
  const consumer = new Consumer(cluster, { from: 'earliest', ...options });
  const next = async (): Promise<string> => {
    const { records } = (await run(consumer.poll(undefined, { maxRecords: 1 })))!;
    for (const record of records) consumer.finished(record);
    return utf8Decode(records[0]!.value!);
  };
  await write('first');
  await run(consumer.assign([{ topic: 't', partition: 0 }]));
  expect(await next()).toBe('first');
  const asks = (name: string): number =>
    broker.askedOf.filter((each) => each.startsWith(name)).length;
  return { broker, cluster, partition, producer, consumer, run, write, next, asks };
}

describe('a consumer with a rack', () => {
  it('reads from the nearest replica when the leader names it', async () => {
    const { broker, partition, write, next, consumer, run } = await setUp({ rackId: 'here' });
    partition.nearest = 2;
    await write('second');
    expect(await next()).toBe('second');
    await write('third');
    const before = broker.askedOf.length;
    expect(await next()).toBe('third');
    expect(broker.askedOf.slice(before)).not.toContain('Fetch of 1');
    expect(broker.askedOf.at(-1)).toBe('Fetch of 2');
    await run(consumer.close());
  });

  it('asks the leader again at intervals, because replicas come and go', async () => {
    const { broker, partition, write, next } = await setUp({
      rackId: 'here',
      metadataMaxAgeMs: 10_000,
    });
    partition.nearest = 2;
    await write('second');
    expect(await next()).toBe('second');
    const before = broker.askedOf.filter((each) => each === 'Fetch of 1').length;
    await broker.clock.advance(15_000);
    expect(broker.askedOf.filter((each) => each === 'Fetch of 1').length).toBe(before + 1);
  });

  it.each([
    ['behind', [0, 1]],
    ['without the oldest records', [5, 9]],
  ] as const)(
    'asks the leader when the replica is %s, and keeps its position',
    async (_, offsets) => {
      const { broker, partition, write, next, consumer } = await setUp({ rackId: 'here' });
      partition.nearest = 2;
      await write('second');
      await write('third');
      expect(await next()).toBe('second');
      partition.nearestOffsets = offsets;
      consumer.seek({ topic: 't', partition: 0 }, 2);
      await broker.clock.advance(2000);
      // The leader does not name the replica any more.
      partition.nearest = undefined;
      expect(await next()).toBe('third');
      expect(broker.askedOf.filter((each) => each.startsWith('ListOffsets'))).toHaveLength(1);
    },
  );

  it('returns to the leader when the replica cannot be reached', async () => {
    const { broker, partition, write, next } = await setUp({ rackId: 'here' });
    partition.nearest = 2;
    await write('second');
    expect(await next()).toBe('second');
    partition.nearest = undefined;
    broker.dropConnections();
    await write('third');
    expect(await next()).toBe('third');
    expect(broker.askedOf.at(-1)).toBe('Fetch of 1');
  });

  it('asks for Metadata, with pauses, when the leader names an unknown node', async () => {
    const { broker, partition, write, next, asks } = await setUp({ rackId: 'here' });
    partition.nearest = 3;
    const before = asks('Fetch of 1');
    await broker.clock.advance(1000);
    expect(asks('Fetch of 1') - before).toBeLessThan(15);
    broker.nodes.set(3, 'third');
    await write('second');
    expect(await next()).toBe('second');
    expect(broker.askedOf.at(-1)).toBe('Fetch of 3');
  });
});

describe('a consumer without a rack', () => {
  it('reads from the leader', async () => {
    const { broker, partition, write, next } = await setUp();
    partition.nearest = 2;
    await write('second');
    expect(await next()).toBe('second');
    expect(broker.askedOf).not.toContain('Fetch of 2');
  });
});

describe('when the leader changes', () => {
  it('producer and consumer use the new leader that a response names, without Metadata', async () => {
    const { broker, partition, write, next, asks } = await setUp();
    broker.reportsLeaders = true;
    partition.leader = 2;
    partition.epoch = 1;
    const [metadata, startMs] = [asks('Metadata'), broker.clock.monotonicMs()];
    await write('second');
    expect(await next()).toBe('second');
    expect(asks('Metadata')).toBe(metadata);
    // There was no pause either: this is the time that the fake network needs.
    expect(broker.clock.monotonicMs() - startMs).toBeLessThan(600);
    expect(broker.askedOf.filter((each) => each === 'Produce of 2')).toHaveLength(1);
  });

  it('all pending batches go to the new leader immediately, not only the one whose response names it', async () => {
    const { broker, partition, producer, asks } = await setUp();
    broker.reportsLeaders = true;
    const send = (value: string): Promise<unknown> =>
      producer.send('t', { value: utf8Encode(value) });
    // Opens the connection to the other node.
    partition.leader = 2;
    partition.epoch = 1;
    await broker.clock.runUntil(send('second'));
    partition.leader = 1;
    partition.epoch = 2;
    const metadata = asks('Metadata');
    broker.slow.set('Produce', 20);
    const sent: Promise<unknown>[] = [];
    for (const value of ['third', 'fourth', 'fifth']) {
      sent.push(send(value));
      await broker.clock.advance(2);
    }
    const startMs = broker.clock.monotonicMs();
    await broker.clock.runUntil(Promise.all(sent));
    // A retry with its usual pause takes at least 80 ms.
    expect(broker.clock.monotonicMs() - startMs).toBeLessThan(75);
    expect(asks('Metadata')).toBe(metadata);
    expect(partition.batches).toHaveLength(5);
  });

  it('an older epoch in Metadata is ignored until the leaders are forgotten', async () => {
    const { cluster, run } = await setUp();
    cluster.learnLeader('t', 0, { leaderId: 2, leaderEpoch: 5 }, []);
    await run(cluster.metadata({ topics: ['t'] }));
    expect(cluster.leaderOf('t', 0)).toBe(2);
    cluster.forgetLeaders('t');
    await run(cluster.metadata({ topics: ['t'] }));
    expect(cluster.leaderOf('t', 0)).toBe(1);
  });

  it('Metadata is asked for when the response does not name the new leader', async () => {
    const { partition, write, next, asks } = await setUp();
    partition.leader = 2;
    partition.epoch = 1;
    const before = asks('Metadata');
    await write('second');
    expect(await next()).toBe('second');
    expect(asks('Metadata')).toBeGreaterThan(before);
  });

  it('a reported leader is used only if its epoch is newer, and its topic and address are known', async () => {
    const { cluster } = await setUp();
    expect(cluster.learnLeader('t', 0, { leaderId: 2, leaderEpoch: 0 }, [])).toBe(false);
    expect(cluster.learnLeader('t', 0, { leaderId: -1, leaderEpoch: 7 }, [])).toBe(false);
    expect(cluster.learnLeader('other', 0, { leaderId: 2, leaderEpoch: 7 }, [])).toBe(false);
    expect(cluster.learnLeader('t', 0, { leaderId: 9, leaderEpoch: 7 }, [])).toBe(false);
    expect(
      cluster.learnLeader('t', 0, { leaderId: 3, leaderEpoch: 8 }, [
        { nodeId: 3, host: 'third', port: 9092 },
      ]),
    ).toBe(true);
    expect(cluster.addressOf(3)).toBe('third:9092');
  });

  it('a consumer with an old epoch learns the new one and continues', async () => {
    const { broker, partition, write, next } = await setUp();
    partition.epoch = 3;
    await write('second');
    expect(await next()).toBe('second');
    expect(broker.errors.size).toBe(0);
  });

  it('a consumer that returns records of a new epoch while it checks the old one keeps its position', async () => {
    const { broker, partition, write, next, asks } = await setUp({}, { supportsEpochs: true });
    await write('second');
    partition.epoch = 1;
    await write('third');
    await broker.clock.advance(1000);
    // Both records are fetched. The next leader is asked about the first epoch, and answers slowly.
    broker.slow.set('OffsetForLeaderEpoch', 500);
    partition.epoch = 2;
    await write('fourth');
    const before = asks('OffsetForLeaderEpoch');
    for (let ms = 0; ms < 5000 && asks('OffsetForLeaderEpoch') === before; ms += 10)
      await broker.clock.advance(10);
    expect(asks('OffsetForLeaderEpoch')).toBeGreaterThan(before);
    expect([await next(), await next(), await next()]).toEqual(['second', 'third', 'fourth']);
  });

  it('a consumer that learns of a newer leader during a check asks that leader, too', async () => {
    const { broker, cluster, partition, write, next, asks } = await setUp(
      {},
      { supportsEpochs: true },
    );
    await write('second');
    broker.slow.set('OffsetForLeaderEpoch', 500);
    partition.epoch = 1;
    await write('third');
    const before = asks('OffsetForLeaderEpoch');
    for (let ms = 0; ms < 5000 && asks('OffsetForLeaderEpoch') === before; ms += 10)
      await broker.clock.advance(10);
    // The response is on its way.
    await broker.clock.advance(10);
    partition.epoch = 2;
    cluster.learnLeader('t', 0, { leaderId: 1, leaderEpoch: 2 }, []);
    const asked = asks('OffsetForLeaderEpoch');
    expect([await next(), await next()]).toEqual(['second', 'third']);
    await broker.clock.advance(2000);
    expect(asks('OffsetForLeaderEpoch')).toBeGreaterThan(asked);
  });
});

describe('after a failed fetch', () => {
  it.each([
    ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
    ErrorCode.INVALID_FETCH_SESSION_EPOCH,
    ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
  ])('a new fetch session begins after error %i', async (code) => {
    const { broker, write, next } = await setUp();
    broker.errors.set('FetchSession', [code]);
    await write('second');
    expect(await next()).toBe('second');
    expect(broker.errors.get('FetchSession')).toEqual([]);
  });

  it('a fetch that is rejected for good ends the consumer, and each poll reports it', async () => {
    const { broker, write, next } = await setUp();
    broker.errors.set('FetchSession', [ErrorCode.CLUSTER_AUTHORIZATION_FAILED]);
    await write('second');
    await expect(next()).rejects.toThrow('Fetch: CLUSTER_AUTHORIZATION_FAILED');
    await expect(next()).rejects.toThrow('Fetch: CLUSTER_AUTHORIZATION_FAILED');
  });

  it('no record is lost by temporary errors', async () => {
    const { broker, write, next } = await setUp();
    broker.errors.set('Fetch', [
      ErrorCode.UNKNOWN_LEADER_EPOCH,
      ErrorCode.REPLICA_NOT_AVAILABLE,
      ErrorCode.OFFSET_NOT_AVAILABLE,
      ErrorCode.KAFKA_STORAGE_ERROR,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ]);
    await write('second');
    expect(await next()).toBe('second');
  });
});

/**
 * Tests a consumer whose partitions are assigned manually, without a group. The tests cover the consumer's position,
 * paused partitions, transactions, fetch sessions and leader epochs.
 */
import { describe, expect, it } from 'vitest';
import { BrokerError, Consumer, Producer } from '@odradek/client';
import { fetchRequest, offsetForLeaderEpochRequest } from '@odradek/protocol';
import { recordRequests } from './record-requests.ts';
import type { SuiteContext } from './context.ts';
import { numbered, read, timeoutSignal, text, until } from './context.ts';

export function consumerTests(context: SuiteContext): void {
  describe('a consumer', () => {
    positionTests(context);
    recreatedTopicTests(context);
    fetchTests(context);
    protocolTests(context);
  });
}

function positionTests(context: SuiteContext): void {
  it('reads its assigned partitions from the requested position', async () => {
    const topic = await context.newTopic(2);
    await context.fill(topic, numbered(10), 0);
    await context.fill(topic, numbered(5), 1);
    await using consumer = new Consumer(context.cluster, { from: 'earliest', maxWaitMs: 50 });
    await consumer.assign([{ topic, partition: 0 }]);
    expect(await read(consumer, 10)).toEqual(numbered(10));
    consumer.seek({ topic, partition: 0 }, 7);
    expect(await read(consumer, 3)).toEqual(['7', '8', '9']);
    consumer.seek({ topic, partition: 0 }, 'earliest');
    expect(await read(consumer, 10)).toEqual(numbered(10));
    await consumer.assign([{ topic, partition: 1 }]);
    expect(await read(consumer, 5)).toEqual(numbered(5));
    expect(consumer.position({ topic, partition: 1 })).toBe(5);
    expect(consumer.lag({ topic, partition: 1 })).toBe(0);
  });

  it('waits for new records at the end of the log, and seeks by time', async () => {
    const topic = await context.newTopic();
    await using producer = new Producer(context.cluster);
    for (const [index, ageMs] of [3000, 2000, 1000].entries())
      await producer.send(topic, { ...text(`${index}`), timestampMs: NOW_MS - ageMs });
    await using consumer = new Consumer(context.cluster, {
      from: { timestampMs: NOW_MS - 2500 },
      maxWaitMs: 50,
    });
    await consumer.assign([{ topic, partition: 0 }]);
    expect(await read(consumer, 2)).toEqual(['1', '2']);
    const waiting = read(consumer, 1);
    await producer.send(topic, text('later'));
    expect(await waiting).toEqual(['later']);
    expect(await consumer.poll(undefined, { waitMs: 20 })).toBeUndefined();
    consumer.seek({ topic, partition: 0 }, { timestampMs: NOW_MS - 1000 });
    expect(await read(consumer, 2)).toEqual(['2', 'later']);
    consumer.seek({ topic, partition: 0 }, 'latest');
    await until(
      'the position is at the end',
      () => consumer.position({ topic, partition: 0 }) === 4,
    );
  });

  it('follows its reset policy when its position is not in the log', async () => {
    const topic = await context.newTopic();
    await context.fill(topic, numbered(10));
    await context.admin.deleteRecords([{ topic, partition: 0, offset: 4 }]);
    await using consumer = new Consumer(context.cluster, { from: 'earliest', maxWaitMs: 50 });
    await consumer.assign([{ topic, partition: 0 }]);
    consumer.seek({ topic, partition: 0 }, 1);
    expect((await read(consumer, 6))[0]).toBe('4');
    consumer.seek({ topic, partition: 0 }, 1000);
    expect((await read(consumer, 6))[0]).toBe('4');
  });
}

function recreatedTopicTests(context: SuiteContext): void {
  it('reads a recreated topic from its start, even if the new log also contains the old position', async () => {
    const topic = await context.newTopic();
    await context.fill(topic, ['old 0', 'old 1']);
    await using consumer = new Consumer(context.cluster, { from: 'latest', maxWaitMs: 50 });
    await consumer.assign([{ topic, partition: 0 }]);
    consumer.seek({ topic, partition: 0 }, 0);
    expect(await read(consumer, 2)).toEqual(['old 0', 'old 1']);
    await context.recreateTopic(topic);
    await context.fill(topic, numbered(4));
    expect(await read(consumer, 4)).toEqual(numbered(4));
  });

  it('reads a recreated topic from its start, even if the partition was paused during the change', async () => {
    const topic = await context.newTopic();
    const first = { topic, partition: 0 };
    await context.fill(topic, ['old 0', 'old 1']);
    await using consumer = new Consumer(context.open(), { from: 'latest', maxWaitMs: 50 });
    await consumer.assign([first]);
    consumer.seek(first, 0);
    expect(await read(consumer, 2)).toEqual(['old 0', 'old 1']);
    consumer.pause([first]);
    // By the end of this wait, no fetch is in flight.
    expect(await consumer.poll(undefined, { waitMs: 200 })).toBeUndefined();
    await context.recreateTopic(topic);
    await context.fill(topic, numbered(4));
    consumer.resume([first]);
    expect(await read(consumer, 4)).toEqual(numbered(4));
  });
}

function fetchTests(context: SuiteContext): void {
  it('returns at most maxRecords, and nothing from paused partitions', async () => {
    const topic = await context.newTopic(2);
    const [one, other] = [0, 1].map((partition) => ({ topic, partition }));
    await context.fill(topic, numbered(10), 0);
    await context.fill(topic, numbered(10), 1);
    await using consumer = new Consumer(context.cluster, { from: 'earliest', maxWaitMs: 50 });
    await consumer.assign([one!, other!]);
    consumer.pause([other!]);
    expect(consumer.paused).toEqual([other]);
    const seen: number[] = [];
    while (seen.length < 10) {
      const batch = await consumer.poll(timeoutSignal(), { maxRecords: 4 });
      expect(batch!.partition).toBe(0);
      expect(batch!.records.length).toBeLessThanOrEqual(4);
      seen.push(...batch!.records.map(({ offset }) => offset));
    }
    expect(seen).toEqual(numbered(10).map(Number));
    consumer.resume([other!]);
    expect((await consumer.poll(timeoutSignal()))!.partition).toBe(1);
  });

  it('reads a record that is larger than its fetch limits', async () => {
    const topic = await context.newTopic();
    await context.fill(topic, ['x'.repeat(100_000)]);
    await using consumer = new Consumer(context.cluster, {
      from: 'earliest',
      partitionMaxBytes: 1000,
      fetchMaxBytes: 1000,
    });
    await consumer.assign([{ topic, partition: 0 }]);
    expect((await read(consumer, 1))[0]).toHaveLength(100_000);
  });

  const write = context.environment.writeTransactions;
  if (write !== undefined)
    it('omits aborted records, unless it reads uncommitted ones', async () => {
      const topic = await context.newTopic();
      await write(topic, [
        ['a', true],
        ['b', false],
        ['c', true],
        ['d', false],
        ['e', true],
      ]);
      const readBy = async (isolation: 'read_committed' | 'read_uncommitted', count: number) => {
        await using consumer = new Consumer(context.cluster, { from: 'earliest', isolation });
        await consumer.assign([{ topic, partition: 0 }]);
        return await read(consumer, count);
      };
      expect(await readBy('read_committed', 3)).toEqual(['a', 'c', 'e']);
      expect(await readBy('read_uncommitted', 5)).toEqual(['a', 'b', 'c', 'd', 'e']);
    });
}

/** With a timeout below 30 seconds, a fetch stays open for five seconds and not for five minutes. */
const SHORT_FETCHES = { requestTimeoutMs: 29_000 };

function protocolTests(context: SuiteContext): void {
  it('names only changed partitions in an incremental fetch session', async () => {
    const topic = await context.newTopic(20);
    const { host, requests } = recordRequests(context.environment.host());
    await using consumer = new Consumer(context.open(SHORT_FETCHES, host), {
      from: 'earliest',
      maxWaitMs: 50,
    });
    await consumer.assign(Array.from({ length: 20 }, (_, partition) => ({ topic, partition })));
    const reading = read(consumer, 1);
    const fetches = () => requests.flatMap(({ fetch }) => fetch ?? []);
    await until('three fetches are sent', () => fetches().length >= 3);
    const named = fetches().map(
      ({ sessionEpoch, topics }) =>
        `${sessionEpoch}: ${topics.flatMap(({ partitions }) => partitions).length}`,
    );
    expect(named.slice(0, 3)).toEqual(['0: 20', '1: 0', '2: 0']);
    await context.fill(topic, ['x'], 7);
    expect(await reading).toEqual(['x']);
    const before = fetches().length;
    await until('another fetch is sent', () => fetches().length >= before + 1);
    const moved = fetches().find(
      ({ sessionEpoch, topics }) => sessionEpoch > 0 && topics.length > 0,
    );
    expect(moved?.topics[0]?.partitions.map(({ partition }) => partition)).toEqual([7]);
  });

  it('recovers from a leader epoch that the broker does not know', async () => {
    const topic = await context.newTopic();
    await context.fill(topic, ['a']);
    const { host, requests } = recordRequests(context.environment.host());
    const cluster = context.open(SHORT_FETCHES, host);
    await using consumer = new Consumer(cluster, { from: 'earliest', maxWaitMs: 50 });
    await consumer.assign([{ topic, partition: 0 }]);
    expect(await read(consumer, 1)).toEqual(['a']);
    const { nodeId, epoch } = cluster.leader(topic, 0)!;
    // This leader epoch is wrong. So the broker answers the next fetch with UNKNOWN_LEADER_EPOCH.
    expect(cluster.learnLeader(topic, 0, { leaderId: nodeId, leaderEpoch: epoch + 10 }, [])).toBe(
      true,
    );
    await until('the consumer validates its position', () =>
      requests.some(({ apiKey }) => apiKey === offsetForLeaderEpochRequest.info.key),
    );
    await context.fill(topic, ['b']);
    expect(await read(consumer, 1)).toEqual(['b']);
    expect(cluster.leader(topic, 0)?.epoch).toBe(epoch);
    const epochs = requests.flatMap(({ fetch }) =>
      (fetch?.topics ?? []).flatMap(({ partitions }) =>
        partitions.map(({ currentLeaderEpoch }) => currentLeaderEpoch),
      ),
    );
    expect(epochs.at(-1)).toBe(epoch);
  });

  it('reports a missing start position and a missing partition', async () => {
    const topic = await context.newTopic();
    await using consumer = new Consumer(context.cluster, { from: 'none' });
    await consumer.assign([{ topic, partition: 0 }]);
    await expect(consumer.poll(timeoutSignal())).rejects.toThrow(/from. is 'none'/);
    await using other = new Consumer(context.cluster);
    await expect(other.assign([{ topic, partition: 5 }])).rejects.toThrow(
      `${topic}-5: the topic has partitions 0 to 0`,
    );
    await expect(other.assign([{ topic, partition: 5 }])).rejects.toBeInstanceOf(BrokerError);
  });

  it('uses the newest version of Fetch that both sides support', async () => {
    const topic = await context.newTopic();
    const { host, requests } = recordRequests(context.environment.host());
    await using consumer = new Consumer(context.open({}, host), { from: 'earliest' });
    await consumer.assign([{ topic, partition: 0 }]);
    await context.fill(topic, ['a']);
    await read(consumer, 1);
    expect(requests.find(({ apiKey }) => apiKey === fetchRequest.info.key)?.version).toBe(13);
  });
}

/** A recent time, so that no retention policy deletes the records. */
const NOW_MS = Date.now();

/**
 * Tests mirroring (copying topics from another cluster) with two complete brokers. One is the source. The other
 * connects to it as a client and copies its topics.
 */
import { ClusterSource } from '@odradek/client/mirror-source';
import type { ClientHost } from '@odradek/client';
import { TransportError, type Connection } from '@odradek/ports';
import { ErrorCode, batchesIn, crc32cJs } from '@odradek/protocol';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { api } from '../testing/api.ts';
import { connectionPair } from '../testing/connection-pair.ts';
import { createTopic, fetchFrom, produce } from '../testing/stories.ts';
import {
  seededRandom,
  startTestBroker,
  testClock,
  type TestBroker,
  type TestClient,
} from '../testing/test-broker.ts';
import { Mirror, type MirrorOptions } from './mirror.ts';

// The tests start two brokers and wait for their intervals, also on slow machines.
vi.setConfig({ testTimeout: 30_000 });
/** The clocks of the brokers run faster by this factor, because their intervals are seconds long. */
const SPEED = 5;

/** A source broker that can disconnect, return, or be replaced by another cluster. */
class Source {
  broker: TestBroker;
  #isAway = false;
  #open: (() => void)[] = [];

  private constructor(broker: TestBroker) {
    this.broker = broker;
  }

  static start = async (config: Readonly<Record<string, string>>, seed: number): Promise<Source> =>
    new Source(await startTestBroker({ seed, config, clock: testClock(SPEED) }));

  get client() {
    return this.broker.connect();
  }

  leave(): void {
    this.#isAway = true;
    for (const cut of this.#open.splice(0)) cut();
  }

  comeBack(): void {
    this.#isAway = false;
  }

  get host(): ClientHost {
    return {
      clock: testClock(SPEED),
      random: seededRandom(3),
      crc32c: crc32cJs,
      compression: {
        compress: (_, it) => it,
        decompress: (_, it) => it,
      } as ClientHost['compression'],
      dial: async (): Promise<Connection> => {
        if (this.#isAway) throw new TransportError('the source is unreachable');
        const { ends, cut } = connectionPair();
        this.broker.broker.accept(ends[1], 'PLAINTEXT');
        this.#open.push(cut);
        return ends[0];
      },
    };
  }
}

const SOON = { timeout: 60_000 };

const deleteRecords = (client: TestClient, topic: string, before: number) =>
  client.request(api.deleteRecords, 2, {
    topics: [{ name: topic, partitions: [{ partitionIndex: 0, offset: before }] }],
    timeoutMs: 1_000,
  });

const deleteTopic = (client: TestClient, topic: string) =>
  client.request(api.deleteTopics, 4, { topicNames: [topic], timeoutMs: 1_000 });

const ended: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const end of ended.splice(0).reverse()) await end();
});

const startSource = async (
  config: Readonly<Record<string, string>> = {},
  seed = 7,
): Promise<Source> => {
  const source = await Source.start(config, seed);
  ended.push(() => source.broker.stop().catch(() => {}));
  return source;
};

const mirrorFrom = (
  local: TestBroker,
  source: Source,
  options: Partial<MirrorOptions> = {},
): Mirror =>
  local.broker.attach(
    (services) =>
      new Mirror({
        services,
        source: new ClusterSource(source.host, { bootstrap: [{ host: 'broker', port: 9092 }] }),
        topics: null,
        isWanted: () => true,
        ...options,
      }),
  );

const startLocal = async (): Promise<TestBroker> => {
  const local = await startTestBroker({ seed: 2, clock: testClock(SPEED) });
  ended.push(() => local.stop().catch(() => {}));
  return local;
};

/** All batches of the topic as stored in the log. One response may end before the high watermark. */
const everything = async ({ connect }: TestBroker, topic: string, from = 0) => {
  const client = connect();
  let bytes = '';
  const values: string[] = [];
  for (let next = from; ;) {
    const fetched = await fetchFrom(client, topic, next);
    const { errorCode, highWatermark, records } = fetched;
    values.push(...fetched.values);
    bytes += Buffer.from(records ?? []).toString('hex');
    const last = [...batchesIn(records ?? new Uint8Array())].at(-1);
    next = last?.nextOffset ?? next;
    if (last !== undefined && next < highWatermark) continue;
    client.close();
    return { errorCode, highWatermark, bytes, values };
  }
};

/** Position of the byte in a batch that contains the format version. */
const MAGIC_AT = 16;
const EARLIEST = -2;
const LATEST = -1;

const offsetAt = async (
  { connect }: TestBroker,
  topic: string,
  timestamp: number,
): Promise<number> => {
  const { topics } = await connect().request(api.listOffsets, 7, {
    replicaId: -1,
    isolationLevel: 0,
    topics: [{ name: topic, partitions: [{ partitionIndex: 0, timestamp }] }],
  });
  return topics[0]!.partitions[0]!.offset;
};

const untilEqual = async (local: TestBroker, source: Source, topic: string, from = 0) => {
  const there = await everything(source.broker, topic, from);
  expect(there.errorCode).toBe(ErrorCode.NONE);
  await expect.poll(() => everything(local, topic, from)).toEqual(there);
  return there;
};

describe('a mirror of another cluster’s topic', () => {
  it('has the same bytes at the same offsets, can be read while the source is unreachable, and catches up', async () => {
    const source = await startSource();
    const local = await startLocal();
    await createTopic(source.client, 'orders', 2);
    await produce(source.client, 'orders', ['a', 'b']);
    const mirror = mirrorFrom(local, source);
    await untilEqual(local, source, 'orders');

    source.leave();
    await produce(source.client, 'orders', ['c']);
    await expect.poll(() => mirror.getSnapshot().state).toBe('away');
    expect((await fetchFrom(local.connect(), 'orders', 0)).values).toEqual(['a', 'b']);

    source.comeBack();
    const { highWatermark } = await untilEqual(local, source, 'orders');
    expect(highWatermark).toBe(3);
    await expect
      .poll(() => mirror.getSnapshot())
      .toEqual({
        state: 'following',
        topics: [{ topic: 'orders', state: 'mirrored', lag: 0 }],
        notices: [],
      });
  });

  it('refuses writes with a message that names the alternative', async () => {
    const source = await startSource();
    const local = await startLocal();
    await createTopic(source.client, 'orders');
    await produce(source.client, 'orders', ['a']);
    mirrorFrom(local, source);
    await untilEqual(local, source, 'orders');
    const refused = await produce(local.connect(), 'orders', ['mine']);
    expect(refused.errorCode).toBe(ErrorCode.POLICY_VIOLATION);
    expect(refused.errorMessage).toMatch(/read-only.*`publish`/);
    const { results } = await local.connect().request(api.createPartitions, 3, {
      topics: [{ name: 'orders', count: 5, assignments: null }],
      timeoutMs: 1_000,
      validateOnly: false,
    });
    expect(results[0]!.errorCode).toBe(ErrorCode.POLICY_VIOLATION);
  });

  it('may have fewer records than its source after DeleteRecords on the mirror', async () => {
    const source = await startSource();
    const local = await startLocal();
    await createTopic(source.client, 'orders');
    await produce(source.client, 'orders', ['a', 'b']);
    mirrorFrom(local, source);
    await untilEqual(local, source, 'orders');
    const { topics } = await deleteRecords(local.connect(), 'orders', 1);
    expect(topics[0]!.partitions[0]).toMatchObject({ errorCode: ErrorCode.NONE, lowWatermark: 1 });
    expect(await offsetAt(local, 'orders', EARLIEST)).toBe(1);
  });

  it('is truncated when the source has lost records, in a new leader epoch that makes clients check their position', async () => {
    // With this setting the source acknowledges records before the flush.
    const source = await startSource({ 'log.flush.interval.messages': '9223372036854775807' });
    const local = await startLocal();
    await createTopic(source.client, 'orders');
    await produce(source.client, 'orders', ['a']);
    await produce(source.client, 'orders', ['b']);
    await produce(source.client, 'orders', ['lost']);
    const mirror = mirrorFrom(local, source);
    await untilEqual(local, source, 'orders');
    const epochBefore = local.broker.image.partition('orders', 0)!.leaderEpoch;

    source.leave();
    source.broker = await source.broker.crash();
    const { highWatermark } = await everything(source.broker, 'orders');
    expect(highWatermark).toBeLessThan(3);
    const instead = ['others', 'in', 'their', 'place'];
    for (const value of instead) await produce(source.client, 'orders', [value]);
    source.comeBack();
    await untilEqual(local, source, 'orders');

    const { values } = await everything(local, 'orders');
    expect(values).toEqual([...['a', 'b'].slice(0, highWatermark), ...instead]);
    expect(mirror.getSnapshot().notices).toEqual([
      {
        kind: 'historyChanged',
        topic: 'orders',
        partition: 0,
        heldUpTo: 3,
        goesOnAt: highWatermark,
      },
    ]);
    expect(local.broker.image.partition('orders', 0)!.leaderEpoch).toBeGreaterThan(epochBefore);
    const { topics } = await local.connect().request(api.offsetForLeaderEpoch, 4, {
      replicaId: -1,
      topics: [
        { topic: 'orders', partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 }] },
      ],
    });
    expect(topics[0]!.partitions[0]).toMatchObject({ leaderEpoch: 0, endOffset: highWatermark });
  });

  it('continues at the start of the source log when the source has deleted records before they were copied, and follows that start', async () => {
    const source = await startSource();
    const local = await startLocal();
    await createTopic(source.client, 'orders');
    await produce(source.client, 'orders', ['a', 'b']);
    const mirror = mirrorFrom(local, source);
    await untilEqual(local, source, 'orders');

    source.leave();
    for (const value of ['c', 'd', 'e', 'f']) await produce(source.client, 'orders', [value]);
    await deleteRecords(source.client, 'orders', 4);
    source.comeBack();
    await untilEqual(local, source, 'orders', 4);
    expect(await offsetAt(local, 'orders', EARLIEST)).toBe(4);
    expect(mirror.getSnapshot().notices).toEqual([
      {
        kind: 'retentionOvertook',
        topic: 'orders',
        partition: 0,
        heldUpTo: 2,
        goesOnAt: 4,
      },
    ]);

    await deleteRecords(source.client, 'orders', 5);
    await produce(source.client, 'orders', ['g']);
    await untilEqual(local, source, 'orders', 5);
    expect(await offsetAt(local, 'orders', EARLIEST)).toBe(5);
  });

  it('is created again and extended with its topic, and is kept when the topic is deleted', async () => {
    const source = await startSource();
    const local = await startLocal();
    await createTopic(source.client, 'orders');
    await produce(source.client, 'orders', ['old']);
    const mirror = mirrorFrom(local, source, { topics: ['orders'] });
    await untilEqual(local, source, 'orders');

    await deleteTopic(source.client, 'orders');
    await expect
      .poll(() => mirror.getSnapshot().topics, SOON)
      .toMatchObject([{ state: 'missing' }]);
    expect((await fetchFrom(local.connect(), 'orders', 0)).values).toEqual(['old']);

    await createTopic(source.client, 'orders', 3);
    await produce(source.client, 'orders', ['new'], { partition: 2 });
    await expect.poll(() => local.broker.image.topics.get('orders')?.partitions.length).toBe(3);
    await expect
      .poll(
        async () => (await fetchFrom(local.connect(), 'orders', 0, { partition: 2 })).values,
        SOON,
      )
      .toEqual(['new']);
    expect((await fetchFrom(local.connect(), 'orders', 0)).values).toEqual([]);
    expect(mirror.getSnapshot().notices).toEqual([{ kind: 'topicRecreated', topic: 'orders' }]);
  });

  it('can be read after a crash without its source, with all records that were readable before', async () => {
    const source = await startSource();
    let local = await startLocal();
    await createTopic(source.client, 'orders');
    await produce(source.client, 'orders', ['a', 'b']);
    mirrorFrom(local, source);
    await untilEqual(local, source, 'orders');
    source.leave();
    local = await local.crash();
    expect((await fetchFrom(local.connect(), 'orders', 0)).values).toEqual(['a', 'b']);
    expect((await produce(local.connect(), 'orders', ['mine'])).errorCode).toBe(
      ErrorCode.POLICY_VIOLATION,
    );
    source.comeBack();
    await produce(source.client, 'orders', ['c']);
    mirrorFrom(local, source);
    await untilEqual(local, source, 'orders');
    await local.stop();
  });

  it('refuses a source that is another cluster until it is accepted', async () => {
    const source = await startSource();
    const local = await startLocal();
    await createTopic(source.client, 'orders');
    await createTopic(source.client, 'gone');
    await produce(source.client, 'orders', ['ours']);
    const mirror = mirrorFrom(local, source);
    await untilEqual(local, source, 'orders');

    const other = await startSource({}, 99);
    await createTopic(other.client, 'orders');
    await produce(other.client, 'orders', ['theirs']);
    source.leave();
    await source.broker.stop();
    source.broker = other.broker;
    source.comeBack();
    await expect.poll(() => mirror.getSnapshot().state, SOON).toBe('refused');
    expect(mirror.getSnapshot().reason).toMatch(/^OtherCluster/);
    expect((await fetchFrom(local.connect(), 'orders', 0)).values).toEqual(['ours']);

    mirror.acceptCluster();
    await expect
      .poll(async () => (await fetchFrom(local.connect(), 'orders', 0)).values, SOON)
      .toEqual(['theirs']);
    expect(local.broker.image.topics.has('gone')).toBe(false);
  });

  it('starts with the configured window, and does not replace an existing topic', async () => {
    const source = await startSource();
    const local = await startLocal();
    await createTopic(source.client, 'orders');
    await createTopic(source.client, 'cart');
    await createTopic(source.client, 'secrets');
    const dayAgoMs = Date.now() - 24 * 3_600_000;
    await produce(source.client, 'orders', ['a', 'b'], { timestampMs: dayAgoMs });
    await produce(source.client, 'orders', ['c'], { timestampMs: Date.now() });
    await createTopic(local.connect(), 'cart');
    await produce(local.connect(), 'cart', ['mine']);
    const mirror = mirrorFrom(local, source, {
      windowMs: 3_600_000,
      isWanted: (topic) => topic !== 'secrets',
    });
    expect((await untilEqual(local, source, 'orders', 2)).highWatermark).toBe(3);
    expect(await everything(local, 'orders')).toMatchObject({
      errorCode: ErrorCode.OFFSET_OUT_OF_RANGE,
    });
    expect((await fetchFrom(local.connect(), 'cart', 0)).values).toEqual(['mine']);
    expect(mirror.getSnapshot().topics).toEqual([
      { topic: 'cart', state: 'refused', reason: expect.stringMatching(/is not a mirror/) },
      { topic: 'orders', state: 'mirrored', lag: 0 },
    ]);
    expect(local.broker.image.topics.has('secrets')).toBe(false);
  });

  it('follows a new selection, and keeps the records of a released topic', async () => {
    const source = await startSource();
    const local = await startLocal();
    for (const topic of ['orders', 'news']) await createTopic(source.client, topic);
    await produce(source.client, 'orders', ['a']);
    await produce(source.client, 'news', ['old'], { timestampMs: Date.now() - 86_400_000 });
    await produce(source.client, 'news', ['new'], { timestampMs: Date.now() });
    const only = (topic: string) => ({ topics: [topic], isWanted: (it: string) => it === topic });
    const mirror = mirrorFrom(local, source, only('orders'));
    await untilEqual(local, source, 'orders');

    mirror.select({ ...only('news'), windowMs: (it) => (it === 'news' ? 3_600_000 : undefined) });
    expect(mirror.getSnapshot().topics).toEqual([]);
    await produce(source.client, 'orders', ['b']);
    await untilEqual(local, source, 'news', 1);
    expect(await offsetAt(local, 'news', EARLIEST)).toBe(1);
    expect((await everything(local, 'orders')).values).toEqual(['a']);

    mirror.select(only('orders'));
    expect((await untilEqual(local, source, 'orders')).values).toEqual(['a', 'b']);
  });

  it('replaces an ordinary topic that never had a record', async () => {
    const source = await startSource();
    const local = await startLocal();
    await createTopic(source.client, 'orders');
    await produce(source.client, 'orders', ['a']);
    await createTopic(local.connect(), 'orders');
    const mirror = mirrorFrom(local, source);
    await untilEqual(local, source, 'orders');
    await expect
      .poll(() => mirror.getSnapshot())
      .toMatchObject({ topics: [{ topic: 'orders', state: 'mirrored', lag: 0 }], notices: [] });
  });

  it('pauses while there is no storage space and continues afterwards', async () => {
    const source = await startSource();
    const local = await startLocal();
    await createTopic(source.client, 'orders');
    await produce(source.client, 'orders', ['a']);
    const mirror = mirrorFrom(local, source);
    await untilEqual(local, source, 'orders');
    mirror.setRoom(false);
    await expect.poll(() => mirror.getSnapshot().state).toBe('full');
    await produce(source.client, 'orders', ['b']);
    expect((await fetchFrom(local.connect(), 'orders', 0)).values).toEqual(['a']);
    mirror.setRoom(true);
    await untilEqual(local, source, 'orders');
  });

  it('returns no old records to a client that starts at the latest offset, even while they are still being copied', async () => {
    const source = await startSource();
    const local = await startLocal();
    await createTopic(source.client, 'orders');
    await produce(source.client, 'orders', ['a', 'b', 'c']);
    const mirror = mirrorFrom(local, source);
    await expect.poll(() => local.broker.image.topics.has('orders')).toBe(true);
    mirror.setRoom(false);
    expect(await offsetAt(local, 'orders', LATEST)).toBe(3);
    expect(await fetchFrom(local.connect(), 'orders', 3)).toMatchObject({
      errorCode: 0,
      values: [],
    });
    mirror.setRoom(true);
    await untilEqual(local, source, 'orders');
    await produce(source.client, 'orders', ['d']);
    const next = await fetchFrom(local.connect(), 'orders', 3, { maxWaitMs: 2_000 });
    expect(next.values).toEqual(['d']);
    expect((await fetchFrom(local.connect(), 'orders', 100)).errorCode).toBe(
      ErrorCode.OFFSET_OUT_OF_RANGE,
    );
  });

  it('is created again from its source when its files are damaged', async () => {
    const source = await startSource();
    const local = await startLocal();
    await createTopic(source.client, 'orders');
    for (const value of ['a', 'b', 'c']) await produce(source.client, 'orders', [value]);
    mirrorFrom(local, source);
    await untilEqual(local, source, 'orders');

    await local.stop();
    const volume = local.disk.mount();
    const file = await volume.open('orders-0/00000000000000000000.log');
    const bytes = (await file.read(0, file.sizeBytes)).slice();
    bytes[MAGIC_AT] = 77;
    await file.truncate(0);
    await file.append([bytes]);
    await file.sync();
    await file.close();
    await volume.close();

    const again = await startTestBroker({ seed: 2, disk: local.disk });
    ended.push(() => again.stop());
    mirrorFrom(again, source);
    await untilEqual(again, source, 'orders');
  });

  it('keeps the gaps between the offsets of a compacted topic', async () => {
    const source = await startSource({ 'log.cleaner.backoff.ms': '50' });
    const local = await startLocal();
    await createTopic(source.client, 'table', 1, {
      'cleanup.policy': 'compact',
      'segment.ms': '1',
      'min.cleanable.dirty.ratio': '0.01',
    });
    let timestampMs = Date.now() - 60_000;
    for (const value of ['same', 'same', 'other', 'same', 'last'])
      await produce(source.client, 'table', [value], { timestampMs: (timestampMs += 1_000) });
    const offsets = async (): Promise<number[]> => {
      const { bytes } = await everything(source.broker, 'table');
      return [...batchesIn(Buffer.from(bytes, 'hex'))].map((it) => it.baseOffset);
    };
    await expect.poll(offsets, SOON).toEqual([2, 3, 4]);
    mirrorFrom(local, source);
    await untilEqual(local, source, 'table');
    expect(local.broker.image.topicConfigs.get('table')).toMatchObject({
      'cleanup.policy': 'compact',
    });
  });

  it('appears when the host announces a new topic, without waiting for the next check', async () => {
    const source = await startSource();
    const clock = testClock();
    const local = await startTestBroker({
      seed: 2,
      clock: {
        ...clock,
        // The mirror checks its source every second. This second never ends.
        setTimeout: (callback, delayMs) =>
          delayMs === 1_000 ? clock.setTimeout(() => {}, 0) : clock.setTimeout(callback, delayMs),
      },
    });
    ended.push(() => local.stop().catch(() => {}));
    const created: string[] = [];
    const mirror = mirrorFrom(local, source, {
      topics: ['orders'],
      isWanted: (topic) => topic === 'orders',
      onCreated: (topic) => created.push(topic),
    });
    await expect
      .poll(() => mirror.getSnapshot())
      .toMatchObject({ state: 'following', topics: [{ state: 'missing' }] });
    await createTopic(source.client, 'orders');
    await produce(source.client, 'orders', ['a']);
    expect(mirror.getSnapshot().topics).toEqual([{ topic: 'orders', state: 'missing' }]);
    mirror.announce('other');
    mirror.announce('orders');
    await expect.poll(() => created).toEqual(['orders']);
    await untilEqual(local, source, 'orders');
  });
});

/** Tests the share coordinator, which stores how far share groups have read each partition. */
import { ErrorCode } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import type { DeliveryState, StateBatch } from '../partitions/persister.ts';
import { FakeShareStateHost } from './testing/fake-share-state-host.ts';
import { parseSharePartitionKey, statePartitionFor } from './state-partition.ts';

const ORDERS = '11111111111111111111111111111111' as Uuid;
const OTHERS = '22222222222222222222222222222222' as Uuid;

const batch = (
  firstOffset: number,
  lastOffset: number,
  deliveryState: DeliveryState = 2,
  deliveryCount = 1,
): StateBatch => ({ firstOffset, lastOffset, deliveryState, deliveryCount });

/** The leader of partition 0 of a topic, which reads and writes the state of the group "workers". */
class Leader {
  readonly #host: FakeShareStateHost;
  readonly leaderEpoch: number;
  readonly topicId: Uuid;
  stateEpoch = 1;

  constructor(host: FakeShareStateHost, leaderEpoch = 0, topicId = ORDERS) {
    this.#host = host;
    this.leaderEpoch = leaderEpoch;
    this.topicId = topicId;
  }

  async initialize(stateEpoch = 1, startOffset = -1): Promise<ErrorCode> {
    const part = { partition: 0, stateEpoch, startOffset };
    return errorOf(await this.#host.coordinator.initialize(this.#request(part)));
  }

  async write(startOffset: number, ...stateBatches: readonly StateBatch[]): Promise<ErrorCode> {
    const { stateEpoch, leaderEpoch } = this;
    const deliveryCompleteCount = stateBatches.length;
    const epochs = { partition: 0, stateEpoch, leaderEpoch };
    const part = {
      ...epochs,
      startOffset,
      deliveryCompleteCount,
      stateBatches: [...stateBatches],
      givenUp: [],
    };
    return errorOf(await this.#host.coordinator.write(this.#request(part)));
  }

  async read(): Promise<unknown> {
    const part = { partition: 0, leaderEpoch: this.leaderEpoch };
    const reply = await this.#host.coordinator.read(this.#request(part));
    const { errorCode, stateEpoch, startOffset, stateBatches } = reply.results[0]!.partitions[0]!;
    return errorCode === ErrorCode.NONE ? { stateEpoch, startOffset, stateBatches } : errorCode;
  }

  async summary(): Promise<unknown> {
    const part = { partition: 0, leaderEpoch: -1 };
    const reply = await this.#host.coordinator.readSummary(this.#request(part));
    const { errorCode, startOffset, deliveryCompleteCount } = reply.results[0]!.partitions[0]!;
    return errorCode === ErrorCode.NONE ? { startOffset, deliveryCompleteCount } : errorCode;
  }

  async delete(): Promise<ErrorCode> {
    return errorOf(await this.#host.coordinator.delete(this.#request({ partition: 0 })));
  }

  #request<Part>(part: Part) {
    return { groupId: 'workers', topics: [{ topicId: this.topicId, partitions: [part] }] };
  }
}

const errorOf = (reply: {
  readonly results: readonly { readonly partitions: readonly { errorCode: number }[] }[];
}): ErrorCode => reply.results[0]!.partitions[0]!.errorCode as ErrorCode;

const start = async (
  config: Parameters<typeof FakeShareStateHost.start>[0] = {},
): Promise<{ readonly host: FakeShareStateHost; readonly leader: Leader }> => {
  const host = await FakeShareStateHost.start(config);
  host.topics.set(ORDERS, 1).set(OTHERS, 1);
  const leader = new Leader(host);
  expect(await leader.initialize()).toBe(ErrorCode.NONE);
  return { host, leader };
};

describe('the state of a share partition', () => {
  it('keeps all changes after a restart, also those since the last snapshot', async () => {
    const { host, leader } = await start();
    expect(await leader.read()).toEqual({ stateEpoch: 1, startOffset: -1, stateBatches: [] });
    // More updates than one snapshot has.
    for (let at = 0; at < 10; at++) await leader.write(at, batch(at + 3, at + 3, 0));
    const expected = { stateEpoch: 1, startOffset: 9, stateBatches: [batch(9, 12, 0)] };
    expect(await leader.read()).toEqual(expected);
    await host.restart();
    expect(await leader.read()).toEqual(expected);
    expect(await leader.summary()).toEqual({ startOffset: 9, deliveryCompleteCount: 1 });
  });

  it('does not exist before its initialization and after its deletion', async () => {
    const { host, leader } = await start();
    const other = new Leader(host, 0, OTHERS);
    expect(await other.write(0)).toBe(ErrorCode.INVALID_REQUEST);
    expect(await other.read()).toBe(ErrorCode.INVALID_REQUEST);
    expect(await other.summary()).toEqual({ startOffset: -1, deliveryCompleteCount: -1 });
    expect(await leader.delete()).toBe(ErrorCode.NONE);
    expect(await leader.delete()).toBe(ErrorCode.NONE);
    await host.restart();
    expect(await leader.read()).toBe(ErrorCode.INVALID_REQUEST);
  });

  it('is not reset by a repeated initialization, but by one with a new epoch', async () => {
    const { leader } = await start();
    await leader.write(5);
    await leader.initialize();
    expect(await leader.summary()).toEqual({ startOffset: 5, deliveryCompleteCount: 0 });
    expect(await leader.initialize(2, 3)).toBe(ErrorCode.NONE);
    expect(await leader.summary()).toEqual({ startOffset: 3, deliveryCompleteCount: 0 });
    expect(await leader.write(6)).toBe(ErrorCode.FENCED_STATE_EPOCH);
    expect(await leader.initialize(1)).toBe(ErrorCode.FENCED_STATE_EPOCH);
  });

  it('belongs to the newest leader that has read it', async () => {
    const { host, leader } = await start();
    const next = new Leader(host, 4);
    await next.read();
    expect(await leader.write(1)).toBe(ErrorCode.FENCED_LEADER_EPOCH);
    await host.restart();
    expect(await leader.read()).toBe(ErrorCode.FENCED_LEADER_EPOCH);
    expect(await next.write(1)).toBe(ErrorCode.NONE);
  });

  it.each([2 ** 56, -(2 ** 56)])('refuses the start offset %d, and goes on', async (offset) => {
    const { leader } = await start();
    expect(await leader.initialize(2, offset)).toBe(ErrorCode.INVALID_REQUEST);
    expect(await leader.write(offset)).toBe(ErrorCode.INVALID_REQUEST);
    expect(await leader.write(5)).toBe(ErrorCode.NONE);
  });

  it('refuses unknown partitions and invalid batches', async () => {
    const { host, leader } = await start();
    expect(await leader.write(0, batch(4, 3))).toBe(ErrorCode.INVALID_REQUEST);
    host.topics.delete(ORDERS);
    expect(await leader.write(0)).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  });
});

describe('a slow log', () => {
  it('makes later changes of the same share partition wait, and no others', async () => {
    const { host, leader } = await start({ updatesPerSnapshot: 1 });
    await new Leader(host, 0, OTHERS).initialize();
    host.appends = 'hold';
    const outcomes = [leader.write(1), leader.write(2), leader.write(3)];
    const other = new Leader(host, 0, OTHERS).write(7);
    await host.clock.settle();
    host.appends = 'commit';
    host.settleHeld();
    expect(await Promise.all([...outcomes, other])).toEqual([0, 0, 0, 0]);
    await host.restart();
    expect(await leader.summary()).toEqual({ startOffset: 3, deliveryCompleteCount: 0 });
  });

  it('makes a write time out, but the change still applies if it is committed later', async () => {
    const { host, leader } = await start();
    host.appends = 'hold';
    const late = leader.write(1);
    await host.clock.advance(host.config.writeTimeoutMs);
    expect(await late).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    host.settleHeld();
    await host.clock.settle();
    expect(await leader.summary()).toEqual({ startOffset: 1, deliveryCompleteCount: 0 });
  });

  it('answers all requests when another broker takes over', async () => {
    const { host, leader } = await start();
    host.appends = 'hold';
    const outcomes = [leader.write(1), leader.write(2)];
    await host.clock.settle();
    host.coordinator.unload(0);
    expect(await Promise.all(outcomes)).toEqual([
      ErrorCode.NOT_COORDINATOR,
      ErrorCode.NOT_COORDINATOR,
    ]);
    expect(await leader.write(3)).toBe(ErrorCode.NOT_COORDINATOR);
  });
});

describe('the log', () => {
  it('is pruned, even if one of the states never changes', async () => {
    const { host, leader } = await start({
      pruneIntervalMs: 1_000,
      coldSnapshotIntervalMs: 10_000,
    });
    const busy = new Leader(host, 0, OTHERS);
    await busy.initialize();
    for (let at = 0; at < 40; at++) await busy.write(at);
    expect(host.batchesIn(0)).toBe(42);
    await host.clock.advance(12_000);
    expect(host.batchesIn(0)).toBeLessThan(8);
    await host.restart();
    expect(await busy.summary()).toEqual({ startOffset: 39, deliveryCompleteCount: 0 });
    expect(await leader.summary()).toEqual({ startOffset: -1, deliveryCompleteCount: -1 });
  });

  it('loses the states of deleted topics', async () => {
    const { host, leader } = await start({ pruneIntervalMs: 1_000 });
    host.topics.delete(ORDERS);
    await host.clock.advance(1_000);
    host.topics.set(ORDERS, 1);
    expect(await leader.read()).toBe(ErrorCode.INVALID_REQUEST);
    await host.clock.advance(1_000);
    expect(host.batchesIn(0)).toBe(0);
  });
});

it('finds the same partition of the log as Apache Kafka', () => {
  // SharePartitionKey.getInstance("workers:EREREREREREREREREREREQ:3") in Apache Kafka 4.3.1.
  const key = { groupId: 'workers', topicId: ORDERS, partition: 3 };
  expect(parseSharePartitionKey('workers:EREREREREREREREREREREQ:3')).toEqual(key);
  expect(parseSharePartitionKey('a:b:EREREREREREREREREREREQ:0')?.groupId).toBe('a:b');
  for (const text of ['', 'workers', 'workers:x:3', ':EREREREREREREREREREREQ:3'])
    expect(parseSharePartitionKey(text)).toBeUndefined();
  expect(statePartitionFor(key, 50)).toBe(38);
});

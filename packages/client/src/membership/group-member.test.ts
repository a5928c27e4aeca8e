/**
 * Tests group members that get their partition assignments from the broker, as in the new consumer group protocol
 * (KIP-848).
 */
import { describe, expect, it } from 'vitest';
import { ErrorCode } from '@odradek/protocol';
import { Cluster } from '../cluster/cluster.ts';
import { GroupCoordinator } from '../consumer/group-coordinator.ts';
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { ConnectionLost } from '../errors/errors.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import { FakeGroup, topicIdOf } from '../testing/fake-group.ts';
import { GroupMember } from './group-member.ts';

const INTERVAL_MS = 5000;

function setUp({ instanceId = null as string | null } = {}) {
  const broker = new FakeBroker();
  const cluster = new Cluster(broker.host, { bootstrap: [{ host: 'fake', port: 9092 }] });
  const topics = ['a', 'b'];
  Object.assign(cluster, {
    metadata: async () => ({
      topics: topics.map((name) => ({ name, topicId: topicIdOf(name) })),
    }),
  });
  const group = new FakeGroup(INTERVAL_MS);
  const held = new Map<string, TopicPartition>();
  const lost: string[] = [];
  /** `ended` is pending while a record is being processed. */
  const work: { ended: Promise<void> | undefined } = { ended: undefined };
  const drop = (partitions: readonly TopicPartition[]): void => {
    for (const each of partitions) held.delete(keyOf(each));
  };
  const owner = {
    subscription: () => ['a', 'b'],
    owned: () => [...held.values()],
    revoke: async (partitions: readonly TopicPartition[]) => {
      if (partitions.length > 0) await work.ended;
      drop(partitions);
    },
    assign: async (partitions: readonly TopicPartition[]) => {
      for (const each of partitions) held.set(keyOf(each), each);
    },
    lose: (partitions: readonly TopicPartition[]) => {
      lost.push(...partitions.map(keyOf));
      drop(partitions);
    },
  };
  const coordinator = new GroupCoordinator(cluster, 'g');
  const member = new GroupMember(cluster, coordinator, owner, {
    name: 'Heartbeat',
    leavingEpoch: -1,
    instanceId,
    send: group.send,
    adviceFor: () => null,
  });
  const beginWork = (): (() => void) => {
    let end = (): void => {};
    work.ended = new Promise((resolve) => (end = resolve));
    return end;
  };
  const join = async (assigned: FakeGroup['assigned']): Promise<void> => {
    group.assigned = assigned;
    member.send({ type: 'group.joined' });
    await broker.clock.advance(1);
  };
  const state = () => member.actor.getSnapshot().value;
  return {
    ...{ broker, topics, group, member, lost, beginWork, join, state },
    held: () => [...held.keys()].sort(),
    next: () => broker.clock.advance(INTERVAL_MS),
  };
}

describe('a member whose partitions the broker assigns', () => {
  it('joins with epoch 0, takes over its partitions, reports them, and then beats at the interval of the broker', async () => {
    const { group, join, held, state, next } = setUp();
    await join({ a: [0, 1], b: [2] });
    expect(held()).toEqual(['a/0', 'a/1', 'b/2']);
    expect(state()).toEqual({ member: 'stable' });
    const owned = [
      { topicId: topicIdOf('a'), partitions: [0, 1] },
      { topicId: topicIdOf('b'), partitions: [2] },
    ];
    expect(group.reports).toMatchObject([
      { memberEpoch: 0, owned: [] },
      { memberEpoch: 1, owned },
    ]);
    await next();
    await next();
    expect(group.reports).toHaveLength(4);
    expect(group.reports.at(-1)).toEqual({
      memberId: group.reports[0]!.memberId,
      memberEpoch: 1,
    });
  });

  it('reports that it gave back a partition only after its records are processed', async () => {
    const { broker, group, join, held, beginWork, next, state } = setUp();
    await join({ a: [0, 1] });
    const endWork = beginWork();
    group.assigned = { a: [0] };
    await next();
    expect(state()).toEqual({ member: 'reconciling' });
    const before = group.reports.length;
    await next();
    await next();
    expect(group.reports.slice(before)).toMatchObject([{}, {}]);
    expect(group.reports.slice(before).some(({ owned }) => owned !== undefined)).toBe(false);
    endWork();
    await broker.clock.advance(1);
    expect(held()).toEqual(['a/0']);
    expect(group.reports.at(-1)!.owned).toEqual([{ topicId: topicIdOf('a'), partitions: [0] }]);
    expect(state()).toEqual({ member: 'stable' });
  });

  it('takes over a newer assignment that arrives while it gives back partitions', async () => {
    const { broker, group, join, held, beginWork, next, state } = setUp();
    await join({ a: [0, 1] });
    const endWork = beginWork();
    group.assigned = { a: [0] };
    await next();
    group.assigned = { a: [0], b: [1] };
    await next();
    expect(held()).toEqual(['a/0', 'a/1']);
    endWork();
    await broker.clock.advance(1);
    expect(held()).toEqual(['a/0', 'b/1']);
    expect(state()).toEqual({ member: 'stable' });
  });

  it.each([
    ['FENCED_MEMBER_EPOCH', ErrorCode.FENCED_MEMBER_EPOCH],
    ['UNKNOWN_MEMBER_ID', ErrorCode.UNKNOWN_MEMBER_ID],
    ['GROUP_ID_NOT_FOUND', ErrorCode.GROUP_ID_NOT_FOUND],
  ])('loses its partitions after %s and joins again with the same id', async (_, errorCode) => {
    const { group, join, held, lost, next } = setUp();
    await join({ a: [0] });
    group.errors.push(errorCode);
    group.assigned = { a: [1] };
    await next();
    expect(lost).toEqual(['a/0']);
    expect(held()).toEqual(['a/1']);
    expect(group.reports.filter(({ memberEpoch }) => memberEpoch === 0)).toHaveLength(2);
    expect(new Set(group.reports.map(({ memberId }) => memberId)).size).toBe(1);
  });

  it('does not take over partitions for which it was waiting when it was removed', async () => {
    const { broker, group, join, held, beginWork, next } = setUp();
    await join({ a: [0] });
    const endWork = beginWork();
    group.assigned = { b: [0] };
    await next();
    group.errors.push(ErrorCode.FENCED_MEMBER_EPOCH);
    group.assigned = { b: [1] };
    await next();
    endWork();
    await broker.clock.advance(100);
    expect(held()).toEqual(['b/1']);
  });

  it('repeats everything after an answer was lost, and gets its assignment then', async () => {
    const { broker, group, join, held } = setUp();
    await join({ a: [0] });
    group.assigned = { a: [0], b: [0] };
    group.lostAnswers.push(new ConnectionLost('reset'));
    await broker.clock.advance(INTERVAL_MS + 1000);
    expect(held()).toEqual(['a/0', 'b/0']);
  });

  it('sends heartbeats one after the other, each with the epoch of the last answer', async () => {
    const { broker, group, member, join, next } = setUp();
    await join({ a: [0] });
    const before = group.reports.length;
    let answer = (): void => {};
    group.answering = new Promise((resolve) => (answer = resolve));
    group.epoch = 2;
    await next();
    for (let time = 0; time < 2; time += 1)
      member.send({ type: 'rejoin.requested', reason: 'the subscription changed' });
    await broker.clock.advance(1000);
    expect(group.reports.slice(before)).toMatchObject([{ memberEpoch: 1 }]);
    answer();
    await broker.clock.advance(1);
    expect(group.reports.slice(before)).toMatchObject([
      { memberEpoch: 1 },
      { memberEpoch: 2, owned: [{}] },
    ]);
  });

  it('takes over the partitions of a new topic when the topic is known', async () => {
    const { broker, topics, group, join, held, state } = setUp();
    topics.pop();
    await join({ a: [0], b: [0] });
    expect(held()).toEqual(['a/0']);
    expect(state()).toEqual({ member: 'backingOff' });
    topics.push('b');
    await broker.clock.advance(1000);
    expect(held()).toEqual(['a/0', 'b/0']);
    expect(state()).toEqual({ member: 'stable' });
    expect(group.reports.at(-1)!.owned).toHaveLength(2);
  });

  it('waits for the session of a crashed member with the same instance id, but not for ever', async () => {
    const { broker, group, member, join, held, state } = setUp({ instanceId: 'fixed' });
    const refuse = (count: number): void => {
      for (let each = 0; each < count; each += 1)
        group.errors.push(ErrorCode.UNRELEASED_INSTANCE_ID);
    };
    refuse(5);
    await join({ a: [0] });
    expect(held()).toEqual([]);
    await broker.clock.advance(10_000);
    expect(held()).toEqual(['a/0']);
    group.errors.push(ErrorCode.UNKNOWN_MEMBER_ID);
    refuse(100);
    await broker.clock.advance(90_000);
    expect(state()).toBe('failed');
    expect(member.actor.getSnapshot().context.error).toMatchObject({
      errorName: 'UNRELEASED_INSTANCE_ID',
    });
  });

  it('keeps sending heartbeats while leaving waits for a record, and then leaves with the last epoch', async () => {
    const { broker, group, member, join, beginWork } = setUp();
    await join({ a: [0] });
    const endWork = beginWork();
    const before = group.reports.length;
    const left = member.leave();
    await broker.clock.advance(6 * INTERVAL_MS);
    expect(group.reports.length - before).toBe(6);
    endWork();
    await broker.clock.runUntil(left);
    await broker.clock.advance(6 * INTERVAL_MS);
    expect(group.reports.at(-1)).toMatchObject({ memberEpoch: -1 });
  });

  it('leaves without a request if it has never joined', async () => {
    const { broker, group, member } = setUp();
    await broker.clock.runUntil(member.leave());
    expect(group.reports).toEqual([]);
  });
});

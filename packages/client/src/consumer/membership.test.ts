/** Tests the membership of a consumer in a group with the classic protocol. */
import { describe, expect, it } from 'vitest';
import { ErrorCode } from '@odradek/protocol';
import { Cluster } from '../cluster/cluster.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import { assignorOf } from './assignors/by-name.ts';
import type { AssignorName } from './consumer-options.ts';
import { encodeAssignment } from './consumer-protocol.ts';
import { GroupCoordinator } from './group-coordinator.ts';
import { Membership } from './membership.ts';
import { keyOf } from './topic-partition.ts';
import type { TopicPartition } from './topic-partition.ts';

const partitions = (...partitions: readonly number[]): readonly TopicPartition[] =>
  partitions.map((partition) => ({ topic: 't', partition }));

/** Replaces the coordinator of a consumer group. Its responses are those that the test has set. */
class Group extends GroupCoordinator {
  /** The assignments to return, one for each join. When the list is empty, JoinGroup is never answered. */
  readonly assignments: (readonly TopicPartition[])[] = [];
  beat: ErrorCode = ErrorCode.NONE;
  readonly asked: string[] = [];
  #generation = 0;

  override find = (): Promise<number> => Promise.resolve(1);

  override ask = (async ({ request }: { request: { info: { name: string } } }) => {
    const name = request.info.name.replace(/Request$/, '');
    this.asked.push(name);
    const errorCode = name === 'Heartbeat' ? this.beat : ErrorCode.NONE;
    if (name === 'JoinGroup' && this.assignments.length === 0) return new Promise(() => {});
    if (name === 'JoinGroup') {
      this.#generation += 1;
      this.beat = ErrorCode.NONE;
    }
    const assignment = name === 'SyncGroup' && encodeAssignment(this.assignments.shift()!);
    return { errorCode, memberId: 'me', generationId: this.#generation, leader: '', assignment };
  }) as never;
}

function setUp(assignor: AssignorName = 'cooperative-sticky') {
  const broker = new FakeBroker();
  const cluster = new Cluster(broker.host, { bootstrap: [{ host: 'fake', port: 9092 }] });
  const group = new Group(cluster, 'g');
  const held = new Map<string, TopicPartition>();
  const drop = (partitions: readonly TopicPartition[]): void => {
    for (const each of partitions) held.delete(keyOf(each));
  };
  /** `ended` is pending while a record is being processed. */
  const work: { ended: Promise<void> | undefined } = { ended: undefined };
  const owner = {
    subscription: () => ['t'],
    owned: () => [...held.values()],
    revoke: async (partitions: readonly TopicPartition[]) => {
      if (partitions.length > 0) await work.ended;
      drop(partitions);
    },
    assign: async (partitions: readonly TopicPartition[]) => {
      for (const each of partitions) held.set(keyOf(each), each);
    },
    lose: drop,
    partitionCounts: async () => new Map([['t', 3]]),
  };
  const membership = new Membership(cluster, group, owner, {
    assignors: [assignorOf(assignor)],
    instanceId: null,
    rackId: null,
    sessionTimeoutMs: 45_000,
    rebalanceTimeoutMs: 300_000,
    heartbeatIntervalMs: 3000,
  });
  const beginWork = (): (() => void) => {
    let end = (): void => {};
    work.ended = new Promise((resolve) => (end = resolve));
    return end;
  };
  return { broker, group, membership, beginWork, held: () => [...held.keys()] };
}

describe('a member', () => {
  it.each(['is expelled', 'leaves'])(
    'that %s while it still processes a record does not take the assignment that it was waiting for',
    async (what) => {
      const { broker, group, membership, beginWork, held } = setUp();
      group.assignments.push(partitions(0, 1), partitions(1, 2));
      membership.send({ type: 'group.joined' });
      await broker.clock.advance(0);
      expect(held()).toEqual(partitions(0, 1).map(keyOf));
      const endWork = beginWork();
      group.beat = ErrorCode.REBALANCE_IN_PROGRESS;
      await broker.clock.advance(3000);
      expect(membership.actor.getSnapshot().value).toEqual({ member: 'adopting' });
      if (what === 'leaves') void membership.leave();
      group.beat = ErrorCode.UNKNOWN_MEMBER_ID;
      await broker.clock.advance(3000);
      endWork();
      await broker.clock.advance(0);
      expect(held()).toEqual([]);
    },
  );

  it('keeps sending heartbeats while leaving waits for a record to be processed', async () => {
    const { broker, group, membership, beginWork } = setUp();
    group.assignments.push(partitions(0));
    membership.send({ type: 'group.joined' });
    await broker.clock.advance(0);
    const endWork = beginWork();
    const left = membership.leave();
    await broker.clock.advance(60_000);
    expect(group.asked.filter((name) => name === 'Heartbeat')).toHaveLength(20);
    endWork();
    await broker.clock.runUntil(left);
    await broker.clock.advance(60_000);
    expect(group.asked.at(-1)).toBe('LeaveGroup');
  });
});

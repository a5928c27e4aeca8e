/** Tests the check that reports an error when two members of a consumer group (KIP-848) own the same partition. */
import { describe, expect, it } from 'vitest';
import { hostJobs } from '../testing/host-jobs.ts';
import { Scheduler } from '../time/scheduler.ts';
import { Trace } from '../trace.ts';
import { History } from './history.ts';
import { OwnershipCheck } from './ownership.ts';

const PARTITION = [{ topicId: 't', partitions: [0] }];

const setUp = () => {
  const history = new History(new Scheduler(new Trace(), hostJobs()));
  const check = new OwnershipCheck(history, 'group');
  let nowMs = 0;
  /** Simulates a heartbeat that the coordinator `nodeId` accepts after 1 ms. */
  const beat = (
    memberId: string,
    { owned, assigned, nodeId = 1 }: { owned?: []; assigned?: typeof PARTITION; nodeId?: number },
  ): void => {
    const heartbeat = { memberId, memberEpoch: 1, topicPartitions: owned ?? null };
    const sentMs = nowMs;
    check.sent(heartbeat);
    nowMs += 1;
    check.accepted(heartbeat, { nodeId, sentMs, nowMs, assigned });
  };
  return { beat, check, rule: () => history.violation?.rule };
};

describe('the check of a group with the new protocol', () => {
  it('accepts that a partition moves after its owner has given it up', () => {
    const { beat, rule } = setUp();
    beat('a', { assigned: PARTITION });
    beat('a', { owned: [] });
    beat('b', { assigned: PARTITION });
    beat('a', {});
    beat('b', {});
    expect(rule()).toBe(undefined);
  });

  it('finds two owners when both are still members', () => {
    const { beat, rule } = setUp();
    beat('a', { assigned: PARTITION });
    beat('b', { assigned: PARTITION });
    beat('b', {});
    expect(rule()).toBe(undefined);
    beat('a', { owned: [] });
    expect(rule()).toBe('two-owners');
  });

  it('accepts a new owner after the first one was removed, or when a former coordinator still answers', () => {
    const removed = setUp();
    removed.beat('a', { assigned: PARTITION });
    removed.beat('b', { assigned: PARTITION });
    removed.check.ended('a');
    removed.beat('a', {});
    removed.beat('b', {});
    expect(removed.rule()).toBe(undefined);
    const moved = setUp();
    moved.beat('a', { assigned: PARTITION });
    moved.beat('b', { assigned: PARTITION, nodeId: 2 });
    moved.beat('a', {});
    moved.beat('b', { nodeId: 2 });
    expect(moved.rule()).toBe(undefined);
  });
});

/**
 * The range assignor: divides each topic into ranges of consecutive partitions, one for each subscribed member. Members
 * get their ranges in the same order for every topic. So if two topics have the same subscribers and the same number of
 * partitions, each member gets the same partition numbers in both, and can join their records by key.
 */
import type { Uuid } from '@odradek/protocol';
import type { AssignedMember, AssignorInput, Targets } from './assignor.ts';

export function assignRanges({ members, partitionCounts }: AssignorInput): Targets {
  const subscribers = new Map<Uuid, number>();
  for (const { topics } of members)
    for (const topicId of topics) subscribers.set(topicId, (subscribers.get(topicId) ?? 0) + 1);
  /** For each topic, how many of its subscribers have their range. */
  const served = new Map<Uuid, number>();
  const targets = new Map<string, ReadonlyMap<Uuid, readonly number[]>>();
  for (const { memberId, topics } of members.toSorted(inOrder)) {
    const ranges = new Map<Uuid, readonly number[]>();
    for (const topicId of topics) {
      const turn = served.get(topicId) ?? 0;
      served.set(topicId, turn + 1);
      const range = rangeOf(turn, subscribers.get(topicId)!, partitionCounts.get(topicId)!);
      if (range.length > 0) ranges.set(topicId, range);
    }
    targets.set(memberId, ranges);
  }
  return targets;
}

/** The first ranges have one partition more if the partitions cannot be divided equally. */
function rangeOf(turn: number, subscribers: number, partitions: number): readonly number[] {
  const least = Math.floor(partitions / subscribers);
  const longer = partitions % subscribers;
  const start = turn * least + Math.min(turn, longer);
  return Array.from({ length: least + (turn < longer ? 1 : 0) }, (_, at) => start + at);
}

/**
 * Static members come first, ordered by their instance id. They keep this id when they return with a new member id. So
 * they get the same ranges again.
 */
function inOrder(a: AssignedMember, b: AssignedMember): number {
  if (a.instanceId !== null && b.instanceId !== null) return compare(a.instanceId, b.instanceId);
  if (a.instanceId !== null) return -1;
  return b.instanceId === null ? compare(a.memberId, b.memberId) : 1;
}

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

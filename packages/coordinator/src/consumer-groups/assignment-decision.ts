/** Decides the target assignment of a group: which partitions each member should have. */
import type { Uuid } from '@odradek/protocol';
import type { AssignedMember, Assignor } from './assignors/assignor.ts';
import { assignRanges } from './assignors/range.ts';
import { assignUniformly } from './assignors/uniform.ts';
import type { ConsumerGroupRecord, MemberSubscription } from './group-records.ts';
import type { ConsumerGroupState } from './group-state.ts';
import { NO_PARTITIONS, samePartitions } from '../groups/partitions.ts';
import type { TopicSource } from '../groups/topic-source.ts';

const ASSIGNORS: Readonly<Record<string, Assignor>> = {
  uniform: assignUniformly,
  range: assignRanges,
};

export interface AssignmentOptions {
  readonly topics: TopicSource;
  /** Used when no member has selected an assignor. */
  readonly defaultAssignor: string;
  readonly intervalMs: number;
  readonly nowMs: number;
}

/**
 * How long the group must wait before it computes its next target assignment. If several members join or leave within
 * this time, one assignment is enough. Infinity if the group needs no new assignment.
 */
export function assignmentDelayMs(
  state: ConsumerGroupState,
  { intervalMs, nowMs }: Pick<AssignmentOptions, 'intervalMs' | 'nowMs'>,
): number {
  if (state.phase !== 'Assigning') return Infinity;
  const elapsedMs = nowMs - state.targetTimestampMs;
  // The wall clock may have been set back. Then the group does not wait.
  return elapsedMs < 0 ? 0 : Math.max(intervalMs - elapsedMs, 0);
}

/** Returns the records of the new target, or none if the group does not need one yet. */
export function decideAssignment(
  state: ConsumerGroupState,
  options: AssignmentOptions,
): readonly ConsumerGroupRecord[] {
  if (assignmentDelayMs(state, options) > 0) return [];
  const { groupId } = state;
  const partitionCounts = new Map<Uuid, number>();
  const members = assignedMembers(state, options.topics, partitionCounts);
  const assign = ASSIGNORS[state.preferredAssignor ?? ''] ?? ASSIGNORS[options.defaultAssignor]!;
  const targets = assign({ members, partitionCounts });
  const records: ConsumerGroupRecord[] = [];
  for (const { memberId } of members) {
    const value = targets.get(memberId) ?? NO_PARTITIONS;
    const last = state.targets.get(memberId);
    if (last === undefined || !samePartitions(last, value))
      records.push({ type: 'consumerGroupTarget', groupId, memberId, value });
  }
  const value = { epoch: state.epoch, timestampMs: options.nowMs };
  records.push({ type: 'consumerGroupTargetEpoch', groupId, value });
  return records;
}

/** Members with the same subscription share one list of topics. */
function assignedMembers(
  state: ConsumerGroupState,
  topics: TopicSource,
  partitionCounts: Map<Uuid, number>,
): readonly AssignedMember[] {
  const lists = new Map<string, readonly Uuid[]>();
  return [...state.members.values()].map(({ memberId, subscription }) => {
    const key = `${subscription.pattern}\n${subscription.topics.join('\n')}`;
    let found = lists.get(key);
    if (found === undefined) {
      const ids = new Set<Uuid>();
      for (const name of topicsOf(subscription, state)) {
        const topic = topics.topic(name);
        if (topic === undefined || topic.partitionCount === 0) continue;
        ids.add(topic.topicId);
        partitionCounts.set(topic.topicId, topic.partitionCount);
      }
      lists.set(key, (found = [...ids]));
    }
    const { instanceId } = subscription;
    return { memberId, instanceId, topics: found, last: state.targetOf(memberId) };
  });
}

/** The topics of a member, by name and by pattern. */
export function* topicsOf(
  { topics, pattern }: MemberSubscription,
  state: Pick<ConsumerGroupState, 'patterns'>,
): Generator<string, void, undefined> {
  yield* topics;
  if (pattern !== '') yield* state.patterns.get(pattern)?.topics ?? [];
}

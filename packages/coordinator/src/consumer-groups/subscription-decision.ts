/**
 * A member of a consumer group sends its subscription (topics, rack, assignor) in its heartbeats. This file builds the
 * records to write to __consumer_offsets when a member joins, changes its subscription or is removed.
 */
import { AWAY_EPOCH, JOINING_EPOCH } from './heartbeat-check.ts';
import type { ConsumerGroupRecord, MemberSubscription } from './group-records.ts';
import { NO_SUBSCRIPTION } from './group-state.ts';
import type { ConsumerGroupState, ConsumerMember } from './group-state.ts';
import type { HeartbeatContext, HeartbeatRequest } from './messages.ts';
import { NO_PARTITIONS } from '../groups/partitions.ts';
import type { OwnedPartitions } from '../groups/partitions.ts';

/** The subscription after this request. Null and -1 in the request mean no change. */
export function subscriptionAfter(
  known: MemberSubscription,
  request: HeartbeatRequest,
  { clientId, clientHost }: HeartbeatContext,
): MemberSubscription {
  const { subscribedTopicNames, rebalanceTimeoutMs } = request;
  const next: MemberSubscription = {
    instanceId: request.instanceId ?? known.instanceId,
    rackId: request.rackId ?? known.rackId,
    clientId,
    clientHost,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? known.rebalanceTimeoutMs : rebalanceTimeoutMs,
    topics: topicsAfter(known.topics, subscribedTopicNames),
    pattern: request.subscribedTopicRegex ?? known.pattern,
    assignor: request.serverAssignor ?? known.assignor,
    classic: null,
  };
  return isSame(known, next) ? known : next;
}

/** Returns the known list if it has the same topics. The order does not matter. */
export function topicsAfter(
  known: readonly string[],
  sent: readonly string[] | null,
): readonly string[] {
  if (sent === null) return known;
  const topics = new Set(sent);
  return topics.size === known.length && known.every((it) => topics.has(it)) ? known : [...topics];
}

const isSame = (a: MemberSubscription, b: MemberSubscription): boolean =>
  a.topics === b.topics &&
  a.pattern === b.pattern &&
  a.clientId === b.clientId &&
  a.clientHost === b.clientHost &&
  a.instanceId === b.instanceId &&
  a.rackId === b.rackId &&
  a.rebalanceTimeoutMs === b.rebalanceTimeoutMs &&
  a.assignor === b.assignor &&
  a.classic === b.classic;

/**
 * Stores the subscription of a member that joins or has changed it. A static member that returns with a new id takes
 * over the partitions of its former id.
 */
export function decideSubscription(
  state: ConsumerGroupState,
  memberId: string,
  subscription: MemberSubscription,
  holder: ConsumerMember | undefined,
): readonly ConsumerGroupRecord[] {
  const { groupId } = state;
  const known = state.members.get(memberId);
  const isReturning =
    holder !== undefined &&
    (holder.memberId !== memberId || holder.assignment.epoch === AWAY_EPOCH);
  const records: ConsumerGroupRecord[] = [];
  if (isReturning && holder.memberId !== memberId)
    records.push(...removalOf(groupId, holder.memberId));
  if (known?.subscription !== subscription)
    records.push({ type: 'consumerGroupMember', groupId, memberId, value: subscription });
  if (!isReturning) return records;
  if (holder.memberId !== memberId) {
    const value = state.targetOf(holder.memberId);
    records.push({ type: 'consumerGroupTarget', groupId, memberId, value });
  }
  const value = { ...holder.assignment, epoch: JOINING_EPOCH, previousEpoch: JOINING_EPOCH };
  records.push({ type: 'consumerGroupAssignment', groupId, memberId, value });
  return records;
}

/** Deletes everything that the log has of a member. */
export const removalOf = (groupId: string, memberId: string): readonly ConsumerGroupRecord[] => [
  { type: 'consumerGroupAssignment', groupId, memberId, value: null },
  { type: 'consumerGroupTarget', groupId, memberId, value: null },
  { type: 'consumerGroupMember', groupId, memberId, value: null },
];

/**
 * A static member leaves for a short time. It keeps its partitions. They count as received in epoch 0, so that the
 * member can commit offsets with any epoch when it returns.
 */
export function decideAway(
  groupId: string,
  { memberId, assignment }: ConsumerMember,
): readonly ConsumerGroupRecord[] {
  const value = {
    ...assignment,
    epoch: AWAY_EPOCH,
    assigned: fromEpochZero(assignment.assigned),
    revoking: NO_PARTITIONS,
  };
  return [{ type: 'consumerGroupAssignment', groupId, memberId, value }];
}

const fromEpochZero = (owned: OwnedPartitions): OwnedPartitions =>
  new Map(
    [...owned].map(([topicId, epochs]) => [
      topicId,
      new Map([...epochs.keys()].map((it) => [it, 0])),
    ]),
  );

/** The subscription of a member that the group does not know yet. */
export const subscriptionOf = (member: ConsumerMember | undefined): MemberSubscription =>
  member?.subscription ?? NO_SUBSCRIPTION;

/** Deletes everything that the log has of a consumer group. */
export function tombstonesOf(state: ConsumerGroupState): readonly ConsumerGroupRecord[] {
  const { groupId } = state;
  return [
    ...[...state.members.keys()].flatMap((memberId) => removalOf(groupId, memberId)),
    { type: 'consumerGroupTargetEpoch', groupId, value: null },
    ...[...state.patterns.keys()].map((pattern): ConsumerGroupRecord => ({
      type: 'consumerGroupPattern',
      groupId,
      pattern,
      value: null,
    })),
    { type: 'consumerGroupTopics', groupId, value: null },
    { type: 'consumerGroupEpoch', groupId, value: null },
  ];
}

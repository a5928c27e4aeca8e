/**
 * Moves a consumer group member from its current assignment towards its target assignment (KIP-848). A partition passes
 * from one member to another in three steps, so that it never has two owners:
 *
 * 1. The coordinator tells the old owner to give up the partition.
 * 2. The old owner reports that it no longer has the partition.
 * 3. The new owner gets the partition.
 */
import type { Uuid } from '@odradek/protocol';
import type { ConsumerGroupRecord, MemberAssignment } from './group-records.ts';
import { isReconciled, type ConsumerGroupState, type ConsumerMember } from './group-state.ts';
import { includesAny, NO_PARTITIONS, sameOwned } from '../groups/partitions.ts';
import type { OwnedPartitions, Partitions, TopicPartitions } from '../groups/partitions.ts';

export interface Reconciliation {
  readonly memberId: string;
  /** What the member reports to own. Null if it did not say. */
  readonly reported: readonly TopicPartitions[] | null;
  /** Whether the member has just changed its subscription. */
  readonly isSubscriptionChanged: boolean;
  /** The topics to which the member subscribes. There may be many, so they are looked up only if necessary. */
  subscribed(): ReadonlySet<Uuid>;
}

export function decideReconciliation(
  state: ConsumerGroupState,
  options: Reconciliation,
): readonly ConsumerGroupRecord[] {
  const { memberId, isSubscriptionChanged } = options;
  const member = state.members.get(memberId);
  if (member === undefined) return [];
  if (!isSubscriptionChanged && isReconciled(member.assignment, state.targetEpoch)) return [];
  const value = nextAssignment(state, member, options);
  return sameAssignment(value, member.assignment)
    ? []
    : [{ type: 'consumerGroupAssignment', groupId: state.groupId, memberId, value }];
}

/**
 * Returns the next assignment of a member. The member reaches the epoch of the target when it has given up all
 * partitions that are not in its target. It may then still wait for partitions that other members have to give up.
 */
function nextAssignment(
  state: ConsumerGroupState,
  { memberId, assignment }: ConsumerMember,
  { reported, isSubscriptionChanged, ...options }: Reconciliation,
): MemberAssignment {
  const stillOwns = (revoking: OwnedPartitions): boolean =>
    revoking.size > 0 && (reported === null || includesAny(reported, revoking));
  const isWaiting = assignment.state === 'unrevoked' && stillOwns(assignment.revoking);
  if (isWaiting && !isSubscriptionChanged) return assignment;

  // An outdated target may have topics that the member no longer wants.
  const target =
    state.epoch > state.targetEpoch
      ? subscribedPart(state.targetOf(memberId), options)
      : state.targetOf(memberId);
  // While a member gives up partitions, its target does not matter, unless it no longer wants a topic.
  const { kept, lost } = isWaiting
    ? splitByTopic(assignment.assigned, options.subscribed())
    : splitByTarget(assignment.assigned, target);
  if (lost.size === 0 && isReconciled(assignment, state.targetEpoch)) return assignment;
  const revoking = isWaiting ? union(assignment.revoking, lost) : lost;
  if (stillOwns(revoking)) return { ...assignment, state: 'unrevoked', assigned: kept, revoking };
  const { assigned, isComplete } = withFreePartitions(state, memberId, kept, target);
  const isNewEpoch = assignment.epoch !== state.targetEpoch;
  return {
    epoch: state.targetEpoch,
    // A member that has missed the response repeats its request with this epoch.
    previousEpoch: isNewEpoch ? assignment.epoch : assignment.previousEpoch,
    state: isComplete ? 'stable' : 'unreleased',
    assigned,
    revoking: NO_PARTITIONS,
  };
}

/** Adds the partitions of the target that no other member owns. */
function withFreePartitions(
  state: ConsumerGroupState,
  memberId: string,
  kept: OwnedPartitions,
  target: Partitions,
): { readonly assigned: OwnedPartitions; readonly isComplete: boolean } {
  let isComplete = true;
  const assigned = new Map(kept);
  for (const [topicId, partitions] of target) {
    const known = kept.get(topicId);
    if (known?.size === partitions.length) continue;
    const epochs = new Map(known);
    for (const partition of partitions) {
      if (epochs.has(partition)) continue;
      const owner = state.ownerOf(topicId, partition);
      if (owner === undefined || owner === memberId) epochs.set(partition, state.targetEpoch);
      else isComplete = false;
    }
    if (epochs.size > 0) assigned.set(topicId, epochs);
  }
  return { assigned, isComplete };
}

interface Split {
  readonly kept: OwnedPartitions;
  readonly lost: OwnedPartitions;
}

function splitByTarget(assigned: OwnedPartitions, target: Partitions): Split {
  const kept = new Map<Uuid, ReadonlyMap<number, number>>();
  const lost = new Map<Uuid, ReadonlyMap<number, number>>();
  for (const [topicId, epochs] of assigned) {
    const wanted = new Set(target.get(topicId));
    const [stay, go] = [new Map<number, number>(), new Map<number, number>()];
    for (const [partition, epoch] of epochs)
      (wanted.has(partition) ? stay : go).set(partition, epoch);
    if (stay.size > 0) kept.set(topicId, go.size === 0 ? epochs : stay);
    if (go.size > 0) lost.set(topicId, stay.size === 0 ? epochs : go);
  }
  return { kept, lost };
}

function splitByTopic(assigned: OwnedPartitions, subscribed: ReadonlySet<Uuid>): Split {
  const kept = new Map<Uuid, ReadonlyMap<number, number>>();
  const lost = new Map<Uuid, ReadonlyMap<number, number>>();
  for (const [topicId, epochs] of assigned)
    (subscribed.has(topicId) ? kept : lost).set(topicId, epochs);
  return { kept, lost };
}

function subscribedPart(
  target: Partitions,
  options: Pick<Reconciliation, 'subscribed'>,
): Partitions {
  if (target.size === 0) return target;
  const subscribed = options.subscribed();
  const topics = [...target];
  return topics.every(([topicId]) => subscribed.has(topicId))
    ? target
    : new Map(topics.filter(([topicId]) => subscribed.has(topicId)));
}

function union(a: OwnedPartitions, b: OwnedPartitions): OwnedPartitions {
  const both = new Map(a);
  for (const [topicId, epochs] of b)
    both.set(topicId, new Map([...(a.get(topicId) ?? []), ...epochs]));
  return both;
}

const sameAssignment = (a: MemberAssignment, b: MemberAssignment): boolean =>
  a.epoch === b.epoch &&
  a.previousEpoch === b.previousEpoch &&
  a.state === b.state &&
  sameOwned(a.assigned, b.assigned) &&
  sameOwned(a.revoking, b.revoking);

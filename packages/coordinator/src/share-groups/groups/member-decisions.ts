/**
 * Decides how a share group reacts when a member sends a heartbeat or leaves. A decision is either an error or a list
 * of records to write to __consumer_offsets. The coordinator applies these records to the group's state, and then
 * builds its response to the member from the new state.
 */
import { ErrorCode } from '@odradek/protocol';
import type { ShareGroupHeartbeatRequest } from '@odradek/protocol';
import { NO_PARTITIONS, samePartitions } from '../../groups/partitions.ts';
import type { Partitions } from '../../groups/partitions.ts';
import type { TopicSource } from '../../groups/topic-source.ts';
import { assignPartitions } from './assignor.ts';
import type { ShareGroupRecord, ShareMember, StoredPartitions } from './group-records.ts';
import type { ShareGroupState } from './share-group-state.ts';
import { withoutDeletedTopics } from './stored-partitions.ts';

/** The epoch with which a member joins. */
export const JOINING = 0;
/** The epoch with which a member leaves. */
export const LEAVING = -1;

export type MemberDecision =
  | { readonly type: 'refuse'; readonly errorCode: ErrorCode; readonly message: string }
  | { readonly type: 'accept'; readonly records: readonly ShareGroupRecord[] };

export interface MemberContext {
  readonly clientId: string;
  readonly clientHost: string;
  readonly nowMs: number;
  /** share.assignment.interval.ms */
  readonly assignmentIntervalMs: number;
  /** group.share.max.size */
  readonly membersMax: number;
  readonly topics: TopicSource;
  /**
   * Members that have missed heartbeats. They keep their partitions, but others get them, too. Without this, nobody
   * would read the partitions of crashed members until their sessions end.
   */
  readonly silent: ReadonlySet<string>;
}

const refuse = (errorCode: ErrorCode, message: string): MemberDecision => ({
  type: 'refuse',
  errorCode,
  message,
});

export function decideHeartbeat(
  group: ShareGroupState,
  request: ShareGroupHeartbeatRequest,
  context: MemberContext,
): MemberDecision {
  const { memberId, memberEpoch } = request;
  const { groupId } = group;
  const known = group.members.get(memberId);
  if (known === undefined && group.members.size >= context.membersMax)
    return refuse(
      ErrorCode.GROUP_MAX_SIZE_REACHED,
      `the share group has reached its maximum of ${context.membersMax} members`,
    );
  if (known === undefined && memberEpoch !== JOINING)
    return refuse(
      ErrorCode.UNKNOWN_MEMBER_ID,
      `${memberId} is not a member of the share group; it must join again`,
    );
  if (isFenced(group, request))
    return refuse(
      ErrorCode.FENCED_MEMBER_EPOCH,
      `the epoch of the member is ${epochOf(group, memberId)}, and the request has ${memberEpoch}; the member must join again`,
    );
  const records: ShareGroupRecord[] = [];
  const member = memberOf(known, request, context);
  if (!isSame(known, member))
    records.push({ type: 'shareGroupMember', groupId, memberId, value: member });
  const stored = withoutDeletedTopics(group.stored, context.topics);
  if (stored !== group.stored)
    records.push({ type: 'shareGroupPartitions', groupId, value: stored });
  const hasNewTopics = known === undefined || !haveSameItems(known.topics, member.topics);
  let { epoch } = group;
  // A target that is not computed yet will have the current partitions.
  const isTargetOutdated = (): boolean =>
    group.targetEpoch >= epoch && (stored !== group.stored || !group.isTargetComplete);
  if (hasNewTopics || isTargetOutdated()) {
    epoch += 1;
    records.push({ type: 'shareGroupEpoch', groupId, value: { epoch, metadataHash: 0 } });
  }
  let { targetEpoch } = group;
  let target = group.targets.get(memberId) ?? NO_PARTITIONS;
  if (targetEpoch < epoch && waitForTargetMs(group, context) === 0) {
    const members = new Map(group.members).set(memberId, member);
    const targets = assignPartitions(assignedMembers(group, members, context), assignable(stored));
    for (const [id, value] of targets)
      if (!samePartitions(value, group.targets.get(id) ?? NO_PARTITIONS) || !group.targets.has(id))
        records.push({ type: 'shareGroupTarget', groupId, memberId: id, value });
    const value = { epoch, timestampMs: context.nowMs };
    records.push({ type: 'shareGroupTargetEpoch', groupId, value });
    targetEpoch = epoch;
    target = targets.get(memberId)!;
  }
  const before = group.assignments.get(memberId);
  if (before?.epoch !== targetEpoch || hasNewTopics) {
    const previousEpoch =
      (before?.epoch === targetEpoch ? before.previousEpoch : before?.epoch) ?? 0;
    const assigned = ofTopics(target, member, context);
    const value = { epoch: targetEpoch, previousEpoch, assigned };
    records.push({ type: 'shareGroupAssignment', groupId, memberId, value });
  }
  return { type: 'accept', records };
}

/** The members leave, or their sessions have ended. The next heartbeat of another member computes a new target. */
export function decideDeparture(
  group: ShareGroupState,
  memberIds: readonly string[],
): readonly ShareGroupRecord[] {
  const { groupId } = group;
  const value = { epoch: group.epoch + 1, metadataHash: 0 };
  return [
    ...memberIds.flatMap((memberId): readonly ShareGroupRecord[] => [
      { type: 'shareGroupAssignment', groupId, memberId, value: null },
      { type: 'shareGroupTarget', groupId, memberId, value: null },
      { type: 'shareGroupMember', groupId, memberId, value: null },
    ]),
    { type: 'shareGroupEpoch', groupId, value },
  ];
}

/**
 * In a group with this many members, each change is assigned at once. The interval between assignments exists for
 * larger groups, in which many members may join or leave at the same time.
 */
const SMALL_GROUP_MEMBERS = 100;

/**
 * The time until a new target may be computed. A small group never waits, so that new members can work at once, and
 * others take over from those that have left. A large group does not wait for its first partitions.
 */
export function waitForTargetMs(
  group: ShareGroupState,
  { nowMs, assignmentIntervalMs }: Pick<MemberContext, 'nowMs' | 'assignmentIntervalMs'>,
): number {
  if (group.members.size <= SMALL_GROUP_MEMBERS) return 0;
  const passedMs = nowMs - group.targetTimestampMs;
  // If the wall clock was set back, the time of the last target is not known.
  if (passedMs < 0 || passedMs >= assignmentIntervalMs) return 0;
  if (group.stored.initialized.size > 0 && !hasAssigned(group)) return 0;
  return assignmentIntervalMs - passedMs;
}

function hasAssigned({ targets }: ShareGroupState): boolean {
  for (const target of targets.values()) if (target.size > 0) return true;
  return false;
}

const epochOf = (group: ShareGroupState, memberId: string): number =>
  group.assignments.get(memberId)?.epoch ?? 0;

/** A member may repeat its last request with the epoch before, because it may not have received the response. */
function isFenced(
  group: ShareGroupState,
  { memberId, memberEpoch }: ShareGroupHeartbeatRequest,
): boolean {
  const assignment = group.assignments.get(memberId);
  return (
    memberEpoch !== JOINING &&
    memberEpoch !== assignment?.epoch &&
    memberEpoch !== assignment?.previousEpoch
  );
}

/** Fields that the request leaves out have not changed. */
const memberOf = (
  known: ShareMember | undefined,
  { rackId, subscribedTopicNames }: ShareGroupHeartbeatRequest,
  { clientId, clientHost }: MemberContext,
): ShareMember => ({
  rackId: rackId ?? known?.rackId ?? null,
  clientId,
  clientHost,
  topics:
    subscribedTopicNames === null ? (known?.topics ?? []) : [...new Set(subscribedTopicNames)],
});

const isSame = (a: ShareMember | undefined, b: ShareMember): boolean =>
  a !== undefined &&
  a.rackId === b.rackId &&
  a.clientId === b.clientId &&
  a.clientHost === b.clientHost &&
  haveSameItems(a.topics, b.topics);

/** Neither list has duplicates. */
function haveSameItems(a: readonly string[], b: readonly string[]): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  if (a.every((it, index) => it === b[index])) return true;
  const items = new Set(a);
  return b.every((it) => items.has(it));
}

const assignable = ({ initialized }: StoredPartitions): Partitions =>
  new Map([...initialized].map(([topicId, { partitions }]) => [topicId, partitions]));

const assignedMembers = (
  group: ShareGroupState,
  members: ReadonlyMap<string, ShareMember>,
  { topics: source, silent }: MemberContext,
): Parameters<typeof assignPartitions>[0] =>
  [...members]
    .filter(([memberId]) => !silent.has(memberId))
    .map(([memberId, { topics }]) => ({
      memberId,
      topicIds: topics.flatMap((name) => source.topic(name)?.topicId ?? []),
      current: group.targets.get(memberId) ?? NO_PARTITIONS,
    }));

/** The target may be older than the subscription. */
function ofTopics(
  target: Partitions,
  { topics }: ShareMember,
  { topics: source }: MemberContext,
): Partitions {
  const subscribed = new Set(topics.map((name) => source.topic(name)?.topicId));
  return [...target.keys()].every((it) => subscribed.has(it))
    ? target
    : new Map([...target].filter(([it]) => subscribed.has(it)));
}

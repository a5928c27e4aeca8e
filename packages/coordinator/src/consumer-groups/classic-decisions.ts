/**
 * While the clients of a consumer group are upgraded one after another, the group already uses the new protocol
 * (KIP-848), but some members still send JoinGroup and SyncGroup. This module decides how the coordinator responds to
 * these "classic" members.
 */
import { ErrorCode } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import type { Protocol } from '../classic-groups/member.ts';
import { decideAssignment } from './assignment-decision.ts';
import type { NamedPartitions } from '../classic-groups/consumer-protocol.ts';
import {
  readClassicSubscription,
  writeClassicAssignment,
} from '../classic-groups/consumer-protocol.ts';
import type { Draft } from './draft.ts';
import type { MemberSubscription } from './group-records.ts';
import type { ConsumerGroupState, ConsumerMember } from './group-state.ts';
import { findMember } from './heartbeat-check.ts';
import { reconcile, updateEpoch } from './heartbeat-decision.ts';
import type { HeartbeatOptions } from './heartbeat-decision.ts';
import { ownedTopicPartitions } from '../groups/partitions.ts';
import type { OwnedPartitions } from '../groups/partitions.ts';
import { decideSubscription, subscriptionOf, topicsAfter } from './subscription-decision.ts';
import type { TopicSource } from '../groups/topic-source.ts';

export interface ClassicJoin {
  readonly memberId: string;
  readonly instanceId: string | null;
  /** The client did not send a member id, so `memberId` is new. */
  readonly isNew: boolean;
  /** The client must join again with its new id. */
  readonly needsId: boolean;
  readonly protocolType: string;
  readonly protocols: readonly Protocol[];
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly clientId: string;
  readonly clientHost: string;
}

const CONSUMER_PROTOCOL_TYPE = 'consumer';

/**
 * Returns NONE if the member has joined. A classic member joins again for every new epoch of the group, and gets its
 * partitions with the next SyncGroup.
 */
export function decideClassicJoin(
  draft: Draft,
  join: ClassicJoin,
  options: HeartbeatOptions,
): ErrorCode {
  const { state } = draft;
  const { memberId, instanceId } = join;
  const holder = state.staticMember(instanceId);
  const known = state.members.get(memberId) ?? holder;
  if (known === undefined && state.members.size >= options.membersMax)
    return ErrorCode.GROUP_MAX_SIZE_REACHED;
  const sent = readClassicSubscription(join.protocols[0]?.metadata ?? new Uint8Array(0));
  if (!isSupported(state, join)) return ErrorCode.INCONSISTENT_GROUP_PROTOCOL;
  if (join.needsId) return ErrorCode.MEMBER_ID_REQUIRED;
  if (sent === undefined) return ErrorCode.INCONSISTENT_GROUP_PROTOCOL;
  if (instanceId !== null && !join.isNew) {
    const found = findMember(state, memberId, instanceId);
    if ('refused' in found) return found.refused.errorCode;
  }
  const before = subscriptionOf(known);
  const after: MemberSubscription = {
    instanceId,
    rackId: sent.rackId ?? before.rackId,
    clientId: join.clientId,
    clientHost: join.clientHost,
    rebalanceTimeoutMs: join.rebalanceTimeoutMs,
    topics: topicsAfter(before.topics, sent.topics),
    pattern: '',
    assignor: before.assignor,
    classic: { sessionTimeoutMs: join.sessionTimeoutMs, protocols: join.protocols },
  };
  draft.apply(decideSubscription(state, memberId, after, join.isNew ? holder : undefined));
  const isChanged = before.topics !== after.topics || before.pattern !== after.pattern;
  if (isChanged || options.isRefreshDue)
    updateEpoch(draft, isChanged, { maySee: () => true }, options);
  draft.apply(decideAssignment(state, options));
  const reported = withIds(sent.owned, options.topics);
  reconcile(draft, memberId, { reported, isChanged, topics: options.topics });
  return ErrorCode.NONE;
}

const isSupported = (
  state: ConsumerGroupState,
  { protocolType, protocols }: ClassicJoin,
): boolean =>
  protocolType === CONSUMER_PROTOCOL_TYPE &&
  protocols.some(({ name }) => state.classicMembers === 0 || state.supportsClassic(name));

const withIds = (owned: readonly NamedPartitions[], topics: TopicSource) =>
  owned.flatMap(({ topic, partitions }) => {
    const topicId = topics.topic(topic)?.topicId;
    return topicId === undefined ? [] : [{ topicId, partitions }];
  });

/** Finds the sender of another request of the classic protocol. */
export function findClassicMember(
  state: ConsumerGroupState,
  sender: {
    readonly memberId: string;
    readonly groupInstanceId: string | null;
    readonly generationId: number;
  },
): { readonly member: ConsumerMember } | { readonly errorCode: ErrorCode } {
  const found = findMember(state, sender.memberId, sender.groupInstanceId);
  if ('refused' in found) return { errorCode: found.refused.errorCode };
  const { subscription, assignment } = found.member;
  if (subscription.classic === null) return { errorCode: ErrorCode.UNKNOWN_MEMBER_ID };
  return assignment.epoch === sender.generationId
    ? found
    : { errorCode: ErrorCode.ILLEGAL_GENERATION };
}

/**
 * Whether a member must join again: there is a new target, it must give up partitions, or partitions for which it has
 * waited are free now.
 */
export function mustRejoin(
  state: ConsumerGroupState,
  { memberId, assignment }: ConsumerMember,
): boolean {
  if (assignment.epoch < state.targetEpoch || assignment.state === 'unrevoked') return true;
  return assignment.state === 'unreleased' && !isWaiting(state, memberId, assignment.assigned);
}

function isWaiting(
  state: ConsumerGroupState,
  memberId: string,
  assigned: OwnedPartitions,
): boolean {
  for (const [topicId, partitions] of state.targetOf(memberId))
    for (const partition of partitions)
      if (
        assigned.get(topicId)?.has(partition) !== true &&
        state.ownerOf(topicId, partition) !== undefined
      )
        return true;
  return false;
}

/** The partitions of a member in the format that it understands. */
export function classicAssignmentOf(
  { subscription, assignment }: ConsumerMember,
  topicName: (topicId: Uuid) => string | undefined,
): Uint8Array {
  const sent = readClassicSubscription(subscription.classic!.protocols[0]!.metadata);
  return writeClassicAssignment(
    sent?.version ?? 0,
    ownedTopicPartitions(assignment.assigned).flatMap(({ topicId, partitions }) => {
      const topic = topicName(topicId);
      return topic === undefined ? [] : [{ topic, partitions }];
    }),
  );
}

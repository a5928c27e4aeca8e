/** Decides whether a client may commit or fetch the offsets of a consumer group. */
import { ErrorCode } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import type { Committer } from '../offsets/committer.ts';
import type { ConsumerGroupState, ConsumerMember } from './group-state.ts';

export interface CommittedPartition {
  readonly topicId: Uuid | undefined;
  readonly partition: number;
}

/** Members of consumer groups must use this OffsetCommit version or a later one. */
const MEMBER_EPOCH_SINCE = 9;

export function refuseCommit(
  state: ConsumerGroupState,
  { memberId, groupInstanceId, generation: epoch, isTransactional }: Committer,
  partitions: () => readonly CommittedPartition[],
  apiVersion: number,
): ErrorCode {
  // Admin tools and consumers with manual assignment may commit while the group has no members.
  if (epoch < 0 && state.members.size === 0) return ErrorCode.NONE;
  // Producers older than KIP-447 do not name the member for which they commit.
  if (isTransactional && epoch === -1 && memberId === '' && groupInstanceId === null)
    return ErrorCode.NONE;
  const member = state.members.get(memberId);
  if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
  const isClassic = member.subscription.classic !== null;
  if (!isTransactional && !isClassic && apiVersion < MEMBER_EPOCH_SINCE)
    return ErrorCode.UNSUPPORTED_VERSION;
  if (isEpochValid(member, epoch, partitions)) return ErrorCode.NONE;
  return isTransactional ? ErrorCode.ILLEGAL_GENERATION : outdatedEpoch(member);
}

/**
 * A member that has not yet received its new epoch may still commit for the partitions that it has had since the old one.
 * A commit for a partition that it had earlier, and that has been with another member meanwhile, is refused.
 */
function isEpochValid(
  { assignment: { epoch: current, assigned, revoking } }: ConsumerMember,
  epoch: number,
  partitions: () => readonly CommittedPartition[],
): boolean {
  if (epoch >= current) return epoch === current;
  return partitions().every(({ topicId, partition }) => {
    if (topicId === undefined) return false;
    const since = assigned.get(topicId)?.get(partition) ?? revoking.get(topicId)?.get(partition);
    return since !== undefined && epoch >= since;
  });
}

const outdatedEpoch = ({ subscription }: ConsumerMember): ErrorCode =>
  subscription.classic === null ? ErrorCode.STALE_MEMBER_EPOCH : ErrorCode.ILLEGAL_GENERATION;

/** A request without a member comes from an admin tool, or from a client that does not send its member id. */
export function refuseOffsetFetch(
  state: ConsumerGroupState,
  memberId: string | null,
  epoch: number,
): ErrorCode {
  if (memberId === null && epoch < 0) return ErrorCode.NONE;
  const member = state.members.get(memberId ?? '');
  if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
  return member.assignment.epoch === epoch ? ErrorCode.NONE : outdatedEpoch(member);
}

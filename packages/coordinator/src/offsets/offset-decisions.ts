/**
 * Decides how OffsetCommit requests, OffsetDelete requests and offset expiration change a group's committed offsets.
 * The functions have no side effects: they return the records that the caller must append to __consumer_offsets. For a
 * request, the result also has a `replyAfter` function, which builds the response once the append has succeeded or
 * failed.
 */
import { ErrorCode, ZERO_UUID } from '@odradek/protocol';
import type { GroupConfig } from '../groups/config.ts';
import type { GroupHost } from '../groups/host.ts';
import type {
  OffsetCommitReply,
  OffsetCommitRequest,
  OffsetDeleteReply,
  OffsetDeleteRequest,
  TxnOffsetCommitRequest,
} from '../groups/messages.ts';
import type { TopicOffsets } from './offsets-image.ts';
import type { CommittedOffset, OffsetCommitRecord } from '../groups/records/records.ts';

export interface OffsetDecision<Reply> {
  readonly records: readonly OffsetCommitRecord[];
  /**
   * Returns the response for this outcome of the append. Partitions that were already refused keep their error code.
   */
  replyAfter(appendError: ErrorCode): Reply;
}

type Topics = Pick<GroupHost, 'topicExists' | 'topicName'>;
type CommittedPartition = OffsetCommitRequest['topics'][number]['partitions'][number];

/** In OffsetCommit v2-4 this value means that the retention of the broker applies. */
const DEFAULT_RETENTION_MS = -1;
const NO_EXPIRY = -1;

/** A transactional commit has the same content as a normal one, but always contains topic names. */
export function asOffsetCommit({
  groupId,
  generationId,
  memberId,
  groupInstanceId,
  topics,
}: TxnOffsetCommitRequest): OffsetCommitRequest {
  return {
    groupId,
    generationIdOrMemberEpoch: generationId,
    memberId,
    groupInstanceId,
    retentionTimeMs: DEFAULT_RETENTION_MS,
    topics: topics.map((topic) => ({ ...topic, topicId: ZERO_UUID })),
  };
}

export function decideCommit(
  request: OffsetCommitRequest,
  topics: Topics,
  config: GroupConfig,
  nowMs: number,
): OffsetDecision<OffsetCommitReply> {
  const { groupId, retentionTimeMs } = request;
  const expireTimestampMs =
    retentionTimeMs === DEFAULT_RETENTION_MS
      ? NO_EXPIRY
      : Math.max(0, Math.min(nowMs + retentionTimeMs, Number.MAX_SAFE_INTEGER));
  const records: OffsetCommitRecord[] = [];
  const results = request.topics.map(({ name, topicId, partitions }) => {
    const topic = topicId === ZERO_UUID ? name : topics.topicName(topicId);
    return {
      name: topic ?? name,
      topicId,
      partitions: partitions.map((partition) => {
        const { partitionIndex } = partition;
        const errorCode =
          topic === undefined
            ? ErrorCode.UNKNOWN_TOPIC_ID
            : refusalOf(topic, partition, topics, config);
        if (topic !== undefined && errorCode === ErrorCode.NONE) {
          const value = committedOffset(partition, topicId, nowMs, expireTimestampMs);
          records.push({ type: 'offsetCommit', groupId, topic, partition: partitionIndex, value });
        }
        return { partitionIndex, errorCode };
      }),
    };
  });
  return {
    records,
    replyAfter: (appendError) => ({ topics: withAppendError(results, appendError) }),
  };
}

function refusalOf(
  topic: string,
  partition: CommittedPartition,
  topics: Topics,
  config: GroupConfig,
): ErrorCode {
  if (!topics.topicExists(topic, partition.partitionIndex))
    return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  if ((partition.committedMetadata?.length ?? 0) > config.offsetMetadataMaxBytes)
    return ErrorCode.OFFSET_METADATA_TOO_LARGE;
  // No log contains such offsets, and they cannot be stored exactly.
  if (!Number.isSafeInteger(partition.committedOffset)) return ErrorCode.OFFSET_OUT_OF_RANGE;
  return ErrorCode.NONE;
}

function committedOffset(
  partition: CommittedPartition,
  topicId: CommittedOffset['topicId'],
  commitTimestampMs: number,
  expireTimestampMs: number,
): CommittedOffset {
  const { committedOffset: offset, committedLeaderEpoch, committedMetadata } = partition;
  const kept = { offset, metadata: committedMetadata ?? '', commitTimestampMs, expireTimestampMs };
  // The record version with an expiration time has neither a leader epoch nor a topic id.
  return expireTimestampMs === NO_EXPIRY
    ? { ...kept, leaderEpoch: committedLeaderEpoch, topicId }
    : { ...kept, leaderEpoch: -1, topicId: ZERO_UUID };
}

interface PartitionResult {
  readonly partitionIndex: number;
  readonly errorCode: ErrorCode;
}

function withAppendError<Topic extends { readonly partitions: readonly PartitionResult[] }>(
  topics: readonly Topic[],
  appendError: ErrorCode,
): readonly Topic[] {
  if (appendError === ErrorCode.NONE) return topics;
  return topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map(({ partitionIndex, errorCode }) => ({
      partitionIndex,
      errorCode: errorCode === ErrorCode.NONE ? appendError : errorCode,
    })),
  }));
}

export function decideOffsetDelete(
  request: OffsetDeleteRequest,
  topics: Topics,
  isSubscribedTo: (topic: string) => boolean,
  hasOffset: (topic: string, partition: number) => boolean,
): OffsetDecision<OffsetDeleteReply> {
  const records: OffsetCommitRecord[] = [];
  const results = request.topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => {
      if (!topics.topicExists(name, partitionIndex))
        return { partitionIndex, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION };
      if (isSubscribedTo(name))
        return { partitionIndex, errorCode: ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC };
      if (hasOffset(name, partitionIndex))
        records.push(tombstone(request.groupId, name, partitionIndex));
      return { partitionIndex, errorCode: ErrorCode.NONE };
    }),
  }));
  return {
    records,
    replyAfter: (appendError) =>
      appendError === ErrorCode.NONE
        ? { errorCode: ErrorCode.NONE, topics: results }
        : { errorCode: appendError, topics: [] },
  };
}

export function tombstone(groupId: string, topic: string, partition: number): OffsetCommitRecord {
  return { type: 'offsetCommit', groupId, topic, partition, value: null };
}

/** Values that determine which offsets of a group expire (KIP-211). */
export interface ExpiryRule {
  readonly retentionMs: number;
  readonly nowMs: number;
  /** Time since which the group has no members. If it is undefined, the commit time of each offset counts. */
  readonly emptySinceMs: number | undefined;
  isSubscribedTo(topic: string): boolean;
}

/** Returns the tombstones for expired offsets, and whether no offsets of the group remain. */
export function decideExpiry(
  groupId: string,
  offsets: TopicOffsets,
  rule: ExpiryRule,
): { readonly records: readonly OffsetCommitRecord[]; readonly isAll: boolean } {
  const records: OffsetCommitRecord[] = [];
  let left = 0;
  for (const [topic, partitions] of offsets) {
    if (rule.isSubscribedTo(topic)) {
      left += partitions.size;
      continue;
    }
    for (const [partition, committed] of partitions) {
      if (hasExpired(committed, rule)) records.push(tombstone(groupId, topic, partition));
      else left++;
    }
  }
  return { records, isAll: left === 0 };
}

function hasExpired(
  { commitTimestampMs, expireTimestampMs }: CommittedOffset,
  { retentionMs, nowMs, emptySinceMs }: ExpiryRule,
): boolean {
  if (expireTimestampMs !== NO_EXPIRY) return nowMs >= expireTimestampMs;
  return nowMs - (emptySinceMs ?? commitTimestampMs) >= retentionMs;
}

/**
 * Answers OffsetFetch requests, which ask for the committed offsets of a group. From version 8 on, a request can name
 * several groups. If a group has no committed offset for a partition, the response contains -1 and no error.
 */
import { ErrorCode, ZERO_UUID } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import type { GroupHost } from '../groups/host.ts';
import type { OffsetFetchReply, OffsetFetchRequest, RequestContext } from '../groups/messages.ts';
import type { TopicOffsets } from './offsets-image.ts';
import type { CommittedOffset } from '../groups/records/records.ts';

export interface RequestedGroup {
  readonly groupId: string;
  /** Null if the sender is not a member of a consumer group. */
  readonly memberId: string | null;
  readonly memberEpoch: number;
  /** Null requests all topics. */
  readonly topics: readonly RequestedTopic[] | null;
}

interface RequestedTopic {
  readonly name: string;
  readonly topicId: Uuid;
  readonly partitionIndexes: readonly number[];
}

export type FetchedGroup = NonNullable<OffsetFetchReply['groups']>[number];
type FetchedTopic = FetchedGroup['topics'][number];
type FetchedPartition = FetchedTopic['partitions'][number];
type Topics = Pick<GroupHost, 'topicName' | 'topicId'>;
/** Returns true if a running transaction may still commit another offset (KIP-447). */
export type IsUnstable = (topic: string, partition: number) => boolean;

/** From this version on, a request can name several groups. */
const GROUPS_SINCE = 8;
/** From this version on, the response has an error code for the group. In earlier versions each partition has it. */
const GROUP_ERROR_SINCE = 2;
const TOPIC_IDS_SINCE = 10;

export function requestedGroups(
  request: OffsetFetchRequest,
  { apiVersion }: RequestContext,
): readonly RequestedGroup[] {
  if (apiVersion >= GROUPS_SINCE) return request.groups;
  const topics = request.topics?.map((topic) => ({ ...topic, topicId: ZERO_UUID })) ?? null;
  return [{ groupId: request.groupId, memberId: null, memberEpoch: -1, topics }];
}

export function fetchOffsets(
  asked: RequestedGroup,
  offsets: TopicOffsets | undefined,
  topics: Topics,
  { apiVersion }: RequestContext,
  isUnstable: IsUnstable = () => false,
): FetchedGroup {
  const fetched =
    asked.topics === null
      ? allTopics(offsets, topics, apiVersion, isUnstable)
      : asked.topics.map((topic) => oneTopic(topic, offsets, topics, isUnstable));
  return { groupId: asked.groupId, topics: fetched, errorCode: ErrorCode.NONE };
}

function oneTopic(
  { name, topicId, partitionIndexes }: RequestedTopic,
  offsets: TopicOffsets | undefined,
  topics: Topics,
  isUnstable: IsUnstable,
): FetchedTopic {
  const known = topicId === ZERO_UUID ? name : topics.topicName(topicId);
  if (known === undefined)
    return {
      name,
      topicId,
      partitions: partitionIndexes.map((index) =>
        emptyPartition(index, ErrorCode.UNKNOWN_TOPIC_ID),
      ),
    };
  const partitions = offsets?.get(known);
  return {
    name: known,
    topicId,
    partitions: partitionIndexes.map((index) => {
      if (isUnstable(known, index)) return emptyPartition(index, ErrorCode.UNSTABLE_OFFSET_COMMIT);
      const committed = partitions?.get(index);
      return committed === undefined || isOfAnotherTopic(committed, topicId)
        ? emptyPartition(index, ErrorCode.NONE)
        : committedPartition(index, committed);
    }),
  };
}

function allTopics(
  offsets: TopicOffsets | undefined,
  topics: Topics,
  apiVersion: number,
  isUnstable: IsUnstable,
): readonly FetchedTopic[] {
  const fetched: FetchedTopic[] = [];
  for (const [name, partitions] of offsets ?? []) {
    const topicId = topics.topicId(name) ?? ZERO_UUID;
    // From this version on, responses identify topics only by id.
    if (apiVersion >= TOPIC_IDS_SINCE && topicId === ZERO_UUID) continue;
    fetched.push({
      name,
      topicId,
      partitions: [...partitions].map(([index, committed]) =>
        isUnstable(name, index)
          ? emptyPartition(index, ErrorCode.UNSTABLE_OFFSET_COMMIT)
          : committedPartition(index, committed),
      ),
    });
  }
  return fetched;
}

/** The topic was deleted and created again with the same name after the offset was committed. */
function isOfAnotherTopic(committed: CommittedOffset, topicId: Uuid): boolean {
  return topicId !== ZERO_UUID && committed.topicId !== ZERO_UUID && committed.topicId !== topicId;
}

function committedPartition(
  partitionIndex: number,
  { offset, leaderEpoch, metadata }: CommittedOffset,
): FetchedPartition {
  return {
    partitionIndex,
    committedOffset: offset,
    committedLeaderEpoch: leaderEpoch,
    metadata,
    errorCode: ErrorCode.NONE,
  };
}

function emptyPartition(partitionIndex: number, errorCode: ErrorCode): FetchedPartition {
  return { partitionIndex, committedOffset: -1, committedLeaderEpoch: -1, metadata: '', errorCode };
}

export function refuseFetch(
  { groupId, topics }: RequestedGroup,
  errorCode: ErrorCode,
  { apiVersion }: RequestContext,
): FetchedGroup {
  if (apiVersion >= GROUP_ERROR_SINCE) return { groupId, topics: [], errorCode };
  const refused = (topics ?? []).map(({ name, topicId, partitionIndexes }) => ({
    name,
    topicId,
    partitions: partitionIndexes.map((index) => emptyPartition(index, errorCode)),
  }));
  return { groupId, topics: refused, errorCode };
}

export function offsetFetchReply(
  groups: readonly FetchedGroup[],
  { apiVersion }: RequestContext,
): OffsetFetchReply {
  if (apiVersion >= GROUPS_SINCE) return { topics: [], groups };
  const [only] = groups;
  if (only === undefined) return { topics: [] };
  const topics = only.topics.map(({ name, partitions }) => ({ name: name ?? '', partitions }));
  return { topics, errorCode: only.errorCode };
}

/**
 * Checks the acknowledgements in a ShareFetch or ShareAcknowledge request, and passes them on to the share partitions.
 * A share partition tracks which records of one topic partition a share group has processed.
 */
import type { AcknowledgementBatch } from '@odradek/coordinator/share-groups';
import { AcknowledgeType, ErrorCode, ZERO_UUID } from '@odradek/protocol';
import type { PartitionId, SharePartitions } from './share-partitions.ts';

/** The acknowledgements for one partition. */
export interface PartitionAcknowledgements {
  readonly id: PartitionId;
  readonly batches: readonly AcknowledgementBatch[];
}

export interface Acknowledged {
  readonly id: PartitionId;
  readonly errorCode: ErrorCode;
}

/** The part of ShareFetch and ShareAcknowledge requests that is read here. */
export interface AcknowledgingTopics {
  readonly topics: readonly {
    readonly topicId: PartitionId['topicId'];
    readonly partitions: readonly {
      readonly partitionIndex: number;
      readonly acknowledgementBatches: readonly AcknowledgementBatch[];
    }[];
  }[];
}

/** The partitions of a request that have acknowledgements. */
export const acknowledgementsIn = ({
  topics,
}: AcknowledgingTopics): readonly PartitionAcknowledgements[] =>
  topics.flatMap(({ topicId, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, acknowledgementBatches: batches }) =>
      batches.length === 0 ? [] : [{ id: { topicId, partition }, batches }],
    ),
  );

export interface Acknowledger {
  readonly groupId: string;
  readonly memberId: string;
  /** The highest type that exists in the version of the request. */
  readonly typeMax: number;
  /** The request says that it renews locks. Without this no acknowledgement may do so. */
  readonly isRenewAck: boolean;
  /** Whether the member may use the types START and RETURN. */
  readonly reportsStarts: boolean;
  /** Whether the client may read a topic. Undefined if it may read all. */
  readonly isReadable: ((topicName: string) => boolean) | undefined;
}

/** Resolves when the outcomes are stored. */
export const acknowledgeAll = (
  shares: SharePartitions,
  member: Acknowledger,
  acknowledgements: readonly PartitionAcknowledgements[],
): Promise<readonly Acknowledged[]> =>
  Promise.all(
    acknowledgements.map(async ({ id, batches }) => ({
      id,
      errorCode: await acknowledge(shares, member, id, batches),
    })),
  );

const acknowledge = (
  shares: SharePartitions,
  member: Acknowledger,
  id: PartitionId,
  batches: readonly AcknowledgementBatch[],
): ErrorCode | Promise<ErrorCode> => {
  const topicName = shares.topicName(id);
  if (topicName === undefined || id.topicId === ZERO_UUID) return ErrorCode.UNKNOWN_TOPIC_ID;
  if (!areValid(batches, member)) return ErrorCode.INVALID_REQUEST;
  if (member.isReadable?.(topicName) === false) return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  const served = shares.find(member.groupId, id);
  if (served !== undefined) return served.share.acknowledge(member.memberId, batches);
  const leader = shares.leaderOf(id);
  // Without a share partition no member has records of this partition, because their locks have ended.
  return typeof leader === 'number' ? leader : ErrorCode.INVALID_RECORD_STATE;
};

const areValid = (
  batches: readonly AcknowledgementBatch[],
  { typeMax, isRenewAck, reportsStarts }: Acknowledger,
): boolean => {
  const isKnown = (type: number): boolean =>
    (type >= AcknowledgeType.GAP && type <= typeMax) ||
    (reportsStarts && (type === AcknowledgeType.START || type === AcknowledgeType.RETURN));
  let previousLast = -1;
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    const size = lastOffset - firstOffset + 1;
    if (size <= 0 || firstOffset <= previousLast) return false;
    if (types.length !== 1 && types.length !== size) return false;
    if (!types.every(isKnown)) return false;
    if (!isRenewAck && types.includes(AcknowledgeType.RENEW)) return false;
    previousLast = lastOffset;
  }
  return true;
};

/**
 * Serves reads of a partition's log to clients and followers. For each read, it checks whether the reader may use the
 * local replica, and up to which offset. When a follower fetches, the leader also records how far that follower has
 * replicated, which may advance the high watermark.
 */
import type { PartitionLog } from '@odradek/log';
import { ErrorCode, leaderEpoch, type Offset } from '@odradek/protocol';
import { advanceHighWatermark } from './committing.ts';
import {
  emptyRead,
  readBatches,
  unavailableRead,
  type EpochEnd,
  type PartitionRead,
  type ReadRequest,
  type ReplicaReader,
} from './reading.ts';
import {
  accessError,
  assignmentOf,
  leadershipOf,
  readError,
  type ReplicaState,
} from './replica-state.ts';

const UNKNOWN_EPOCH_END: EpochEnd = { epoch: -1, endOffset: -1 };

export const readPartition = (
  replica: ReplicaState,
  request: ReadRequest,
): PartitionRead | Promise<PartitionRead> => {
  const { log, mirror } = replica;
  const { fetchOffset, lastFetchedEpoch, replica: follower } = request;
  const mayReadFollower = request.mayReadFollower === true && follower === undefined;
  const errorOf = follower === undefined ? readError : accessError;
  const error = errorOf(replica, request.currentLeaderEpoch, mayReadFollower);
  if (error !== ErrorCode.NONE || log === undefined) return unavailableRead(error);
  if (follower !== undefined) {
    const problem = followerError(replica, follower, request.currentLeaderEpoch);
    if (problem !== ErrorCode.NONE) return unavailableRead(problem);
  }
  if (mirror?.sourceEnd.isYetToCome(fetchOffset, log.logEndOffset) === true)
    return emptyRead(log, ErrorCode.NONE, request.isolation === 'readCommitted' ? [] : null);
  if (lastFetchedEpoch >= 0) {
    const own = endOffsetForEpoch(replica, lastFetchedEpoch);
    if (own.epoch < 0 || own.endOffset < 0 || fetchOffset < log.logStartOffset) {
      return emptyRead(log, ErrorCode.OFFSET_OUT_OF_RANGE);
    }
    if (own.epoch < lastFetchedEpoch || own.endOffset < fetchOffset) {
      return { ...emptyRead(log, ErrorCode.NONE), divergingEpoch: own };
    }
  }
  if (fetchOffset < log.logStartOffset || fetchOffset > log.logEndOffset) {
    return emptyRead(log, ErrorCode.OFFSET_OUT_OF_RANGE);
  }
  if (follower !== undefined && !follower.isRepeat) {
    const { nodeId, brokerEpoch, logStartOffset } = follower;
    leadershipOf(replica)!.noteFetch({ nodeId, brokerEpoch, logStartOffset, fetchOffset });
    advanceHighWatermark(replica);
  }
  const below = endForReader(log, request);
  if (follower === undefined && fetchOffset < below) {
    const { nodeId, topic, partition, cluster } = replica;
    cluster.observer?.clientReads?.({ nodeId, topic, partition, belowOffset: below });
  }
  return readBatches(log, request, below, (cause) =>
    failedRead(replica, log, mayReadFollower, cause),
  );
};

const followerError = (
  replica: ReplicaState,
  { nodeId, brokerEpoch }: ReplicaReader,
  currentLeaderEpoch: number,
): ErrorCode => {
  const leadership = leadershipOf(replica)!;
  if (leadership.follower(nodeId) === undefined) {
    // A newer registration may add this replica without a new leader epoch. UNKNOWN_LEADER_EPOCH makes the replica
    // retry, as in Kafka.
    return currentLeaderEpoch >= 0
      ? ErrorCode.UNKNOWN_LEADER_EPOCH
      : ErrorCode.NOT_LEADER_OR_FOLLOWER;
  }
  return leadership.isOfOldBrokerEpoch(nodeId, brokerEpoch)
    ? ErrorCode.STALE_BROKER_EPOCH
    : ErrorCode.NONE;
};

/** The reader receives only records before this offset. */
const endForReader = (log: PartitionLog, { replica, isolation }: ReadRequest): Offset => {
  if (replica !== undefined) return log.logEndOffset;
  return isolation === 'readCommitted' ? log.lastStableOffset : log.highWatermark;
};

const failedRead = (
  replica: ReplicaState,
  log: PartitionLog,
  mayReadFollower: boolean,
  cause: unknown,
): PartitionRead => {
  // If the log was closed or deleted during the read, it has not failed: the client looks for the partition again.
  const error = accessError(replica, -1, mayReadFollower);
  if (error !== ErrorCode.NONE) return unavailableRead(error);
  replica.onReadFailed(cause);
  const isDamage = cause instanceof Error && cause.name === 'LogCorruptError';
  return emptyRead(log, isDamage ? ErrorCode.CORRUPT_MESSAGE : ErrorCode.KAFKA_STORAGE_ERROR);
};

/**
 * The end of an epoch (KIP-101): the largest known epoch that is not above `epoch`, and the offset at which the next
 * epoch starts. The leader's own epoch starts at the log end as soon as it leads, even without a record. The log stores
 * only epochs that have records. So a broker that becomes the leader of many partitions does not have to write a file
 * for each of them.
 */
export const endOffsetForEpoch = (replica: ReplicaState, epoch: number): EpochEnd => {
  const { log, mirror, role } = replica;
  const servedAs = role.kind === 'offline' ? role.servedAs : undefined;
  const current = (servedAs ?? assignmentOf(replica))?.leaderEpoch ?? -1;
  if (log === undefined || epoch < 0) return UNKNOWN_EPOCH_END;
  const leads = role.kind === 'leader' || servedAs !== undefined || mirror !== undefined;
  if (epoch <= log.latestEpoch || epoch > current || !leads) {
    return log.endOffsetForEpoch(leaderEpoch(epoch));
  }
  const known = epoch === current || log.latestEpoch < 0 ? epoch : log.latestEpoch;
  return { epoch: known, endOffset: log.logEndOffset };
};

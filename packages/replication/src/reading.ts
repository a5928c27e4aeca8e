/**
 * Reads whole batches from the log of a partition, up to an offset that the caller passes. The caller
 * (serving-reads.ts) has already checked that the requesting client or follower may read from this replica.
 */
import type { AbortedTransaction, PartitionLog, ReadResult } from '@odradek/log';
import { ErrorCode, type NodeId, type Offset } from '@odradek/protocol';

export interface ReadRequest {
  readonly fetchOffset: Offset;
  /** The leader epoch that the reader has; -1 if the request has none (KIP-320). */
  readonly currentLeaderEpoch: number;
  /** The epoch of the last record that the reader has; -1 if the request has none. */
  readonly lastFetchedEpoch: number;
  readonly maxBytes: number;
  /** The first partition with records returns a whole batch, even if the batch is larger than `maxBytes` (KIP-74). */
  readonly atLeastOneBatch: boolean;
  readonly isolation: 'readUncommitted' | 'readCommitted';
  /**
   * Present if the reader is a replica: the caller has checked its identity, and it reads up to the log end offset.
   * Absent if the reader is a client.
   */
  readonly replica?: ReplicaReader;
  /** A follower may answer the client (KIP-392). */
  readonly mayReadFollower?: boolean;
}

export interface ReplicaReader {
  readonly nodeId: NodeId;
  /** -1 if the replica does not send it. */
  readonly brokerEpoch: number;
  readonly logStartOffset: Offset;
  /** The request waited and reads again: the follower's progress was recorded at its first read. */
  readonly isRepeat: boolean;
}

/** The end offset of a leader epoch. Both fields are -1 if the log does not know the epoch. */
export interface EpochEnd {
  readonly epoch: number;
  readonly endOffset: number;
}

export interface PartitionRead {
  readonly errorCode: ErrorCode;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
  readonly records: readonly Uint8Array[];
  readonly sizeBytes: number;
  /** The offset after the records. Undefined without records. */
  readonly nextOffset?: number;
  /** There are more records for this reader than this answer has. */
  readonly isCut: boolean;
  /** Null for read_uncommitted. */
  readonly abortedTransactions:
    | readonly Pick<AbortedTransaction, 'producerId' | 'firstOffset'>[]
    | null;
  /** Where the reader's log diverges from this one (KIP-595's DivergingEpoch). */
  readonly divergingEpoch?: EpochEnd;
}

/** The answer of a replica that the reader may not use, or whose log is not open. */
export const unavailableRead = (errorCode: ErrorCode): PartitionRead => ({
  errorCode,
  highWatermark: -1,
  lastStableOffset: -1,
  logStartOffset: -1,
  records: [],
  sizeBytes: 0,
  isCut: false,
  abortedTransactions: null,
});

/** An answer with the log's offsets and without records. */
export const emptyRead = (
  log: PartitionLog,
  errorCode: ErrorCode,
  abortedTransactions: readonly AbortedTransaction[] | null = null,
): PartitionRead => ({
  errorCode,
  highWatermark: log.highWatermark,
  lastStableOffset: log.lastStableOffset,
  logStartOffset: log.logStartOffset,
  records: [],
  sizeBytes: 0,
  isCut: false,
  abortedTransactions,
});

/**
 * Reads batches before `below`. Returns no promise if the batches are in memory. `failed` turns an error into the
 * answer.
 */
export const readBatches = (
  log: PartitionLog,
  request: ReadRequest,
  below: Offset,
  failed: (cause: unknown) => PartitionRead,
): PartitionRead | Promise<PartitionRead> => {
  const { fetchOffset, maxBytes, atLeastOneBatch } = request;
  const aborted = needsAbortedTransactions(request) ? [] : null;
  if (fetchOffset >= below) return emptyRead(log, ErrorCode.NONE, aborted);
  if (maxBytes <= 0 && !atLeastOneBatch)
    return { ...emptyRead(log, ErrorCode.NONE, aborted), isCut: true };
  try {
    const result = log.read(fetchOffset, { maxBytes, atLeastOneBatch, below });
    const read =
      result instanceof Promise
        ? result.then((found) => answerOf(log, request, found, below))
        : answerOf(log, request, result, below);
    return read instanceof Promise ? read.catch(failed) : read;
  } catch (cause) {
    return failed(cause);
  }
};

const answerOf = (
  log: PartitionLog,
  request: ReadRequest,
  result: ReadResult,
  below: Offset,
): PartitionRead | Promise<PartitionRead> => {
  if (result.status === 'outOfRange') return emptyRead(log, ErrorCode.OFFSET_OUT_OF_RANGE);
  const answer = (abortedTransactions: readonly AbortedTransaction[] | null): PartitionRead => ({
    errorCode: ErrorCode.NONE,
    highWatermark: log.highWatermark,
    lastStableOffset: log.lastStableOffset,
    logStartOffset: log.logStartOffset,
    records: result.records,
    sizeBytes: result.sizeBytes,
    nextOffset: result.nextOffset,
    isCut: result.nextOffset < below,
    abortedTransactions,
  });
  if (!needsAbortedTransactions(request)) return answer(null);
  const aborted = log.abortedTransactions(request.fetchOffset, result.nextOffset);
  return aborted instanceof Promise ? aborted.then(answer) : answer(aborted);
};

const needsAbortedTransactions = ({ isolation, replica }: ReadRequest): boolean =>
  isolation === 'readCommitted' && replica === undefined;

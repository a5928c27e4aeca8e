/**
 * The follower's side of replication: determines the offset to fetch next, appends the records fetched from the leader,
 * and finds the offset at which the follower's log diverges from the leader's.
 */
import type { PartitionLog } from '@odradek/log';
import {
  BATCH_HEADER_BYTES,
  BatchView,
  leaderEpoch,
  offset,
  type ErrorCode,
  type LeaderEpoch,
  type Offset,
} from '@odradek/protocol';
import { reportHighWatermark } from './committing.ts';
import { moveHighWatermark } from './invariants.ts';
import { hasTooManyPendingBytes } from './mirroring.ts';
import type { EpochEnd } from './reading.ts';
import type { ReplicaState, UnstoredStart } from './replica-state.ts';

/** What a leader sent for one partition. */
export interface FetchedRecords {
  readonly records: readonly Uint8Array[];
  readonly highWatermark: number;
  readonly logStartOffset: number;
}

export type FetchedOutcome =
  /** The log has `sizeBytes` more bytes. They are not flushed yet. */
  | { readonly status: 'appended'; readonly sizeBytes: number }
  /** The leader epoch or the log end offset has changed since the fetch. */
  | { readonly status: 'stale' }
  /**
   * This log is empty, and the leader's first batch begins before its end, or the leader has deleted all records of
   * this log. This log must start again.
   */
  | { readonly status: 'beginsBefore'; readonly truncation: Truncation }
  | { readonly status: 'refused'; readonly errorCode: ErrorCode; readonly message: string };

export interface FollowerPosition {
  readonly fetchOffset: Offset;
  /** The epoch of the last record; -1 for a log without records. */
  readonly lastFetchedEpoch: LeaderEpoch;
  readonly logStartOffset: Offset;
  readonly highWatermark: Offset;
}

/** How a follower must truncate its log before it fetches again. */
export type Truncation =
  | { readonly kind: 'cut'; readonly endOffset: Offset }
  /** Remove all records and start at another offset: the leader's log starts after this log's end. */
  | { readonly kind: 'reset'; readonly startOffset: Offset };

/** Undefined if the replica does not follow in this epoch, or has to flush first. */
export const followerPosition = (
  replica: ReplicaState,
  epoch: LeaderEpoch,
): FollowerPosition | undefined => {
  const { log } = replica;
  if (log === undefined || !isFollowingIn(replica, epoch) || mustFlushFirst(replica, log))
    return undefined;
  return {
    fetchOffset: log.logEndOffset,
    lastFetchedEpoch: log.latestEpoch,
    logStartOffset: confirmedStart(replica, log),
    highWatermark: log.highWatermark,
  };
};

/**
 * Appends what the leader of this epoch sent for `fetchOffset`, and takes over its high watermark and log start offset.
 */
export const appendFetched = (
  replica: ReplicaState,
  epoch: LeaderEpoch,
  fetchOffset: Offset,
  fetched: FetchedRecords,
): FetchedOutcome => {
  const { log, mirror } = replica;
  if (log === undefined || !isFollowingIn(replica, epoch) || log.logEndOffset !== fetchOffset)
    return { status: 'stale' };
  mirror?.sourceEnd.update(fetched.highWatermark);
  const truncation = restartFor(replica, log, epoch, fetched);
  if (truncation !== undefined) return { status: 'beginsBefore', truncation };
  if (mirror !== undefined) mirror.sourceStart = fetched.logStartOffset;
  const outcome = appendRecords(log, fetched.records);
  if (outcome.status !== 'appended') return outcome;
  // The high watermark of a mirror advances with the flush.
  if (mirror === undefined && fetched.highWatermark > log.highWatermark) {
    const before = log.highWatermark;
    moveHighWatermark(replica, log, offset(Math.min(fetched.highWatermark, log.logEndOffset)));
    if (log.highWatermark > before) {
      reportHighWatermark(replica, log);
      replica.watchers.notify();
    }
  }
  if (fetched.logStartOffset > log.logStartOffset) {
    // The log start offset must not exceed the high watermark. It advances further with the leader's next responses.
    const before = log.logStartOffset;
    log.deleteRecordsBefore(offset(Math.min(fetched.logStartOffset, log.highWatermark)));
    if (mirror === undefined && log.logStartOffset > before) storeLogStart(replica, before);
  }
  return outcome;
};

/** The next fetch waits only for the first attempt. A follower with a full disk must go on hearing of deletions. */
const storeLogStart = (replica: ReplicaState, before: Offset): void => {
  const store = replica.storeLogStart;
  if (store === undefined) return;
  const unstored: UnstoredStart = {
    storedOffset: replica.unstoredStart?.storedOffset ?? before,
    firstAttempt: undefined,
  };
  replica.unstoredStart = unstored;
  unstored.firstAttempt = new Promise<void>((endAttempt) => {
    void store(endAttempt).then(() => {
      if (replica.unstoredStart === unstored) replica.unstoredStart = undefined;
      if (unstored.firstAttempt === undefined) replica.watchers.notify();
      else endAttempt();
    });
  }).then(() => {
    unstored.firstAttempt = undefined;
  });
};

/** The log start offset that outlasts a crash. */
const confirmedStart = ({ unstoredStart }: ReplicaState, log: PartitionLog): Offset =>
  offset(Math.min(log.logStartOffset, unstoredStart?.storedOffset ?? log.logStartOffset));

/** How the log must start again before it can take what the leader has sent. Undefined if it need not. */
const restartFor = (
  replica: ReplicaState,
  { logStartOffset, logEndOffset, highWatermark, latestEpoch }: PartitionLog,
  epoch: LeaderEpoch,
  fetched: FetchedRecords,
): Truncation | undefined => {
  // A leader knows no epochs before its start, so a diverged log may have been cut only there, and not where it differs.
  const isAllDeleted = logStartOffset < logEndOffset && fetched.logStartOffset >= logEndOffset;
  const isUnconfirmed = highWatermark < logEndOffset && latestEpoch < epoch;
  if (isAllDeleted && isUnconfirmed && replica.mirror === undefined)
    return { kind: 'reset', startOffset: logEndOffset };
  const first = fetched.records.find((it) => it.length > 0);
  if (first === undefined) return undefined;
  const baseOffset = baseOffsetOf(first);
  if (baseOffset >= logEndOffset) return undefined;
  if (logStartOffset < logEndOffset)
    return isAllDeleted ? { kind: 'reset', startOffset: logEndOffset } : undefined;
  // The memory of a response is used again.
  const records = [new Uint8Array(first.subarray(0, new BatchView(first, 0).sizeBytes))];
  replica.firstBatch = { ...fetched, records, epoch, baseOffset };
  return { kind: 'reset', startOffset: baseOffset };
};

/**
 * Call this after each truncation. Appends the batch for which the log has started again, if there is one, and hides its
 * deleted records. If the log refuses the batch, the next fetch leads here again, and the replica counts as stalled.
 */
export const appendFirstBatch = async (replica: ReplicaState, log: PartitionLog): Promise<void> => {
  const { firstBatch, mirror } = replica;
  replica.firstBatch = undefined;
  if (firstBatch?.baseOffset !== log.logEndOffset || !isFollowingIn(replica, firstBatch.epoch))
    return;
  if (mirror !== undefined) mirror.sourceStart = firstBatch.logStartOffset;
  if (appendRecords(log, firstBatch.records).status !== 'appended') return;
  // The log start offset may move only over flushed records.
  await log.flush();
  appendFetched(replica, firstBatch.epoch, log.logEndOffset, { ...firstBatch, records: [] });
};

const appendRecords = (log: PartitionLog, fetched: readonly Uint8Array[]): FetchedOutcome => {
  let sizeBytes = 0;
  for (const records of fetched) {
    if (records.length === 0) continue;
    const outcome = log.appendAsFollower(records);
    if (outcome.status === 'refused') {
      return { status: 'refused', errorCode: outcome.errorCode, message: outcome.message };
    }
    sizeBytes += records.length;
  }
  return { status: 'appended', sizeBytes };
};

const baseOffsetOf = (records: Uint8Array): Offset =>
  // Too short for a batch: the log refuses it with a reason.
  records.length < BATCH_HEADER_BYTES ? offset(Infinity) : new BatchView(records, 0).baseOffset;

/**
 * Resolves when the next fetch may be sent. If the replica must flush first, this is when all its present records are
 * flushed.
 */
export const whenFetchable = (replica: ReplicaState): Promise<void> => {
  const { log, flushed } = replica;
  const storing = replica.unstoredStart?.firstAttempt;
  if (storing !== undefined) return storing.then(() => whenFetchable(replica));
  if (log === undefined || !mustFlushFirst(replica, log)) return Promise.resolve();
  return new Promise((resolve) => flushed.wait(log.logEndOffset, () => resolve()));
};

/**
 * The offset at which this log diverges from the leader's, computed from the epoch end that the leader sent (KIP-101,
 * KIP-279, KIP-595).
 */
export const divergenceFrom = (log: PartitionLog, leaders: EpochEnd): Truncation => {
  const own = log.endOffsetForEpoch(leaderEpoch(leaders.epoch));
  const agreed =
    own.epoch === leaders.epoch ? Math.min(own.endOffset, leaders.endOffset) : own.endOffset;
  return { kind: 'cut', endOffset: offset(Math.max(0, Math.min(agreed, log.logEndOffset))) };
};

const isFollowingIn = ({ role }: ReplicaState, epoch: LeaderEpoch): boolean =>
  role.kind === 'follower' && role.assignment.leaderEpoch === epoch;

/**
 * A fetch confirms to the leader that the follower has flushed all records before its offset, and that those before its
 * log start offset are deleted for good. The source of a mirror does not rely on that.
 */
const mustFlushFirst = ({ mirror, unstoredStart }: ReplicaState, log: PartitionLog): boolean =>
  mirror === undefined
    ? log.flushedOffset < log.logEndOffset || unstoredStart?.firstAttempt !== undefined
    : hasTooManyPendingBytes(log);

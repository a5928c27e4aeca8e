/**
 * Determines whether a follower's metadata log matches the leader's (KIP-595). Each Fetch request tells the leader the
 * offset and epoch of the follower's last record. If the leader has a record with the same offset and epoch, the two
 * logs are identical up to that point.
 */
import { offset, type LeaderEpoch, type Offset } from '@odradek/protocol';
import type { SnapshotId } from '../tree/snapshot.ts';
import type { LogEnd } from './election.ts';
import type { QuorumLog } from './quorum-log.ts';

export type Alignment =
  | { readonly status: 'aligned' }
  /**
   * The follower has to truncate its log to the end of this epoch in its own log or in the leader's, whichever is
   * lower.
   */
  | { readonly status: 'diverging'; readonly epoch: LeaderEpoch; readonly endOffset: Offset }
  /**
   * The leader's log no longer contains the records that the follower lacks, or the epochs that are needed for the
   * comparison. The follower needs a snapshot.
   */
  | { readonly status: 'tooOld' };

export function alignmentOf(
  log: QuorumLog,
  follower: LogEnd,
  snapshots: readonly SnapshotId[],
): Alignment {
  const { endOffset, lastEpoch } = follower;
  if (endOffset === 0 && log.logStartOffset === 0) return { status: 'aligned' };
  if (endOffset < log.logStartOffset) return { status: 'tooOld' };
  const own = endOffset <= log.logEndOffset ? log.epochAt(offset(endOffset - 1)) : undefined;
  if (own === lastEpoch && endOffset > log.logStartOffset) return { status: 'aligned' };
  if (endOffset === log.logStartOffset) {
    // Only the snapshot that ends at this offset has the epoch of the previous record.
    const isSnapshot = snapshots.some(
      (it) => it.nextOffset === endOffset && Math.max(it.epoch, 0) === lastEpoch,
    );
    return isSnapshot ? { status: 'aligned' } : { status: 'tooOld' };
  }
  // A leader drops the epochs of records that a snapshot has replaced, even if a crash has brought the records back.
  // Without these epochs it cannot determine where the logs diverge.
  if (own === undefined && endOffset <= log.logEndOffset) return { status: 'tooOld' };
  const end = log.endOffsetForEpoch(lastEpoch);
  // If all epochs of this log are newer than the follower's last epoch, the snapshot has the epoch before them. KRaft
  // does the same.
  const base = snapshots.find((it) => it.nextOffset === end.endOffset && it.epoch <= lastEpoch);
  if (base !== undefined && base.nextOffset < endOffset)
    return { status: 'diverging', epoch: base.epoch, endOffset: base.nextOffset };
  const isKnown = end.epoch >= 0 && log.epochAt(offset(end.endOffset - 1)) === end.epoch;
  if (!isKnown || end.endOffset <= log.logStartOffset) return { status: 'tooOld' };
  return { status: 'diverging', epoch: end.epoch, endOffset: end.endOffset };
}

/**
 * Returns where a follower truncates its log: the end of the epoch in its own log or in the leader's, whichever is
 * lower.
 */
export function truncationOffset(
  log: QuorumLog,
  { epoch, endOffset }: { readonly epoch: LeaderEpoch; readonly endOffset: Offset },
): Offset {
  const own = log.endOffsetForEpoch(epoch);
  const ownEnd = own.epoch < 0 ? log.logEndOffset : own.endOffset;
  return ownEnd < endOffset ? ownEnd : endOffset;
}

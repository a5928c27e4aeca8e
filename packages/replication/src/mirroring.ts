/**
 * Contains the replication rules for mirrors. A mirror is a read-only copy of a topic from another cluster, called the
 * source. A broker that stores a mirrored partition has two roles: it fetches from the source like a follower, and it
 * serves clients like a leader.
 */
import type { PartitionLog } from '@odradek/log';
import { offset } from '@odradek/protocol';
import { moveHighWatermark } from './invariants.ts';
import type { MirrorState, ReplicaState } from './replica-state.ts';

/** How the broker removes old records of a mirror. Whoever copies the records decides it. */
export interface MirrorCleaning {
  /** The time by which retention judges. Undefined while it is not known. */
  nowMs(): number | undefined;
  /**
   * Whether compaction keeps expired tombstones. A reader may return with its stored state after any time, and cannot
   * notice that a tombstone is gone.
   */
  readonly keepsTombstones: boolean;
  /** Called when most of the log consists of such tombstones. */
  onBloated?(): void;
}

/** Fetched bytes of one partition that are not flushed yet. */
const PENDING_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Called when the log of a mirror diverges from the source's log. Clients cannot read the mirror for a moment. First a
 * new leader epoch begins and the log is truncated, and then clients can read again. The new epoch makes clients check
 * whether the records that they have read still exist (KIP-320).
 */
export const holdReads = ({ mirror, watchers }: ReplicaState): void => {
  if (mirror !== undefined) mirror.areReadsHeld = true;
  watchers.notify();
};

export const truncated = (mirror: MirrorState): void => {
  mirror.areReadsHeld = false;
  mirror.sourceStart = 0;
  mirror.sourceEnd.forget();
};

/**
 * A mirror fetches more records while earlier ones are not flushed yet, because the source does not count it as a
 * replica. Only the number of unflushed bytes is limited.
 */
export const hasTooManyPendingBytes = (log: PartitionLog): boolean =>
  log.pendingBytes > PENDING_BYTES_MAX;

/**
 * Advances the high watermark of a mirror to its own flushed offset. The source sends only committed records, so the
 * mirror waits for no other replica. But it waits for its own disk. Otherwise a group could commit the offset of a
 * record that is lost in a crash.
 */
export const commitFlushed = (replica: ReplicaState): void => {
  const { log, mirror, watchers } = replica;
  if (log === undefined || log.flushedOffset <= log.highWatermark) return;
  if (!moveHighWatermark(replica, log, log.flushedOffset)) return;
  const start = Math.min(mirror?.sourceStart ?? 0, log.highWatermark);
  if (start > log.logStartOffset) log.deleteRecordsBefore(offset(start));
  watchers.notify();
};

export const readOnlyMessage = (topic: string): string =>
  `topic "${topic}" is a mirror and read-only: produce to the source cluster (in a page: \`publish\`), or promote its link`;

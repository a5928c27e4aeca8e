/**
 * Rolls the log to a new segment and seals the old one. Sealing means syncing the segment to disk, then writing its
 * indexes and a snapshot of the producer state. It runs in the background, so the new segment accepts batches
 * immediately.
 */
import { offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { encodeLeaderEpochs } from './checkpoints.ts';
import { saveIndexes } from './indexes.ts';
import { PENDING_SEALS_MAX } from './limits.ts';
import { activeSegment, newSegment } from './log-state.ts';
import type { LogContents, LogState } from './log-state.ts';
import { LEADER_EPOCHS, segmentFile } from './names.ts';
import { encodeSnapshot } from './producer-snapshot.ts';
import { encodeRecentBatches, writeRecentBatches } from './recent-batches.ts';
import type { Segment } from './segment.ts';

/** Starts a new active segment at `baseOffset`, which is the log end offset or higher. */
export function roll(log: LogState, baseOffset: Offset): Segment {
  const old = activeSegment(log);
  old.completeTimeIndex();
  const segment = newSegment(log, { baseOffset });
  segment.beginIndexes();
  log.segments.push(segment);
  log.producers.endOffset = baseOffset;
  const snapshot = snapshotOf(log);
  log.pendingSeals++;
  void log.writer
    .job(async () => {
      const sealed = log.background.run(() => seal(log, old, snapshot));
      sealed.catch(() => {});
      if (log.pendingSeals > PENDING_SEALS_MAX) await sealed;
    })
    .catch(() => {});
  return segment;
}

async function seal(log: LogState, segment: Segment, snapshot: Snapshot): Promise<void> {
  await log.writer.sync();
  await saveIndexes(log, segment);
  await saveSnapshot(log, snapshot);
  log.pendingSeals--;
  segment.isSealed = true;
  log.ports.resources.indexes.used(segment);
  log.onSealed();
}

export interface Snapshot {
  readonly offset: Offset;
  readonly bytes: Uint8Array;
  /** The file `recent-batches`. Undefined if the snapshot already contains all batches. */
  readonly recentBatches: Uint8Array | undefined;
}

export function snapshotOf({
  producers,
  ports,
}: Pick<LogContents, 'producers' | 'ports'>): Snapshot {
  return {
    offset: producers.endOffset,
    bytes: encodeSnapshot(producers.entries(), producers.size, ports.crc32c),
    recentBatches: encodeRecentBatches(producers.endOffset, producers.entries(), ports.crc32c),
  };
}

export async function saveSnapshot(log: LogContents, snapshot: Snapshot): Promise<void> {
  if (snapshot.recentBatches !== undefined)
    await writeRecentBatches(log.ports.volume, log.folder, snapshot.recentBatches);
  await log.ports.volume.replace(
    segmentFile(log.folder, snapshot.offset, '.snapshot'),
    snapshot.bytes,
  );
  log.snapshots.add(snapshot.offset);
}

/** Updates leader-epoch-checkpoint in the background. */
export function saveLeaderEpochsInBackground(log: LogState): void {
  log.background.start(() => saveLeaderEpochs(log));
}

export async function saveLeaderEpochs(log: LogState): Promise<void> {
  const { revision, entries } = log.epochs;
  if (revision === log.savedEpochsRevision) return;
  await log.ports.volume.replace(
    `${log.folder}/${LEADER_EPOCHS}`,
    encodeLeaderEpochs(entries),
    true,
  );
  log.savedEpochsRevision = revision;
}

/**
 * After a crash, only the log from this offset on needs to be checked. Below it, the bytes and the files derived from
 * them are synced: the recovery point moves past a segment only after that segment is sealed.
 */
export function recoveryPointOf(log: LogState): Offset {
  if (log.savedEpochsRevision === log.epochs.revision) {
    const active = activeSegment(log);
    const unsealed = log.segments.find((segment) => !segment.isSealed && segment !== active);
    log.recoveryPoint = offset(Math.min(log.writer.syncedOffset, unsealed?.baseOffset ?? Infinity));
  }
  return log.recoveryPoint;
}

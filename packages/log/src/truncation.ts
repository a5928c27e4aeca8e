/**
 * Truncates the end of the log, for a follower whose log differs from the leader's log. Appends are refused during a
 * truncation. The functions of this file resolve only when the truncation is durable, so the truncated records cannot
 * return after a crash.
 */
import { offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { encodeLeaderEpochs } from './checkpoints.ts';
import { rewindErasure } from './erasure-checkpoint.ts';
import { LogCorruptError, asError } from './errors.ts';
import { indexesOf, scanFrom } from './indexes.ts';
import { isCompacted } from './log-config.ts';
import { newSegment, retireRemoved, segmentIndexOf } from './log-state.ts';
import type { LogState } from './log-state.ts';
import { LEADER_EPOCHS, derivedSuffixes, segmentFile } from './names.ts';
import { loadNewestSnapshot, replayProducers } from './producer-replay.ts';
import { removeSegment } from './delayed-deletion.ts';
import { roll, saveLeaderEpochs } from './sealing.ts';
import { STOP, scan } from './scan.ts';
import type { WalkEnd } from './scan.ts';
import type { Segment, SegmentIndexes } from './segment.ts';
import { abortedOf } from './transactions.ts';

/**
 * Returns false if the log already ended at or before `end`. Whole segments above the new end are deleted first. When
 * their deletion is durable, the segment that contains the new end is cut. So a crash cannot leave a gap in the log.
 *
 * If compaction or erasure left a gap around `end`, the log is truncated to the start of the gap. The first records
 * of an epoch may have been in the gap, so the follower fetches this range again.
 */
export function truncateTo(log: LogState, end: Offset): Promise<boolean> {
  return exclusively(log, async () => {
    if (end >= log.logEndOffset) return false;
    const { highWatermark } = log;
    if (end < log.segments[0]!.baseOffset) {
      await restartEmptyAt(log, end);
      return true;
    }
    const n = segmentIndexOf(log.segments, end);
    const segment = log.segments[n]!;
    const { position, nextOffset, nextBatchOffset } = await findCut(log, segment, end);
    const isInGap = nextOffset < end && nextBatchOffset > end;
    if (isInGap && !isCompacted(log.config) && log.config.erases !== true)
      throw new LogCorruptError(
        segment.file.name,
        position,
        `the leader's log ends at offset ${end}, but here offset ${nextBatchOffset} follows ${nextOffset - 1}: the records in between were never here, or an offset is wrong`,
        { end: { epoch: log.epochs.latestEpoch ?? -1, offset: nextOffset } },
      );
    const target = isInGap ? nextOffset : end;
    await rewindErasure(log, target);
    // Loads the aborted transactions. The active segment needs them in memory, and the .txnindex file is removed below.
    await abortedOf(log, segment);
    // Loaded last and kept in a variable, because the indexes of a sealed segment may be dropped from memory at any
    // time.
    const indexes = await indexesOf(log, segment);
    const later = log.segments.splice(n + 1);
    log.generation++;
    log.tail.clear();
    setBounds(log, target);
    cutInMemory(log, segment, indexes, target, position);
    segment.ownersEnd = undefined;
    await removeNewestFirst(log, later, () => segment.file.sync());
    await Promise.all(
      derivedSuffixes(log.ports.volume).map((suffix) =>
        log.ports.volume.remove(segmentFile(log.folder, segment.baseOffset, suffix)),
      ),
    );
    const hasSnapshots = await removeSnapshotsAbove(log, target);
    // The removals must be durable before the cut. A crash could otherwise leave a gap, or a snapshot of truncated
    // records.
    if (later.length > 0 || hasSnapshots) await segment.file.sync();
    await segment.file.truncate(position);
    await segment.file.sync();
    await restoreMaximum(segment);
    const from = await loadNewestSnapshot(log, log.producers, target);
    await replayProducers(log, log.producers, from, target);
    // The replay does not know the high watermark, which may not move for a long time. Markers below it are final.
    log.producers.highWatermarkMoved(log.highWatermark);
    // If there is a gap before the end, or a whole batch was removed, no batch shows where the log ends. The name of a
    // new segment does.
    if (nextOffset < target) {
      const fresh = roll(log, target);
      await log.writer.job(() => fresh.file.sync());
    }
    log.epochs.truncateFromEnd(target);
    await saveLeaderEpochs(log);
    log.ports.observer?.truncated(target, highWatermark);
    return true;
  });
}

/** Removes all records. The log is empty afterwards, and its next offset is `start`. */
export function truncateFullyAndStartAt(log: LogState, start: Offset): Promise<void> {
  return exclusively(log, () => restartEmptyAt(log, start));
}

/** Runs `work` while no appends run. Earlier appends are written first. */
async function exclusively<T>(log: LogState, work: () => Promise<T>): Promise<T> {
  log.waitingOperations++;
  try {
    return await log.maintenance.run(async () => {
      if (log.phase !== 'open')
        throw log.writer.failure ?? new Error(`the log ${log.folder} is ${log.phase}`);
      log.phase = 'truncating';
      const files = log.segments.map((segment) => segment.file);
      try {
        await log.writer.flush();
        await log.background.idle();
        await log.deletions.finish(log);
        return await work();
      } catch (error) {
        log.writer.fail(asError(error));
        await retireRemoved(log, files);
        throw error;
      } finally {
        if (log.phase === 'truncating') log.phase = 'open';
      }
    });
  } finally {
    log.waitingOperations--;
  }
}

/**
 * Returns the end of the last batch below `target` and the base offset of the next one. As in Kafka, a batch that
 * contains `target` is removed completely.
 */
async function findCut(
  log: LogState,
  segment: Segment,
  target: Offset,
): Promise<WalkEnd & { readonly nextBatchOffset: number }> {
  const last = offset(Math.max(segment.baseOffset, target - 1));
  let nextBatchOffset = -1;
  const end = await scanFrom(log, segment, last, (batch) => {
    if (batch.lastOffset < target) return undefined;
    nextBatchOffset = batch.baseOffset;
    return STOP;
  });
  return { ...end, nextBatchOffset };
}

/**
 * The recovery point may become lower. So the owner of the log must write the checkpoint of the recovery point again.
 */
function setBounds(log: LogState, end: Offset): void {
  log.logEndOffset = end;
  log.highWatermark = offset(Math.min(log.highWatermark, end));
  log.logStartOffset = offset(Math.min(log.logStartOffset, end));
  log.writer.restartAt(end);
  log.cleanEndOffset = offset(-1);
  log.recoveryPoint = offset(Math.min(log.recoveryPoint, end));
  log.firstDirtyOffset = offset(Math.min(log.firstDirtyOffset, end));
}

/** Cuts the segment in memory and makes it the active one. */
function cutInMemory(
  log: LogState,
  segment: Segment,
  indexes: SegmentIndexes,
  target: Offset,
  position: number,
): void {
  log.ports.resources.indexes.dropped(segment);
  segment.isSealed = false;
  segment.sizeBytes = position;
  segment.aborted = segment.aborted!.filter((transaction) => transaction.lastOffset < target);
  indexes.offsets.truncateTo(target);
  indexes.times.truncateTo(target);
  segment.resumeIndexes(indexes);
  if (position === 0) segment.firstTimestampMs = undefined;
}

/**
 * Restores the largest timestamp of the remaining batches. It is in the last time entry or in one of the batches after
 * it.
 */
async function restoreMaximum(segment: Segment): Promise<void> {
  const { offsets, times } = segment.indexes!;
  let max = times.last ?? { timestampMs: -1, offset: segment.baseOffset };
  const range = {
    from: offsets.positionBefore(max.offset),
    to: segment.sizeBytes,
    minOffset: segment.baseOffset,
  };
  await scan(
    (position, length) => segment.file.read(position, length),
    range,
    (batch) => {
      if (batch.maxTimestampMs > max.timestampMs)
        max = { timestampMs: batch.maxTimestampMs, offset: batch.lastOffset };
      return undefined;
    },
  );
  segment.maxTimestamp = max;
}

async function restartEmptyAt(log: LogState, start: Offset): Promise<void> {
  await rewindErasure(log, start);
  const old = log.segments.splice(0);
  log.generation++;
  log.tail.clear();
  const segment = newSegment(log, { baseOffset: start });
  segment.beginIndexes();
  log.segments.push(segment);
  setBounds(log, start);
  log.logStartOffset = start;
  log.highWatermark = start;
  log.producers.clear(start);
  log.epochs.clear();
  for (const one of old) log.ports.resources.indexes.dropped(one);
  await removeSnapshotsAbove(log, offset(-1));
  await saveLeaderEpochs(log);
  const checkpoint = encodeLeaderEpochs([]);
  await removeNewestFirst(log, old, () =>
    log.ports.volume.replace(`${log.folder}/${LEADER_EPOCHS}`, checkpoint),
  );
  // The file is created only now, because an earlier crash would leave it together with the old segments.
  await segment.file.sync();
  log.ports.observer?.reset(start);
}

/**
 * Removes one segment at a time and makes each removal durable with `settle`. Otherwise a crash could undo only some of
 * the removals, which would leave a gap.
 */
async function removeNewestFirst(
  log: LogState,
  segments: readonly Segment[],
  settle: () => Promise<void>,
): Promise<void> {
  for (const segment of [...segments].reverse()) {
    await removeSegment(log, segment);
    log.snapshots.delete(segment.baseOffset);
    await settle();
  }
}

/** Removes the producer snapshots above `at`. Returns true if there were any. */
async function removeSnapshotsAbove(log: LogState, at: Offset): Promise<boolean> {
  const above = [...log.snapshots].filter((snapshot) => snapshot > at);
  for (const snapshot of above) {
    await log.ports.volume.remove(segmentFile(log.folder, snapshot, '.snapshot'));
    log.snapshots.delete(snapshot);
  }
  return above.length > 0;
}

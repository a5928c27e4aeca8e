/**
 * Enforces retention by deleting whole segments from the start of the log, oldest first. A segment is deleted in any of
 * these cases:
 *
 * - It is below the log start offset, which a DeleteRecords request can raise.
 * - It is older than retention.ms.
 * - The log would still have a size of at least retention.bytes without it.
 *
 * The last two cases apply only if cleanup.policy includes `delete`. A segment with records above the high watermark is
 * always kept.
 */
import { offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { isDeleted } from './log-config.ts';
import { activeSegment, sizeBytesOf } from './log-state.ts';
import type { LogState } from './log-state.ts';
import { roll, saveLeaderEpochsInBackground } from './sealing.ts';
import { maxTimestampOf } from './max-timestamp.ts';
import { largestTimestampMsOf } from './segment.ts';
import type { Segment } from './segment.ts';

export interface RetentionOutcome {
  readonly segmentsDeleted: number;
  readonly bytesDeleted: number;
}

const NOTHING: RetentionOutcome = { segmentsDeleted: 0, bytesDeleted: 0 };

/** Returns true if the segment can be deleted. `next` is the segment after it. */
type Condition = (segment: Segment, next: Segment | undefined) => boolean | Promise<boolean>;

export function enforceRetention(log: LogState, nowMs?: number): Promise<RetentionOutcome> {
  return log.maintenance.run(async () => {
    if (log.phase !== 'open') return NOTHING;
    let deleted = await deleteWhile(log, isBelowStart(log));
    if (isDeleted(log.config)) {
      deleted = sum(deleted, await deleteWhile(log, exceedsSize(log)));
      deleted = sum(deleted, await deleteWhile(log, isTooOld(log, nowMs)));
    }
    return deleted;
  });
}

/**
 * Records below `start` are invisible to readers at once. Their disk space is freed when whole segments are below
 * `start`.
 */
function moveLogStart(log: LogState, start: Offset): void {
  if (start <= log.logStartOffset) return;
  log.logStartOffset = start;
  if (log.highWatermark < start) log.highWatermark = start;
  log.epochs.truncateFromStart(start);
  saveLeaderEpochsInBackground(log);
  log.onLogStartMoved();
}

function isBelowStart(log: LogState): Condition {
  return (_, next) => next !== undefined && next.baseOffset <= log.logStartOffset;
}

function exceedsSize(log: LogState): Condition {
  const { retentionBytes } = log.config;
  let excess = retentionBytes < 0 ? -1 : sizeBytesOf(log.segments) - retentionBytes;
  return (segment) => {
    excess -= segment.sizeBytes;
    return excess >= 0;
  };
}

function isTooOld(log: LogState, nowMs = log.ports.clock.wallTimeMs()): Condition {
  const { retentionMs } = log.config;
  if (retentionMs < 0) return () => false;
  return async (segment) => {
    await maxTimestampOf(log, segment);
    return nowMs - largestTimestampMsOf(segment) > retentionMs;
  };
}

async function deleteWhile(log: LogState, canDelete: Condition): Promise<RetentionOutcome> {
  let count = 0;
  for (const segment of [...log.segments]) {
    const next = log.segments[count + 1];
    if (log.highWatermark < (next?.baseOffset ?? log.logEndOffset)) break;
    if (next === undefined && segment.sizeBytes === 0) break;
    if (!(await canDelete(segment, next))) break;
    count++;
  }
  // Records may have been appended to the last of these segments meanwhile, and it may have been rolled. Then it stays.
  if (count > 0 && log.highWatermark < (log.segments[count]?.baseOffset ?? log.logEndOffset))
    count--;
  return count === 0 ? NOTHING : deleteFirst(log, count);
}

/**
 * If all segments are deleted, including the active one, a new segment is created first. The new segment preserves the
 * log end offset.
 */
async function deleteFirst(log: LogState, count: number): Promise<RetentionOutcome> {
  if (count === log.segments.length) {
    const fresh = roll(log, log.logEndOffset);
    await log.writer.job(() => fresh.file.sync());
  }
  const removed = log.segments.slice(0, count);
  if (removed.some((segment) => !segment.isSealed)) {
    await log.writer.flush();
    await log.background.idle();
  }
  log.segments.splice(0, count);
  log.tail.dropUpTo(removed.at(-1)!);
  moveLogStart(log, log.segments[0]!.baseOffset);
  for (const segment of removed) {
    log.ports.resources.indexes.dropped(segment);
    log.snapshots.delete(segment.baseOffset);
  }
  log.deletions.schedule(log, removed);
  const bytesDeleted = sizeBytesOf(removed);
  log.ports.logger.info('deleted old segments', {
    folder: log.folder,
    segments: count,
    bytes: bytesDeleted,
    logStartOffset: log.logStartOffset,
  });
  return { segmentsDeleted: count, bytesDeleted };
}

function sum(a: RetentionOutcome, b: RetentionOutcome): RetentionOutcome {
  return {
    segmentsDeleted: a.segmentsDeleted + b.segmentsDeleted,
    bytesDeleted: a.bytesDeleted + b.bytesDeleted,
  };
}

/** Handles DeleteRecords. Returns undefined if the offset is above the high watermark. */
export function deleteRecordsBefore(log: LogState, before: Offset): Offset | undefined {
  if (before > log.highWatermark || before < 0) return undefined;
  moveLogStart(log, offset(Math.min(before, log.logEndOffset)));
  if (activeSegment(log).baseOffset > log.segments[0]!.baseOffset) {
    log.maintenance.start(async () => {
      if (log.phase === 'open') await deleteWhile(log, isBelowStart(log));
    });
  }
  return log.logStartOffset;
}

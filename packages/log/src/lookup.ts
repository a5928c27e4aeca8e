/**
 * Finds offsets for ListOffsets requests: the start or end of the log, the first record at or after a given timestamp,
 * or the record with the largest timestamp.
 */
import { NO_LEADER_EPOCH, offset, recordsIn } from '@odradek/protocol';
import type { BatchView, LeaderEpoch, Offset } from '@odradek/protocol';
import { asError } from './errors.ts';
import { emptiedIn } from './filler-batch.ts';
import { indexesOf, rebuildIndexes, scanFrom } from './indexes.ts';
import { DECOMPRESSED_BYTES_MAX } from './limits.ts';
import { repeatOnChange } from './log-state.ts';
import type { LogState } from './log-state.ts';
import { maxTimestampOf } from './max-timestamp.ts';
import { STOP } from './scan.ts';
import type { Segment } from './segment.ts';
import type { TimestampOffset } from './time-index.ts';

export interface FoundOffset {
  readonly offset: Offset;
  /** -1 for the start and the end of the log, which are not records. */
  readonly timestampMs: number;
  /** -1 if it is unknown. */
  readonly leaderEpoch: LeaderEpoch;
}

export function earliestOffset(log: LogState): FoundOffset {
  const first = log.epochs.earliest;
  const isKnown = first !== undefined && first.startOffset <= log.logStartOffset;
  return {
    offset: log.logStartOffset,
    timestampMs: -1,
    leaderEpoch: isKnown ? first.epoch : NO_LEADER_EPOCH,
  };
}

/** For consumers the caller replaces the end of the log by the high watermark. */
export function latestOffset(log: LogState): FoundOffset {
  return {
    offset: log.logEndOffset,
    timestampMs: -1,
    leaderEpoch: log.epochs.latestEpoch ?? NO_LEADER_EPOCH,
  };
}

/** Returns the first record, by offset, whose timestamp is `timestampMs` or later. Only offsets below `below` count. */
export function offsetForTimestamp(
  log: LogState,
  timestampMs: number,
  below: Offset,
): Promise<FoundOffset | undefined> {
  return repeatOnChange(log, () => findTimestamp(log, timestampMs, below));
}

async function findTimestamp(
  log: LogState,
  timestampMs: number,
  below: Offset,
): Promise<FoundOffset | undefined> {
  for (const segment of [...log.segments]) {
    if (segment.sizeBytes === 0) continue;
    if ((await maxTimestampOf(log, segment)).timestampMs < timestampMs) continue;
    const found = await findTimestampIn(log, segment, timestampMs);
    if (found !== undefined) return found.offset < below ? found : undefined;
  }
  return undefined;
}

/** An index entry is used only if its batch confirms it. */
async function findTimestampIn(
  log: LogState,
  segment: Segment,
  timestampMs: number,
): Promise<FoundOffset | undefined> {
  const { times } = await indexesOf(log, segment);
  const entry = times.entryBefore(timestampMs);
  const begin = offset(Math.max(entry?.offset ?? segment.baseOffset, log.logStartOffset));
  const isLate = (at: number): boolean => at >= timestampMs;
  let isConfirmed = entry === undefined || entry.offset < begin;
  const search = new RecordSearch(log, (batch) => isLate(batch.maxTimestampMs), isLate);
  await scanFrom(log, segment, begin, (batch) => {
    isConfirmed ||=
      batch.lastOffset === entry!.offset && batch.maxTimestampMs === entry!.timestampMs;
    if (!isConfirmed && batch.lastOffset >= entry!.offset) return STOP;
    return search.visit(batch);
  });
  if (isConfirmed) return search.found;
  await rebuildIndexes(log, segment);
  return findTimestampIn(log, segment, timestampMs);
}

/** Returns the first record that has the largest timestamp of the log. */
export function maxTimestampOffset(log: LogState): Promise<FoundOffset | undefined> {
  return repeatOnChange(log, () => findMaximum(log));
}

async function findMaximum(log: LogState): Promise<FoundOffset | undefined> {
  let latest: { segment: Segment; max: TimestampOffset } | undefined;
  for (const segment of [...log.segments]) {
    if (segment.sizeBytes === 0) continue;
    const max = await maxTimestampOf(log, segment);
    if (latest === undefined || max.timestampMs > latest.max.timestampMs) latest = { segment, max };
  }
  if (latest === undefined || latest.max.timestampMs < 0) return undefined;
  const { segment, max } = latest;
  const isMax = (timestampMs: number): boolean => timestampMs === max.timestampMs;
  const search = new RecordSearch(log, (batch) => isMax(batch.maxTimestampMs), isMax);
  await scanFrom(log, segment, max.offset, search.visit);
  return search.found ?? findMaximumUpTo(log, max.timestampMs);
}

/** Batches and indexes keep the timestamp of a record that was erased or deleted. This bisects the times up to it. */
async function findMaximumUpTo(log: LogState, boundMs: number): Promise<FoundOffset | undefined> {
  let found = await findTimestamp(log, 0, log.logEndOffset);
  // Beyond the safe integers, a step might not narrow the range.
  let highMs = Math.min(boundMs, Number.MAX_SAFE_INTEGER);
  while (found !== undefined && found.timestampMs < highMs) {
    const middleMs = found.timestampMs + Math.ceil((highMs - found.timestampMs) / 2);
    const later = await findTimestamp(log, middleMs, log.logEndOffset);
    if (later === undefined) highMs = middleMs - 1;
    else found = later;
  }
  return found;
}

/** Finds the first record with a matching timestamp in the batches that are passed to `visit`. */
class RecordSearch {
  found: FoundOffset | undefined;
  readonly #log: LogState;
  readonly #mayContain: (batch: BatchView) => boolean;
  readonly #matches: (timestampMs: number) => boolean;

  constructor(
    log: LogState,
    mayContain: (batch: BatchView) => boolean,
    matches: (timestampMs: number) => boolean,
  ) {
    this.#log = log;
    this.#mayContain = mayContain;
    this.#matches = matches;
  }

  visit = (batch: BatchView): string | typeof STOP | undefined => {
    const { logStartOffset, ports } = this.#log;
    if (batch.lastOffset < logStartOffset || !this.#mayContain(batch)) return undefined;
    try {
      if (emptiedIn(batch) !== undefined) return undefined;
      for (const record of recordsIn(batch, ports.decompress, DECOMPRESSED_BYTES_MAX)) {
        const { offset: at, timestampMs } = record;
        if (at < logStartOffset || !this.#matches(timestampMs)) continue;
        this.found = { offset: at, timestampMs, leaderEpoch: batch.leaderEpoch };
        return STOP;
      }
    } catch (error) {
      return asError(error).message;
    }
    return undefined;
  };
}

/**
 * Reads whole batches for consumers and followers, up to an offset such as the high watermark. The newest batches are
 * still in memory (tail.ts), and are returned at once as views of that memory. Other batches are read from disk.
 */
import { BATCH_HEADER_BYTES, offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { LogCorruptError, asError } from './errors.ts';
import { indexesOf, rebuildIndexes } from './indexes.ts';
import { READ_SLACK_BYTES } from './limits.ts';
import { segmentIndexOf } from './log-state.ts';
import type { LogState } from './log-state.ts';
import type { Segment } from './segment.ts';
import type { ReadOptions, ReadResult } from './read-result.ts';
import { WRONG_CHECKSUM, selectBatches } from './disk-batches.ts';
import { emptyResult } from './read-result.ts';
import { readFromTail, batchAt } from './tail-reader.ts';

const OUT_OF_RANGE: ReadResult = { status: 'outOfRange' };

export function read(
  log: LogState,
  from: Offset,
  options: ReadOptions,
): ReadResult | Promise<ReadResult> {
  if (!(from >= log.logStartOffset && from <= log.logEndOffset)) return OUT_OF_RANGE;
  const below = offset(Math.min(options.below, log.logEndOffset));
  if (from >= below) return emptyResult(from);
  const first = Math.max(0, segmentIndexOf(log.segments, from));
  try {
    return (
      readFromTail(log, first, from, below, options) ??
      readFromDisk(log, first, from, below, options)
    );
  } catch (error) {
    return Promise.reject(asError(error));
  }
}

/** Returns the first batch that ends at or behind `from`, if it is in memory and lies below `below`. Never reads the disk. */
export function readCached(log: LogState, from: Offset, below: Offset): Uint8Array | undefined {
  if (!(from >= log.logStartOffset && from < below)) return undefined;
  const first = Math.max(0, segmentIndexOf(log.segments, from));
  const options = { below, maxBytes: 0, atLeastOneBatch: true };
  const result = readFromTail(log, first, from, below, options);
  return result?.status === 'ok' ? result.records[0] : undefined;
}

/**
 * Segments may be truncated, compacted or deleted during a read. The bytes may then be partly overwritten, so the read
 * is repeated.
 */
async function readFromDisk(
  log: LogState,
  first: number,
  from: Offset,
  below: Offset,
  options: ReadOptions,
): Promise<ReadResult> {
  const { generation } = log;
  let result: ReadResult = emptyResult(from);
  try {
    for (const segment of log.segments.slice(first)) {
      const found =
        segment.sizeBytes === 0 ? undefined : await readSegment(log, segment, from, below, options);
      if (found === undefined && log.generation === generation) continue;
      result = found ?? result;
      break;
    }
  } catch (error) {
    if (log.generation === generation || log.phase === 'closed') throw error;
  }
  return log.generation === generation ? result : read(log, from, options);
}

/**
 * Returns undefined if the segment has nothing at or after `from`, or if the generation of the log has changed. Throws
 * LogCorruptError if a batch has an invalid header or an offset outside its segment.
 */
async function readSegment(
  log: LogState,
  segment: Segment,
  from: Offset,
  below: Offset,
  options: ReadOptions,
): Promise<ReadResult | undefined> {
  const { generation } = log;
  let hasRebuilt = false;
  const { gap } = segment;
  const isInGap = gap?.generation === generation && from >= gap.from && from < gap.to;
  let entry = (await indexesOf(log, segment)).offsets.entryBefore(isInGap ? gap.to : from);
  let position: number = entry?.position ?? 0;
  let windowBytes = Math.max(0, options.maxBytes) + READ_SLACK_BYTES;
  for (;;) {
    const inMemory = log.tail.startOf(segment) ?? segment.sizeBytes;
    if (position >= inMemory) {
      if (inMemory === segment.sizeBytes) return undefined;
      // The rest of the segment is in the tail, and no earlier batch contains `from`.
      const atLeast = offset(Math.max(from, batchAt(log, segment, inMemory).baseOffset));
      const n = segmentIndexOf(log.segments, segment.baseOffset);
      const result = readFromTail(log, n, atLeast, below, options);
      if (result !== undefined || hasRebuilt) return result;
      hasRebuilt = true;
      await rebuildIndexes(log, segment);
      continue;
    }
    const length = Math.min(windowBytes, inMemory - position);
    const { readAhead } = log.ports.resources;
    const bytes = await (readAhead.take(segment, position, length, generation) ??
      segment.file.read(position, length));
    if (log.generation !== generation) return undefined;
    const selected = selectBatches(log, segment, bytes, position, entry, from, below, options);
    if (selected.result !== undefined) {
      const isFar = position - (entry?.position ?? 0) > READ_SLACK_BYTES;
      if (isFar && selected.result.status === 'ok' && selected.result.firstOffset > from)
        segment.gap = { from, to: selected.result.firstOffset, generation };
      readAheadOf(log, segment, selected.result, position + length, options);
      return selected.result;
    }
    const isCut =
      bytes.length < length ||
      (selected.missingBytes > 0 && position + bytes.length + selected.missingBytes > inMemory);
    const problem = selected.problem ?? (isCut ? 'the segment ends within a batch' : undefined);
    if (problem !== undefined) {
      // Either a wrong index led to this position, or the log is damaged.
      if (hasRebuilt || problem === WRONG_CHECKSUM)
        throw new LogCorruptError(segment.file.name, selected.position, problem);
      hasRebuilt = true;
      entry = (await rebuildIndexes(log, segment)).offsets.entryBefore(from);
      position = entry?.position ?? 0;
      continue;
    }
    // The next read also includes the header of the following batch.
    windowBytes = Math.max(
      windowBytes,
      position + bytes.length + selected.missingBytes - selected.position + BATCH_HEADER_BYTES,
    );
    position = selected.position;
  }
}

/**
 * A reader whose result was at least half full will probably request the next part. So that part is read now, from the
 * position that the index returns for its offset.
 */
function readAheadOf(
  log: LogState,
  segment: Segment,
  result: ReadResult,
  readTo: number,
  { maxBytes }: ReadOptions,
): void {
  if (result.status !== 'ok' || result.sizeBytes < maxBytes / 2) return;
  const inMemory = log.tail.startOf(segment) ?? segment.sizeBytes;
  if (readTo >= inMemory || segment.indexes === undefined) return;
  const position = segment.indexes.offsets.entryBefore(result.nextOffset)?.position ?? 0;
  const length = Math.min(maxBytes + READ_SLACK_BYTES, inMemory - position);
  log.ports.resources.readAhead.begin(segment, position, length, log.generation);
}

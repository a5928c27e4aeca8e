/**
 * Finds the largest timestamp of a sealed segment (one that no longer grows). A lookup by time needs this timestamp to
 * decide whether it can skip the segment.
 */
import { readEnd } from './file-end.ts';
import { areConsistent, indexesOf } from './indexes.ts';
import { segmentEnd } from './log-state.ts';
import type { LogContents } from './log-state.ts';
import { segmentFile } from './names.ts';
import { OFFSET_ENTRY_BYTES, OffsetIndex } from './offset-index.ts';
import type { Segment } from './segment.ts';
import { TIME_ENTRY_BYTES, TimeIndex } from './time-index.ts';
import type { TimestampOffset } from './time-index.ts';

/** The record with the largest timestamp is almost always among the batches that these index entries cover. */
const LAST_ENTRIES = 64;

/**
 * Returns the largest timestamp, with the last offset of the first batch that has it. A segment's indexes can be
 * megabytes in size, so this function first reads only their last entries. It loads the whole indexes only if those
 * entries are not enough.
 */
export async function maxTimestampOf(log: LogContents, segment: Segment): Promise<TimestampOffset> {
  if (segment.maxTimestamp !== undefined) return segment.maxTimestamp;
  const { file } = segment;
  const found = await readFromIndexEnds(log, segment);
  // Compaction may have replaced the file meanwhile.
  if (found !== undefined && segment.file === file) segment.maxTimestamp ??= found;
  if (segment.maxTimestamp === undefined) await indexesOf(log, segment);
  return segment.maxTimestamp!;
}

/** Returns undefined unless the batches at the end of the segment confirm the last entries of both indexes. */
async function readFromIndexEnds(
  log: LogContents,
  segment: Segment,
): Promise<TimestampOffset | undefined> {
  const { baseOffset, sizeBytes } = segment;
  const endOffset = segmentEnd(log, segment);
  const endOf = (
    suffix: '.index' | '.timeindex',
    length: number,
  ): Promise<Uint8Array | undefined> =>
    readEnd(log.ports.volume, segmentFile(log.folder, baseOffset, suffix), length);
  const [offsetBytes, timeBytes] = await Promise.all([
    endOf('.index', LAST_ENTRIES * OFFSET_ENTRY_BYTES),
    endOf('.timeindex', LAST_ENTRIES * TIME_ENTRY_BYTES),
  ]);
  const offsets = offsetBytes && OffsetIndex.load(baseOffset, offsetBytes, sizeBytes);
  const times = timeBytes && TimeIndex.load(baseOffset, timeBytes, endOffset);
  const max = times?.last;
  if (offsets === undefined || times === undefined || max === undefined) return undefined;
  // Without an entry before the largest timestamp, the check would scan the segment from its start.
  const isCovered = offsets.count < LAST_ENTRIES || offsets.entryBefore(max.offset) !== undefined;
  return isCovered && (await areConsistent(segment, offsets, times)) ? max : undefined;
}

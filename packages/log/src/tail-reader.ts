/** Reads batches from the tail of a log: the newest batches, which tail.ts keeps in memory. */
import { BATCH_HEADER_BYTES, boundsAt, offset } from '@odradek/protocol';
import type { BatchBounds, Offset } from '@odradek/protocol';
import { segmentEnd } from './log-state.ts';
import type { LogState } from './log-state.ts';
import type { OffsetIndex, OffsetPosition } from './offset-index.ts';
import type { Segment } from './segment.ts';
import type { ReadOptions, ReadResult } from './read-result.ts';
import { emptyResult } from './read-result.ts';

/** Returns undefined if the requested batches are not in memory. */
export function readFromTail(
  log: LogState,
  first: number,
  from: Offset,
  below: Offset,
  options: ReadOptions,
): ReadResult | undefined {
  for (let n = first; n < log.segments.length; n++) {
    const segment = log.segments[n]!;
    if (segment.sizeBytes === 0) continue;
    const tailStart = log.tail.startOf(segment);
    if (tailStart === undefined || segment.indexes === undefined) return undefined;
    const entry = segment.indexes.offsets.entryBefore(from);
    const begin = entry?.position ?? 0;
    // Earlier batches are on disk. The requested one may be among them.
    if (begin < tailStart && from < batchAt(log, segment, tailStart).baseOffset) return undefined;
    // An index that was reloaded from its file may be wrong. The read from disk handles that.
    if (entry !== undefined && begin >= tailStart && !isBatchAt(log, segment, entry))
      return undefined;
    const start = skipTo(
      log,
      segment,
      Math.max(begin, tailStart),
      (lastOffset) => lastOffset >= from,
    );
    if (start === segment.sizeBytes) continue;
    return cutFromTail(log, segment, start, from, below, options);
  }
  return emptyResult(from);
}

function cutFromTail(
  log: LogState,
  segment: Segment,
  start: number,
  from: Offset,
  below: Offset,
  { maxBytes, atLeastOneBatch }: ReadOptions,
): ReadResult {
  const endOffset = segmentEnd(log, segment);
  // The index of the active segment saves most of the walk.
  const jump = (position: (offsets: OffsetIndex) => number): number =>
    segment.isSealed ? start : Math.max(start, position(segment.indexes!.offsets));
  let end = segment.sizeBytes;
  if (below < endOffset)
    end = skipTo(
      log,
      segment,
      jump((offsets) => offsets.positionBefore(offset(below - 1))),
      (lastOffset) => lastOffset >= below,
    );
  const limit = start + Math.max(0, maxBytes);
  if (end > limit)
    end = skipTo(
      log,
      segment,
      jump((offsets) => offsets.boundaryBefore(limit)),
      (_lastOffset, endPosition) => endPosition > limit,
    );
  const first = batchAt(log, segment, start);
  if (end === start && atLeastOneBatch && first.lastOffset < below) end = start + first.sizeBytes;
  if (end === start) return emptyResult(from);
  return {
    status: 'ok',
    records: log.tail.views(segment, start, end),
    firstOffset: first.baseOffset,
    nextOffset: end < segment.sizeBytes ? batchAt(log, segment, end).baseOffset : endOffset,
    sizeBytes: end - start,
  };
}

function isBatchAt(
  log: LogState,
  segment: Segment,
  { position, offset: lastOffset }: OffsetPosition,
): boolean {
  const chunk = log.tail.chunkAt(segment, position);
  if (chunk === undefined || chunk.position + chunk.used - position < BATCH_HEADER_BYTES)
    return false;
  return boundsAt(chunk.bytes, position - chunk.position).lastOffset === lastOffset;
}

export function batchAt(log: LogState, segment: Segment, position: number): BatchBounds {
  const chunk = log.tail.chunkAt(segment, position)!;
  return boundsAt(chunk.bytes, position - chunk.position);
}

/**
 * Position of the first batch at or after `position` for which `isFound` is true. Without such a batch it is the end of
 * the segment.
 */
function skipTo(
  log: LogState,
  segment: Segment,
  position: number,
  isFound: (lastOffset: Offset, endPosition: number) => boolean,
): number {
  let at = position;
  while (at < segment.sizeBytes) {
    const chunk = log.tail.chunkAt(segment, at)!;
    const chunkEnd = chunk.position + chunk.used;
    while (at < chunkEnd) {
      const { lastOffset, sizeBytes } = boundsAt(chunk.bytes, at - chunk.position);
      if (isFound(lastOffset, at + sizeBytes)) return at;
      at += sizeBytes;
    }
  }
  return at;
}

/**
 * Iterates over the record batches in a file or a byte array. Each batch header is validated: the length must be within
 * the limits for a batch, the magic byte must be 2, and offsets must increase. The batch is then passed to a callback
 * (`Visit`), which checks its content, for example the CRC.
 */
import { BATCH_HEADER_BYTES, BatchView, LENGTH_OVERHEAD_BYTES, MAGIC_V2 } from '@odradek/protocol';
import type { BatchBounds, Offset } from '@odradek/protocol';
import { BATCH_BYTES_MAX, SCAN_WINDOW_BYTES } from './limits.ts';

/**
 * Called for each batch. Returns undefined to continue, or STOP to end the walk in front of this batch. If the batch is
 * not valid, returns the reason, and the walk ends in front of it, too.
 */
export type Visit<Batch = BatchView> = (
  batch: Batch,
  position: number,
) => string | typeof STOP | undefined;
export const STOP = Symbol('stop');

export interface WalkEnd {
  /** All batches before this position were visited. */
  readonly position: number;
  /** Offset after the last visited batch. */
  readonly nextOffset: Offset;
  /** Why there is no valid batch at `position`. */
  readonly problem?: string;
  /** The bytes end within a batch; this many bytes are missing. */
  readonly bytesMissing?: number;
  readonly isStopped?: boolean;
}

/** Returns why these bytes cannot be the header of a batch, or undefined if they can. */
export function headerProblem(batch: BatchBounds, minOffset: number): string | undefined {
  if (batch.magic !== MAGIC_V2) return `magic byte ${batch.magic} instead of 2`;
  const { sizeBytes } = batch;
  if (sizeBytes < BATCH_HEADER_BYTES || sizeBytes > BATCH_BYTES_MAX)
    return `batch length ${sizeBytes - LENGTH_OVERHEAD_BYTES} is impossible`;
  const { baseOffset, lastOffsetDelta } = batch;
  if (!(baseOffset >= minOffset) || !Number.isSafeInteger(baseOffset))
    return `base offset ${baseOffset}, expected ${minOffset} or higher`;
  if (lastOffsetDelta < 0) return `last offset delta ${lastOffsetDelta} is negative`;
  return undefined;
}

/** Walks over `bytes`. They begin with a batch and come from `position` of a file. `decode` reads a header. */
export function walk<Batch extends BatchBounds>(
  bytes: Uint8Array,
  position: number,
  minOffset: Offset,
  decode: (bytes: Uint8Array, start: number) => Batch,
  visit: Visit<Batch>,
): WalkEnd {
  let at = 0;
  let nextOffset = minOffset;
  while (at < bytes.length) {
    const left = bytes.length - at;
    if (left < BATCH_HEADER_BYTES)
      return { position: position + at, nextOffset, bytesMissing: BATCH_HEADER_BYTES - left };
    const batch = decode(bytes, at);
    const problem = headerProblem(batch, nextOffset);
    if (problem !== undefined) return { position: position + at, nextOffset, problem };
    const { sizeBytes } = batch;
    if (sizeBytes > left)
      return { position: position + at, nextOffset, bytesMissing: sizeBytes - left };
    const verdict = visit(batch, position + at);
    if (verdict === STOP) return { position: position + at, nextOffset, isStopped: true };
    if (verdict !== undefined) return { position: position + at, nextOffset, problem: verdict };
    nextOffset = (batch.lastOffset + 1) as Offset;
    at += sizeBytes;
  }
  return { position: position + at, nextOffset };
}

export const viewAt = (bytes: Uint8Array, start: number): BatchView => new BatchView(bytes, start);

export type ReadBytes = (position: number, length: number) => Promise<Uint8Array>;

export interface ScanRange {
  readonly from: number;
  readonly to: number;
  readonly minOffset: Offset;
  /** Size of one read. */
  readonly windowBytes?: number;
}

/**
 * Reads a file window by window. A batch that would end after `to` is a problem, because there are no more bytes to
 * read.
 */
export async function scan(read: ReadBytes, range: ScanRange, visit: Visit): Promise<WalkEnd> {
  const { from, to, minOffset } = range;
  const window = range.windowBytes ?? SCAN_WINDOW_BYTES;
  let position = from;
  let nextOffset = minOffset;
  let windowBytes = window;
  while (position < to) {
    const length = Math.min(windowBytes, to - position);
    const bytes = await read(position, length);
    const end = walk(bytes, position, nextOffset, viewAt, visit);
    if (end.problem !== undefined || end.isStopped === true) return end;
    const missing = end.bytesMissing ?? 0;
    if (bytes.length < length || (missing > 0 && position + bytes.length + missing > to)) {
      return {
        position: end.position,
        nextOffset: end.nextOffset,
        problem: `the file ends ${missing} bytes before the batch does`,
      };
    }
    // The last batch may extend beyond the window. The next read contains all of it.
    windowBytes = Math.max(window, position + bytes.length + missing - end.position);
    position = end.position;
    nextOffset = end.nextOffset;
  }
  return { position, nextOffset };
}

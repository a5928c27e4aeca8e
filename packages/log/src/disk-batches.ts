/**
 * Takes bytes read from a segment file, selects the record batches that the reader asked for, and checks them for
 * corruption.
 */
import { joined } from '@odradek/ports/joined';
import { BATCH_HEADER_BYTES, boundsAt, isCrcValid } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { segmentEnd } from './log-state.ts';
import type { LogState } from './log-state.ts';
import type { OffsetPosition } from './offset-index.ts';
import { emptiedIn, isHeaderNeeded, mayBePadded, unpadded } from '#in-place';
import { STOP, viewAt, walk } from './scan.ts';
import type { Segment } from './segment.ts';
import type { ReadOptions, ReadResult } from './read-result.ts';
import { emptyResult } from './read-result.ts';
import { batchAt } from './tail-reader.ts';

/** If this problem occurs, the log is damaged. All other problems can also be caused by a wrong index. */
export const WRONG_CHECKSUM = 'a batch does not match its checksum';

const startsBelow = (bytes: Uint8Array, at: number, nextOffset: Offset): boolean =>
  at + BATCH_HEADER_BYTES <= bytes.length && boundsAt(bytes, at).baseOffset < nextOffset;

interface Selection {
  readonly result?: ReadResult;
  readonly problem?: string;
  /** Position for the next read. */
  readonly position: number;
  /** Missing bytes of the batch that begins at `position`. */
  readonly missingBytes: number;
}

/** `entry` is the index entry that led to the first byte. */
export function selectBatches(
  log: LogState,
  segment: Segment,
  bytes: Uint8Array,
  position: number,
  entry: OffsetPosition | undefined,
  from: Offset,
  below: Offset,
  { maxBytes, atLeastOneBatch, verify }: ReadOptions,
): Selection {
  const { crc32c } = log.ports;
  const inMemory = log.tail.startOf(segment) ?? segment.sizeBytes;
  const endOffset =
    inMemory < segment.sizeBytes
      ? batchAt(log, segment, inMemory).baseOffset
      : segmentEnd(log, segment);
  // Where the selected batches start. Most of them are passed on without a view.
  const taken: number[] = [];
  let size = 0;
  let isPast = false;
  let hasPadding = false;
  let takenEnd = -1;
  const end = walk(bytes, position, segment.baseOffset, boundsAt, (batch, at) => {
    const { lastOffset, sizeBytes } = batch;
    if (at === entry?.position && lastOffset !== entry.offset)
      return `the index names offset ${entry.offset} here, but the batch ends at ${lastOffset}`;
    if (lastOffset >= endOffset)
      return `a batch ends at offset ${lastOffset}, but the next batches begin at offset ${endOffset}`;
    if (lastOffset < from) return undefined;
    if (mayBePadded(batch)) {
      // Without its padding it gets a new checksum, which would hide damage.
      if (!isCrcValid(batch, crc32c)) return WRONG_CHECKSUM;
      hasPadding = true;
      const emptied = emptiedIn(viewAt(bytes, batch.start));
      // Some clients make no progress if a response has only empty batches.
      if (emptied !== undefined && !isHeaderNeeded(log, emptied, segmentEnd(log, segment)))
        return undefined;
    }
    isPast = lastOffset >= below || (size + sizeBytes > maxBytes && (size > 0 || !atLeastOneBatch));
    if (isPast) return STOP;
    if ((verify === true || !segment.isVerified) && !isCrcValid(batch, crc32c))
      return WRONG_CHECKSUM;
    taken.push(batch.start);
    size += sizeBytes;
    takenEnd = at + sizeBytes;
    return undefined;
  });
  // The checksum does not cover offsets. So a batch counts only if the next batch, or the known end, confirms its
  // offset. If the next header does not fit, one of the two batches is damaged. The last selected batch is then dropped
  // if its offset may be too high, or if its checksum reveals a wrong length.
  if (end.problem !== undefined && taken.length > 0) {
    const offsetDecreases = startsBelow(bytes, end.position - position, end.nextOffset);
    if (offsetDecreases || !isCrcValid(boundsAt(bytes, taken.at(-1)!), crc32c)) taken.pop();
  }
  const missingBytes = end.bytesMissing ?? 0;
  const hasNextHeader = position + bytes.length - end.position >= BATCH_HEADER_BYTES;
  if (
    end.problem === undefined &&
    !hasNextHeader &&
    end.position < inMemory &&
    takenEnd === end.position
  ) {
    const unconfirmed = taken.pop()!;
    // A single unconfirmed batch is read again, together with the next header.
    if (taken.length === 0) return { position: position + unconfirmed, missingBytes };
  }
  if (taken.length === 0) {
    if (end.problem !== undefined)
      return { problem: end.problem, position: end.position, missingBytes };
    return isPast
      ? { result: emptyResult(from), position: end.position, missingBytes }
      : { position: end.position, missingBytes };
  }
  const first = viewAt(bytes, taken[0]!);
  const last = viewAt(bytes, taken.at(-1)!);
  const records = hasPadding
    ? joined(taken.map((start) => unpadded(viewAt(bytes, start), log.ports).slice()))
    : bytes.subarray(first.start, last.start + last.sizeBytes);
  const result: ReadResult = {
    status: 'ok',
    records: [records],
    firstOffset: first.baseOffset,
    nextOffset: last.nextOffset,
    sizeBytes: records.length,
  };
  return { result, position: end.position, missingBytes };
}

/**
 * A *mark* is a checksum of a batch's producer id, producer epoch and first sequence number. An outbox keeps the marks of the
 * batches that it has sent, and later asks whether the log still has them. Compaction and compression change no mark.
 */
import { utf8Encode } from '../bytes/utf8.ts';
import { crc32cJs } from '../crc32c/crc32c-js.ts';
import type { BatchView } from './batch-view.ts';

/** What a log has in the place of a marked batch. */
export const BatchVerdict = {
  /** The server has not looked. */
  NONE: 0,
  /** The batch itself. One that retention has deleted counts as held, too. */
  HELD: 1,
  /** Another batch. */
  LOST: 2,
  /** No batch has its offsets any more. */
  COMPACTED: 3,
} as const;
export type BatchVerdict = (typeof BatchVerdict)[keyof typeof BatchVerdict];

export interface MarkedBatch {
  readonly baseOffset: number;
  /** The number of its records when it was sent. */
  readonly count: number;
  /** Without it, only the offsets are compared. */
  readonly mark?: number | undefined;
}

export const markOf = ({
  producerId,
  producerEpoch,
  baseSequence,
}: Readonly<Record<'producerId' | 'producerEpoch' | 'baseSequence', number>>): number =>
  crc32cJs(utf8Encode(`${producerId} ${producerEpoch} ${baseSequence}`)) >>> 0;

/** `found` is the first batch of the log that ends behind the marked batch's base offset. */
export function verdictOn(
  { baseOffset, count, mark }: MarkedBatch,
  found: BatchView,
): BatchVerdict {
  if (found.baseOffset >= baseOffset + count) return BatchVerdict.COMPACTED;
  const hasOffsets = found.baseOffset === baseOffset && found.lastOffsetDelta + 1 === count;
  const hasMark = mark === undefined || markOf(found) === mark;
  return hasOffsets && hasMark ? BatchVerdict.HELD : BatchVerdict.LOST;
}

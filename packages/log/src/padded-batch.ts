/**
 * A batch that loses records in place has to keep its size, and Kafka's format has no padding. But gzip has: a file name,
 * and empty blocks. So a *padded batch* is an ordinary gzip batch to every program that reads segments. A batch
 * without records becomes a filler instead (filler-batch.ts).
 */
import { CompressionError } from '@odradek/ports';
import { joined } from '@odradek/ports/joined';
import { BATCH_HEADER_BYTES, BatchView, CONTROL_BIT } from '@odradek/protocol';
import type { BatchBounds, Offset } from '@odradek/protocol';
import { emptiedIn, fillerFor, mayBeFiller } from './filler-batch.ts';
import type { LogHost, LogState } from './log-state.ts';
import { CODEC_MASK, recompressed, withPayload } from './recompress.ts';

/** A gzip header (RFC 1952) that announces a name. "ODRK" stands in place of its time. */
const HEADER = [0x1f, 0x8b, 8, 8, 0x4f, 0x44, 0x52, 0x4b, 0, 0xff];
const GZIP = 1;
const FLAGS_AT = 3;
/** A stored block (RFC 1951) without bytes. */
const EMPTY_BLOCK = [0, 0, 0, 0xff, 0xff];
const NAME_LETTER = 0x5f;

const hasAt = (bytes: Uint8Array, at: number, part: readonly number[]): boolean =>
  part.every((byte, n) => bytes[at + n] === byte);

/** Reads no records, so the batch may be damaged. */
export const mayBePadded = (batch: BatchBounds): boolean =>
  isPaddedGzip(batch) ||
  ((batch.attributes & CONTROL_BIT) !== 0 && mayBeFiller(new BatchView(batch.bytes, batch.start)));

const isPaddedGzip = (batch: BatchBounds): boolean =>
  (batch.attributes & CODEC_MASK) === GZIP &&
  hasAt(batch.bytes, batch.start + BATCH_HEADER_BYTES, HEADER);

/** Undefined if the records do not fit. */
export function padded(batch: BatchView, sizeBytes: number, ports: LogHost): BatchView | undefined {
  if (batch.sizeBytes === sizeBytes) return batch;
  if (batch.recordCount === 0) return fillerFor(batch, sizeBytes, ports.crc32c);
  const gzip = recompressed(batch, 'gzip', ports).payload();
  // The name ends with a zero.
  const spare = sizeBytes - BATCH_HEADER_BYTES - gzip.length - 1;
  if (spare < 0 || gzip[FLAGS_AT] !== 0) return undefined;
  const payload = new Uint8Array(sizeBytes - BATCH_HEADER_BYTES);
  payload.set(HEADER);
  let at = HEADER.length + (spare % EMPTY_BLOCK.length);
  payload.fill(NAME_LETTER, HEADER.length, at);
  for (at++; at <= HEADER.length + spare; at += EMPTY_BLOCK.length) payload.set(EMPTY_BLOCK, at);
  payload.set(gzip.subarray(HEADER.length), at);
  return withPayload(batch, 'gzip', payload, ports.crc32c);
}

/** The result is never larger, so it stays compressed only if its producer had compressed it. */
export function unpadded(batch: BatchView, ports: LogHost): BatchView {
  const emptied = emptiedIn(batch);
  if (emptied !== undefined)
    return withPayload(emptied, undefined, new Uint8Array(0), ports.crc32c);
  if (!isPaddedGzip(batch)) return batch;
  const payload = batch.payload();
  try {
    // Each fetch comes here, and a producer can send this header, too.
    const plain = ports.compression.decompress('gzip', payload, payload.length);
    return withPayload(batch, undefined, plain, ports.crc32c);
  } catch (error) {
    if (!(error instanceof CompressionError && error.kind === 'tooLarge')) throw error;
  }
  let at = payload.indexOf(0, HEADER.length) + 1;
  while (hasAt(payload, at, EMPTY_BLOCK)) at += EMPTY_BLOCK.length;
  const header = Uint8Array.from(HEADER).fill(0, FLAGS_AT, -1);
  return withPayload(batch, 'gzip', joined([header, payload.subarray(at)]), ports.crc32c);
}

/**
 * Whether a batch without records has to stay. Recovery and new replicas learn from headers where a segment ends, where
 * transactions and leader epochs begin, and the sequence numbers.
 */
export function isHeaderNeeded(
  { producers, epochs }: LogState,
  batch: BatchView,
  segmentEnd: Offset,
): boolean {
  const { isTransactional, producerId, lastOffset, baseOffset, leaderEpoch } = batch;
  return (
    batch.nextOffset === segmentEnd ||
    isTransactional ||
    producers.get(producerId)?.batches.some((it) => it.lastOffset === lastOffset) === true ||
    epochs.entries.some((it) => it.epoch === leaderEpoch && it.startOffset >= baseOffset)
  );
}

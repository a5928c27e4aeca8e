/**
 * Splits bytes into record batches. The bytes come from a Produce request, a log segment or a Fetch response.
 * `batchesIn` checks only the format version and the length of each batch. After these checks, the batch header can be
 * read safely. `validateBatch` checks the contents.
 */
import { ErrorCode } from '../error-codes.ts';
import { BatchView } from './batch-view.ts';
import {
  BATCH_HEADER_BYTES,
  LENGTH_AT,
  LENGTH_OVERHEAD_BYTES,
  MAGIC_AT,
  MAGIC_V2,
  readInt32,
} from './layout.ts';
import { MalformedBatch } from './malformed-batch.ts';

/**
 * Stops at an incomplete batch at the end, because Fetch responses and segment reads may end with one. The caller can
 * calculate the end of the last complete batch from `start + sizeBytes`. Throws MalformedBatch for an impossible length
 * and for the formats 0 and 1, which Kafka 4 does not support either (KIP-724).
 */
export function* batchesIn(bytes: Uint8Array, start = 0): Generator<BatchView, void, undefined> {
  let batch = completeBatchAt(bytes, start);
  while (batch !== undefined) {
    const next = batch.start + batch.sizeBytes;
    yield batch;
    batch = completeBatchAt(bytes, next);
  }
}

/** One step of `batchesIn`. Returns undefined if the bytes end before the batch does. */
export function completeBatchAt(bytes: Uint8Array, at: number): BatchView | undefined {
  if (bytes.length - at < LENGTH_OVERHEAD_BYTES) return undefined;
  const length = readInt32(bytes, at + LENGTH_AT);
  if (at + MAGIC_AT < bytes.length) {
    const magic = bytes[at + MAGIC_AT]!;
    if (magic < MAGIC_V2) {
      throw new MalformedBatch(
        `message format ${magic} at byte ${at} is not supported, only record batches (magic 2)`,
        { errorCode: ErrorCode.INVALID_RECORD },
      );
    }
  }
  if (length < BATCH_HEADER_BYTES - LENGTH_OVERHEAD_BYTES) {
    throw new MalformedBatch(
      `the batch length ${length} at byte ${at} is shorter than a batch header`,
    );
  }
  return at + LENGTH_OVERHEAD_BYTES + length > bytes.length ? undefined : new BatchView(bytes, at);
}

/**
 * Checks a record batch against Kafka's rules for magic 2 before the leader appends the batch. The check must be fast,
 * because it runs for each Produce request. The code reads the bytes once and allocates no per-record objects.
 */
import type { Crc32c } from '../crc32c/crc32c.ts';
import { ErrorCode } from '../error-codes.ts';
import type { BatchView } from './batch-view.ts';
import type { Decompress } from './codecs.ts';
import { NO_TIMESTAMP_MS } from './layout.ts';
import { MalformedBatch } from './malformed-batch.ts';
import { payloadOf, skipHeaders } from './records-in.ts';
import type { Payload } from './records-in.ts';
import { headerRefusal, refused } from './validate-header.ts';
import type { BatchRefusal, RecordError } from './validate-header.ts';
import { RecordCursor } from './varint.ts';

export interface ValidationOptions {
  readonly crc32c: Crc32c;
  readonly decompress?: Decompress;
  /** Maximum size of the decompressed records. */
  readonly limitBytes: number;
  /** A coordinator may write control batches, and its batches may start at any offset. */
  readonly origin?: 'client' | 'coordinator';
  /** For cleanup.policy=compact: each record must have a key. */
  readonly requireKeys?: boolean;
  /** For message.timestamp.type=LogAppendTime: the timestamps of the records are ignored and not checked. */
  readonly isLogAppendTime?: boolean;
  /**
   * message.timestamp.before.max.ms and message.timestamp.after.max.ms as absolute times. Records without a timestamp
   * (-1) are accepted.
   */
  readonly timestampMinMs?: number;
  readonly timestampMaxMs?: number;
}

export interface BatchAcceptance {
  readonly ok: true;
  /**
   * The maximum timestamp of the records; -1 if no record has one. The header may contain another value, see
   * `setMaxTimestamp`.
   */
  readonly maxTimestampMs: number;
  /** The offset delta of the first record with the maximum timestamp; -1 if no record has one. */
  readonly maxTimestampOffsetDelta: number;
  /** Size of the decompressed records. */
  readonly payloadBytes: number;
}

export type BatchValidation = BatchAcceptance | BatchRefusal;

/**
 * Maximum number of errors in one response. Without it the response to a batch of many records without keys would be
 * larger than the batch. Kafka has no such limit.
 */
export const RECORD_ERRORS_MAX = 100;

const { MESSAGE_TOO_LARGE, INVALID_TIMESTAMP, INVALID_RECORD } = ErrorCode;

/**
 * Does not change the batch. If the maximum timestamp in the header is wrong, the batch is accepted. The function
 * returns the correct timestamp, and the caller writes it into the header.
 *
 * The rules are those of Kafka's LogValidator and the checks before it. Some checks are stricter and refuse batches
 * that no client sends and that Kafka would store:
 *
 * - Offset deltas must be 0, 1, 2 and so on, also in uncompressed batches.
 * - Lengths must not be below -1.
 * - A client must not set the LogAppendTime bit.
 * - A transactional batch must have a producer id, and a producer id must have an epoch.
 * - Timestamps and ids must be within ±2^53.
 */
export function validateBatch(batch: BatchView, options: ValidationOptions): BatchValidation {
  const refusal = headerRefusal(batch, options);
  if (refusal !== undefined) return refusal;
  let payload: Payload;
  try {
    payload = payloadOf(batch, options.decompress, options.limitBytes);
  } catch (error) {
    if (!(error instanceof MalformedBatch)) throw error;
    return isTooLarge(error.cause)
      ? refused(
          MESSAGE_TOO_LARGE,
          `the batch has more than ${options.limitBytes} bytes after decompression`,
        )
      : refused(INVALID_RECORD, error.message);
  }
  return walk(batch, payload, options);
}

/** Checks all records in one pass. Each length is compared with the end of the record before it is used. */
function walk(batch: BatchView, payload: Payload, options: ValidationOptions): BatchValidation {
  const { bytes, end } = payload;
  const { recordCount, baseTimestampMs } = batch;
  const requireKeys = options.requireKeys === true;
  const checksTime = options.isLogAppendTime !== true;
  const minMs = Math.max(options.timestampMinMs ?? -Infinity, -Number.MAX_SAFE_INTEGER);
  const maxMs = Math.min(options.timestampMaxMs ?? Infinity, Number.MAX_SAFE_INTEGER);
  let faults: RecordFaults | undefined;
  const cursor = new RecordCursor(bytes, payload.start);
  let maxTimestampMs = NO_TIMESTAMP_MS;
  let maxTimestampOffsetDelta = -1;

  for (let index = 0; index < recordCount; index++) {
    const size = cursor.varint();
    const recordEnd = cursor.at + size;
    if (size < 0 || !(recordEnd <= end)) return misframed(index, 'its size exceeds the batch');
    // One byte of unused attributes.
    cursor.at++;
    const timestampMs = baseTimestampMs + cursor.varlong();
    if (cursor.varint() !== index)
      return misframed(index, 'offset deltas must be 0, 1, 2 and so on');
    const keyBytes = cursor.varint();
    if (keyBytes > 0) cursor.at += keyBytes;
    if (keyBytes < -1 || !(cursor.at < recordEnd))
      return misframed(index, 'its key exceeds the record');
    const valueBytes = cursor.varint();
    if (valueBytes > 0) cursor.at += valueBytes;
    if (valueBytes < -1 || !(cursor.at < recordEnd))
      return misframed(index, 'its value exceeds the record');
    if (bytes[cursor.at] === 0) cursor.at++;
    else if (!skipHeaders(cursor, recordEnd))
      return misframed(index, 'its headers exceed the record');
    if (cursor.at !== recordEnd) return misframed(index, 'its parts do not match its size');

    if (requireKeys && keyBytes < 0) {
      faults ??= new RecordFaults();
      faults.add(INVALID_RECORD, index, 'records of a compacted topic must have a key');
    } else if (
      checksTime &&
      timestampMs !== NO_TIMESTAMP_MS &&
      (timestampMs < minMs || timestampMs > maxMs)
    ) {
      faults ??= new RecordFaults();
      faults.add(
        INVALID_TIMESTAMP,
        index,
        `timestamp ${timestampMs} is not within [${minMs}, ${maxMs}]`,
      );
    } else if (timestampMs > maxTimestampMs) {
      maxTimestampMs = timestampMs;
      maxTimestampOffsetDelta = index;
    }
  }
  if (cursor.at !== end)
    return refused(
      INVALID_RECORD,
      `${end - cursor.at} bytes follow the last of ${recordCount} records`,
    );
  if (faults !== undefined) return faults.refusal();
  return { ok: true, maxTimestampMs, maxTimestampOffsetDelta, payloadBytes: end - payload.start };
}

/** Collects well-formed records that are refused. One response contains all of them, up to a limit (KIP-467). */
class RecordFaults {
  readonly #errors: RecordError[] = [];
  #count = 0;
  #hasBadTime = false;

  add(errorCode: ErrorCode, batchIndex: number, message: string): void {
    this.#count++;
    this.#hasBadTime ||= errorCode === INVALID_TIMESTAMP;
    if (this.#errors.length < RECORD_ERRORS_MAX) this.#errors.push({ batchIndex, message });
  }

  refusal(): BatchRefusal {
    return refused(
      this.#hasBadTime ? INVALID_TIMESTAMP : INVALID_RECORD,
      `${this.#count} records of the batch are refused; record ${this.#errors[0]!.batchIndex}: ${this.#errors[0]!.message}`,
      this.#errors,
    );
  }
}

function misframed(index: number, what: string): BatchRefusal {
  return refused(INVALID_RECORD, `record ${index} of the batch is malformed: ${what}`);
}

/** Detects the error of the Compression port by its shape, because this package has no dependencies. */
function isTooLarge(cause: unknown): boolean {
  return cause instanceof Error && (cause as { kind?: unknown }).kind === 'tooLarge';
}

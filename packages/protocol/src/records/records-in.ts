/**
 * Reads the records of a batch one after another. Keys and values are not copied: they are views of the batch or of its
 * decompressed payload.
 */
import { utf8Decode } from '../bytes/utf8.ts';
import { ErrorCode } from '../error-codes.ts';
import { offset } from '../ids.ts';
import type { Offset } from '../ids.ts';
import type { BatchView } from './batch-view.ts';
import type { Decompress } from './codecs.ts';
import { BATCH_HEADER_BYTES } from './layout.ts';
import { MalformedBatch } from './malformed-batch.ts';
import { RecordCursor } from './varint.ts';

export interface RecordHeader {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/** Shared by all records without headers. */
const NO_HEADERS: readonly RecordHeader[] = Object.freeze([]);

/** A view of one record. It keeps the whole batch in memory, so copy values that are stored for long. */
export class RecordView {
  readonly offset: Offset;
  readonly timestampMs: number;
  readonly #bytes: Uint8Array;
  readonly #keyAt: number;
  readonly #keyBytes: number;
  readonly #valueAt: number;
  readonly #valueBytes: number;
  readonly #headersAt: number;

  constructor(
    positions: RecordPositions,
    bytes: Uint8Array,
    baseOffset: number,
    timestampMs: number,
  ) {
    this.offset = offset(baseOffset + positions.offsetDelta);
    this.timestampMs = timestampMs;
    this.#bytes = bytes;
    this.#keyAt = positions.keyAt;
    this.#keyBytes = positions.keyBytes;
    this.#valueAt = positions.valueAt;
    this.#valueBytes = positions.valueBytes;
    this.#headersAt = positions.headersAt;
  }

  get key(): Uint8Array | null {
    return this.#keyBytes < 0
      ? null
      : this.#bytes.subarray(this.#keyAt, this.#keyAt + this.#keyBytes);
  }

  get value(): Uint8Array | null {
    return this.#valueBytes < 0
      ? null
      : this.#bytes.subarray(this.#valueAt, this.#valueAt + this.#valueBytes);
  }

  get headers(): readonly RecordHeader[] {
    if (this.#bytes[this.#headersAt] === 0) return NO_HEADERS;
    const cursor = new RecordCursor(this.#bytes, this.#headersAt);
    const headers: RecordHeader[] = [];
    for (let left = cursor.varint(); left > 0; left--) {
      const key = utf8Decode(this.#take(cursor)!);
      headers.push({ key, value: this.#take(cursor) });
    }
    return headers;
  }

  /** Visits the values of the headers that have one of these ASCII names, and decodes no others. It omits null. */
  visitHeaders(names: readonly string[], visit: (value: Uint8Array) => void): void {
    const bytes = this.#bytes;
    const cursor = new RecordCursor(bytes, this.#headersAt);
    for (let left = cursor.varint(); left > 0; left--) {
      const nameBytes = cursor.varint();
      const isWanted = isOneOf(names, bytes, cursor.at, nameBytes);
      cursor.at += nameBytes;
      const valueBytes = cursor.varint();
      if (valueBytes < 0) continue;
      if (isWanted) visit(bytes.subarray(cursor.at, cursor.at + valueBytes));
      cursor.at += valueBytes;
    }
  }

  #take(cursor: RecordCursor): Uint8Array | null {
    const length = cursor.varint();
    if (length < 0) return null;
    const start = cursor.at;
    cursor.at = start + length;
    return this.#bytes.subarray(start, cursor.at);
  }
}

function isOneOf(
  names: readonly string[],
  bytes: Uint8Array,
  start: number,
  length: number,
): boolean {
  for (const name of names) {
    if (name.length !== length) continue;
    let same = 0;
    while (same < length && bytes[start + same] === name.charCodeAt(same)) same++;
    if (same === length) return true;
  }
  return false;
}

/** Positions of the parts of one record. The same object is reused for each record. */
export interface RecordPositions {
  /** Includes the size field of the record. */
  start: number;
  /** Positions of the timestamp delta and of the offset delta after it. */
  timestampAt: number;
  offsetDeltaAt: number;
  end: number;
  timestampDelta: number;
  offsetDelta: number;
  keyAt: number;
  keyBytes: number;
  valueAt: number;
  valueBytes: number;
  headersAt: number;
}

/**
 * Offsets may have gaps after compaction. A batch with a record count of 0 has no records. The first `skipCount` records
 * are left out, and only their sizes are read.
 */
export function* recordsIn(
  batch: BatchView,
  decompress?: Decompress,
  limitBytes = 0x7fffffff,
  skipCount = 0,
): Generator<RecordView, void, undefined> {
  const payload = payloadOf(batch, decompress, limitBytes);
  const { baseOffset } = batch;
  const baseTimestampMs = batch.baseTimestampMs;
  const appendTimeMs = batch.isLogAppendTime ? batch.maxTimestampMs : undefined;
  for (const positions of recordPositions(batch, payload, skipCount)) {
    yield new RecordView(
      positions,
      payload.bytes,
      baseOffset,
      appendTimeMs ?? baseTimestampMs + positions.timestampDelta,
    );
  }
}

export interface Payload {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** Returns the bytes of the records and decompresses them if necessary. Uncompressed records are not copied. */
export function payloadOf(
  batch: BatchView,
  decompress: Decompress | undefined,
  limitBytes: number,
): Payload {
  const codec = batch.compression;
  if (codec === undefined || batch.recordCount === 0) {
    return {
      bytes: batch.bytes,
      start: batch.start + BATCH_HEADER_BYTES,
      end: batch.start + batch.sizeBytes,
    };
  }
  if (decompress === undefined)
    throw new TypeError(
      `the batch at offset ${batch.baseOffset} needs a decompress function for ${codec}`,
    );
  let bytes: Uint8Array;
  try {
    bytes = decompress(codec, batch.payload(), limitBytes);
  } catch (cause) {
    throw new MalformedBatch(
      `the ${codec} payload cannot be decompressed: ${cause instanceof Error ? cause.message : String(cause)}`,
      { errorCode: ErrorCode.INVALID_RECORD, cause },
    );
  }
  return { bytes, start: 0, end: bytes.length };
}

/**
 * Iterates over the positions of all records. The same object is returned each time, so its values are valid until
 * the next step. Throws MalformedBatch.
 */
export function* recordPositions(
  batch: BatchView,
  payload: Payload,
  skipCount = 0,
): Generator<RecordPositions, void, undefined> {
  const { recordCount } = batch;
  if (recordCount < 0)
    throw new MalformedBatch(`the batch has the invalid record count ${recordCount}`, {
      errorCode: ErrorCode.INVALID_RECORD,
    });
  const { bytes, end } = payload;
  const cursor = new RecordCursor(bytes, payload.start);
  const positions: RecordPositions = {
    start: 0,
    timestampAt: 0,
    offsetDeltaAt: 0,
    end: 0,
    timestampDelta: 0,
    offsetDelta: 0,
    keyAt: 0,
    keyBytes: 0,
    valueAt: 0,
    valueBytes: 0,
    headersAt: 0,
  };
  for (let index = 0; index < recordCount; index++) {
    positions.start = cursor.at;
    const size = cursor.varint();
    const recordEnd = cursor.at + size;
    if (size < 0 || !(recordEnd <= end)) throw malformedRecord(index, 'its size exceeds the batch');
    if (index < skipCount) {
      cursor.at = recordEnd;
      continue;
    }
    // One byte of unused attributes.
    positions.timestampAt = ++cursor.at;
    positions.timestampDelta = cursor.varlong();
    positions.offsetDeltaAt = cursor.at;
    positions.offsetDelta = cursor.varint();
    positions.keyBytes = cursor.varint();
    positions.keyAt = cursor.at;
    if (positions.keyBytes > 0) cursor.at += positions.keyBytes;
    if (!(cursor.at < recordEnd)) throw malformedRecord(index, 'its key exceeds the record');
    positions.valueBytes = cursor.varint();
    positions.valueAt = cursor.at;
    if (positions.valueBytes > 0) cursor.at += positions.valueBytes;
    if (!(cursor.at < recordEnd)) throw malformedRecord(index, 'its value exceeds the record');
    positions.headersAt = cursor.at;
    if (!skipHeaders(cursor, recordEnd))
      throw malformedRecord(index, 'its headers exceed the record');
    if (cursor.at !== recordEnd) throw malformedRecord(index, 'its parts do not match its size');
    positions.end = recordEnd;
    yield positions;
  }
  if (recordCount > 0 && cursor.at !== end)
    throw new MalformedBatch(`${end - cursor.at} bytes follow the last of ${recordCount} records`, {
      errorCode: ErrorCode.INVALID_RECORD,
    });
}

/**
 * Returns false when the headers exceed `end`. Each header has at least two bytes, so a false count is detected
 * early.
 */
export function skipHeaders(cursor: RecordCursor, end: number): boolean {
  const count = cursor.varint();
  if (count < 0 || count > (end - cursor.at) / 2) return false;
  for (let left = count; left > 0; left--) {
    const keyBytes = cursor.varint();
    if (keyBytes < 0) return false;
    cursor.at += keyBytes;
    if (!(cursor.at < end)) return false;
    const valueBytes = cursor.varint();
    if (valueBytes > 0) cursor.at += valueBytes;
    if (!(cursor.at <= end)) return false;
  }
  return true;
}

function malformedRecord(index: number, what: string): MalformedBatch {
  return new MalformedBatch(`record ${index} of the batch is malformed: ${what}`, {
    errorCode: ErrorCode.INVALID_RECORD,
  });
}

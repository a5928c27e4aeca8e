/**
 * A row in SQLite is a block: all entries of a range of keys, with a checksum. So a scan needs one call for each page, and
 * a block also proves that a key is absent, which a damaged tree of plain rows could pretend.
 *
 *     block: u32 CRC-32C of the rest, u48 id, u32 start and u32 end of the entries, the next block's first key, entries
 *     entry: u24 length of the key, u16 length of the value or IN_PARTS, key, value or pointer
 *     pointer: u48 id of the first part, u32 length, u32 CRC-32C
 */
import type { Crc32c } from '@odradek/ports';

export const FORMAT = 1;
export const PAGE_BYTES = 4096;
export const SCHEMA: string = `
  create table file.blocks (id integer primary key, first blob unique, data blob);
  create table file.parts (id integer primary key, data blob);
  pragma file.user_version = ${FORMAT}`;

/** A longer row would overflow its page. */
export const ROW_BYTES: number = PAGE_BYTES - 44;
export const HEADER_BYTES = 18;
/** Larger values are kept in parts, so that their neighbours are read without them. */
export const INLINE_BYTES_MAX = 3800;
export const PART_BYTES: number = 128 * 1024;
const ENTRY_HEADER_BYTES = 5;
const IN_PARTS = 0xffff;
const POINTER_BYTES = 14;

/** The first block always begins with an entry of this key. */
export const BEFORE_ALL: Buffer = Buffer.of(0);
export const AFTER_ALL: Buffer = Buffer.of(0xff);

export const encodeKey = (key: string): Buffer => Buffer.from(key === '' ? '\0\0' : key);

export interface Pointer {
  readonly id: number;
  readonly length: number;
  readonly crc: number;
}

export interface Block {
  readonly id: number;
  /** At least one. */
  readonly entries: Entries;
  /** The first key of the next block. */
  readonly next: Buffer;
}

/** Short keys are compared faster here than in a native call. */
export function compare(
  key: Uint8Array,
  bytes: Uint8Array,
  start = 0,
  end: number = bytes.length,
): number {
  const length = Math.min(key.length, end - start);
  for (let at = 0; at < length; at++) {
    const difference = key[at]! - bytes[start + at]!;
    if (difference !== 0) return difference;
  }
  return key.length - (end - start);
}

/** Encoded entries in the order of their keys. */
export class Entries {
  readonly count: number;
  readonly #bytes: Buffer;
  readonly #starts: number[] = [0];

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    let count = 0;
    for (; this.#starts[count]! < bytes.length; count++) {
      const length = this.#valueLength(count);
      this.#starts.push(this.#keyEnd(count) + (length === IN_PARTS ? POINTER_BYTES : length));
    }
    this.count = count;
  }

  /** How many entries have a lower key. */
  countBelow(key: Buffer): number {
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >> 1;
      if (this.compare(key, middle) > 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  compare(key: Buffer, index: number): number {
    if (index === this.count) return -1;
    return compare(key, this.#bytes, this.#keyStart(index), this.#keyEnd(index));
  }

  key(index: number): Buffer {
    return this.#bytes.subarray(this.#keyStart(index), this.#keyEnd(index));
  }

  keyLength(index: number): number {
    const bytes = this.#bytes;
    const at = this.#starts[index]!;
    return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
  }

  keyText(index: number): string {
    const start = this.#keyStart(index);
    return this.#bytes[start] === 0
      ? ''
      : this.#bytes.toString(undefined, start, this.#keyEnd(index));
  }

  value(index: number): Uint8Array | Pointer {
    const bytes = this.#bytes;
    const at = this.#keyEnd(index);
    const length = this.#valueLength(index);
    if (length !== IN_PARTS) return new Uint8Array(bytes.buffer, bytes.byteOffset + at, length);
    return {
      id: bytes.readUIntLE(at, 6),
      length: bytes.readUInt32LE(at + 6),
      crc: bytes.readUInt32LE(at + 10),
    };
  }

  slice(from = 0, to: number = this.count): Buffer {
    return this.#bytes.subarray(this.#starts[from], this.#starts[to]);
  }

  sizeOf(from = 0, to: number = this.count): number {
    return this.#starts[to]! - this.#starts[from]!;
  }

  #keyStart(index: number): number {
    return this.#starts[index]! + ENTRY_HEADER_BYTES;
  }

  #keyEnd(index: number): number {
    return this.#keyStart(index) + this.keyLength(index);
  }

  #valueLength(index: number): number {
    const at = this.#starts[index]!;
    return this.#bytes[at + 3]! | (this.#bytes[at + 4]! << 8);
  }
}

export const isPointer = (value: Uint8Array | Pointer): value is Pointer =>
  !ArrayBuffer.isView(value);

export function encodeEntry(key: Buffer, value: Uint8Array | Pointer): Buffer {
  const at = ENTRY_HEADER_BYTES + key.length;
  const entry = Buffer.allocUnsafe(at + (isPointer(value) ? POINTER_BYTES : value.length));
  entry.writeUIntLE(key.length, 0, 3);
  entry.writeUInt16LE(isPointer(value) ? IN_PARTS : value.length, 3);
  entry.set(key, ENTRY_HEADER_BYTES);
  if (isPointer(value)) {
    entry.writeUIntLE(value.id, at, 6);
    entry.writeUInt32LE(value.length, at + 6);
    entry.writeUInt32LE(value.crc, at + 10);
  } else entry.set(value, at);
  return entry;
}

/** Zeros fill the row up to a page. SQLite then overwrites it in place, and touches no other page. */
export function encodeBlock(id: number, entries: Buffer, next: Buffer, crc32c: Crc32c): Buffer {
  const start = HEADER_BYTES + next.length;
  const end = start + entries.length;
  const data = Buffer.allocUnsafe(Math.max(end, ROW_BYTES - entries.readUIntLE(0, 3))).fill(0, end);
  data.writeUIntLE(id, 4, 6);
  data.writeUInt32LE(start, 10);
  data.writeUInt32LE(end, 14);
  data.set(next, HEADER_BYTES);
  data.set(entries, start);
  data.writeUInt32LE(crc32c(data.subarray(4, end)), 0);
  return data;
}

/** Returns undefined if the bytes are damaged. */
export function decodeBlock(data: Buffer, crc32c: Crc32c): Block | undefined {
  if (data.length < HEADER_BYTES) return undefined;
  const start = data.readUInt32LE(10);
  const end = data.readUInt32LE(14);
  if (end <= HEADER_BYTES || data.readUInt32LE(0) !== crc32c(data.subarray(4, end)))
    return undefined;
  return {
    id: data.readUIntLE(4, 6),
    entries: new Entries(data.subarray(start, end)),
    next: data.subarray(HEADER_BYTES, start),
  };
}

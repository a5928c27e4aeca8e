/**
 * Reads and writes Jute, the encoding of ZooKeeper's messages. Numbers are big-endian. Strings, byte arrays and lists
 * begin with their length as an int32, which is -1 for null.
 */
import { Reader, utf8Write } from '@odradek/protocol';
import type { ShortLivedCopies } from './short-lived.ts';

const TWO_POW_32 = 2 ** 32;
const BUFFER_BYTES_MIN = 512;
/** `take` drops a larger buffer, so that one large response does not keep its memory. */
const BUFFER_BYTES_KEPT = 32 * 1024;
const UTF8_BYTES_PER_UNIT_MAX = 3;
const SLOTS_PER_BYTE = 64;

/**
 * Reader's usual budget for decoded objects is made for Kafka's requests, and would refuse a large multi-operation. Here
 * the size of a message is the only limit.
 */
export const juteReader = (bytes: Uint8Array): Reader =>
  new Reader(bytes, SLOTS_PER_BYTE, Infinity);

/** Some clients send null for an empty string. */
export function readString(reader: Reader): string {
  return reader.utf8(Math.max(0, reader.int32()));
}

/** Null becomes an empty list. A wrong length allocates nothing: the reader throws when its bytes end. */
export function readList<Item>(reader: Reader, readItem: (reader: Reader) => Item): Item[] {
  const items: Item[] = [];
  for (let left = reader.int32(); left > 0; left--) items.push(readItem(reader));
  return items;
}

/** Collects any number of frames in one buffer. */
export class JuteWriter {
  #bytes = new Uint8Array(BUFFER_BYTES_MIN);
  #view = new DataView(this.#bytes.buffer);
  #length = 0;
  readonly #copies: ShortLivedCopies | undefined;

  /** With `copies`, the results of `take` may share their buffer. */
  constructor(copies?: ShortLivedCopies) {
    this.#copies = copies;
  }

  get length(): number {
    return this.#length;
  }

  /** Returns the position that `endFrame` needs. */
  beginFrame(): number {
    return this.#reserve(4);
  }

  endFrame(position: number): void {
    this.patchInt(position, this.#length - position - 4);
  }

  patchInt(position: number, value: number): void {
    this.#view.setInt32(position, value);
  }

  /** Discards everything after the first `length` bytes. */
  truncate(length: number): void {
    this.#length = length;
  }

  int(value: number): void {
    const at = this.#reserve(4);
    this.#view.setInt32(at, value);
  }

  long(value: number): void {
    const at = this.#reserve(8);
    this.#view.setInt32(at, Math.floor(value / TWO_POW_32));
    this.#view.setUint32(at + 4, value >>> 0);
  }

  boolean(value: boolean): void {
    const at = this.#reserve(1);
    this.#bytes[at] = value ? 1 : 0;
  }

  string(value: string): void {
    const at = this.#reserve(4 + value.length * UTF8_BYTES_PER_UNIT_MAX);
    this.#length = utf8Write(value, this.#bytes, at + 4);
    this.endFrame(at);
  }

  buffer(value: Uint8Array | null): void {
    this.int(value === null ? -1 : value.length);
    if (value !== null) this.raw(value);
  }

  strings(values: readonly string[]): void {
    this.int(values.length);
    for (const value of values) this.string(value);
  }

  raw(bytes: Uint8Array): void {
    const at = this.#reserve(bytes.length);
    this.#bytes.set(bytes, at);
  }

  /** Returns all written bytes, and empties the writer. */
  take(): Uint8Array {
    const length = this.#length;
    this.#length = 0;
    const taken = this.#bytes.subarray(0, length);
    if (this.#bytes.length <= BUFFER_BYTES_KEPT) return this.#copies?.of(taken) ?? taken.slice();
    this.#use(new Uint8Array(BUFFER_BYTES_MIN));
    return taken;
  }

  #reserve(count: number): number {
    const at = this.#length;
    this.#length = at + count;
    if (this.#length > this.#bytes.length) {
      const grown = new Uint8Array(
        Math.max(2 * this.#bytes.length, this.#length + BUFFER_BYTES_MIN),
      );
      grown.set(this.#bytes.subarray(0, at));
      this.#use(grown);
    }
    return at;
  }

  #use(bytes: Uint8Array<ArrayBuffer>): void {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}

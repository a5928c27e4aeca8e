/** Reads and writes the big-endian numbers and the byte strings of which AMQP frames consist. */
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { malformed } from '../errors.ts';
import { ItemBudget } from './item-budget.ts';

/** Each method throws AmqpError 'malformed' if there are too few bytes. */
export class ByteReader {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly items: ItemBudget;
  at = 0;

  constructor(bytes: Uint8Array, items = ItemBudget.forInput(bytes)) {
    this.items = items;
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  get left(): number {
    return this.bytes.length - this.at;
  }

  /** Moves on by `length` bytes, and returns the position before them. */
  skip(length: number): number {
    if (length > this.left) throw malformed('a value extends beyond the end of its frame');
    this.at += length;
    return this.at - length;
  }

  uint8(): number {
    return this.bytes[this.skip(1)]!;
  }

  uint16(): number {
    return this.view.getUint16(this.skip(2));
  }

  uint32(): number {
    return this.view.getUint32(this.skip(4));
  }

  /** Returns a view, not a copy. */
  take(length: number): Uint8Array {
    return this.bytes.subarray(this.skip(length), this.at);
  }

  /** Also throws if the bytes are not UTF-8. */
  text(length: number): string {
    const text = textOf(this.take(length));
    if (text === undefined) throw malformed('a string is not UTF-8');
    return text;
  }
}

const FIRST_BYTES = 1024;
/** A writer gives up a larger buffer when it is emptied. */
const KEPT_BYTES_MAX = 256 * 1024;

export class ByteWriter {
  /** An empty writer that nobody is using. */
  static #spare: ByteWriter | undefined;
  length = 0;
  #bytes = new Uint8Array(FIRST_BYTES);
  #view = new DataView(this.#bytes.buffer);

  /** Returns an empty writer, which no other caller gets before `takeAndReturn`. A new writer is expensive. */
  static borrow(): ByteWriter {
    const writer = ByteWriter.#spare ?? new ByteWriter();
    ByteWriter.#spare = undefined;
    return writer;
  }

  /** The view changes when the writer grows. So call `reserve` first. */
  get view(): DataView {
    return this.#view;
  }

  /** Appends `length` bytes with undefined content, and returns their position. */
  reserve(length: number): number {
    const at = this.length;
    this.length += length;
    if (this.length > this.#bytes.length) {
      const old = this.#bytes;
      this.#use(new Uint8Array(Math.max(this.length, 2 * old.length)));
      this.#bytes.set(old.subarray(0, at));
    }
    return at;
  }

  uint8(value: number): void {
    const at = this.reserve(1);
    this.#bytes[at] = value;
  }

  uint16(value: number): void {
    const at = this.reserve(2);
    this.#view.setUint16(at, value);
  }

  uint32(value: number): void {
    const at = this.reserve(4);
    this.#view.setUint32(at, value);
  }

  raw(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length);
    this.#bytes.set(bytes, at);
  }

  /** Writes the number of bytes that `write` appends, in four bytes, and then these bytes. */
  sized(write: () => void): void {
    const at = this.reserve(4);
    write();
    this.#view.setUint32(at, this.length - at - 4);
  }

  /** Returns all bytes, and empties the writer. */
  take(): Uint8Array {
    const { length } = this;
    this.length = 0;
    if (this.#bytes.length <= KEPT_BYTES_MAX) return this.#bytes.slice(0, length);
    const bytes = this.#bytes.subarray(0, length);
    this.#use(new Uint8Array(FIRST_BYTES));
    return bytes;
  }

  /** Like `take`, for a borrowed writer. It must not be used afterwards. */
  takeAndReturn(): Uint8Array {
    ByteWriter.#spare = this;
    return this.take();
  }

  #use(bytes: Uint8Array<ArrayBuffer>): void {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}

/** Returns undefined if the bytes are not UTF-8. */
export function textOf(bytes: Uint8Array): string | undefined {
  const text = utf8Decode(bytes);
  // The decoder puts this character in the place of invalid bytes. But valid text may contain it, too.
  if (!text.includes('\ufffd')) return text;
  return areEqual(utf8Encode(text), bytes) ? text : undefined;
}

export const areEqual = (a: Uint8Array, b: Uint8Array): boolean =>
  a.length === b.length && a.every((byte, at) => byte === b[at]);

export function hexOf(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += DIGITS[byte >> 4]! + DIGITS[byte & 15]!;
  return text;
}

const DIGITS = '0123456789abcdef';

/**
 * Reads the primitive types of Kafka's protocol from one frame. Frames are untrusted input, so the reader checks each
 * length and count before it allocates memory. It also limits the total memory of the decoded values, based on the size
 * of the frame.
 */
import type { Uuid } from '../ids.ts';
import { MalformedFrame } from './malformed-frame.ts';
import { utf8Decode } from './utf8.ts';
import { uuidFromBytes } from './uuid.ts';

/**
 * Slots per byte of a large frame. A slot is the space for one value in an array or object (8 bytes in V8). So the
 * decoded values use at most eight times the size of the frame. Requests with names of usual length need less.
 *
 * Without this limit, a frame with correct lengths could need far more memory than its own size. For example, 100 MiB
 * can contain fifty million structs with an empty name. Each struct has two bytes in the frame, but as objects all
 * structs together need more than 2 GB.
 */
export const SLOTS_PER_BYTE = 1;
/** Minimum limit of slots, whatever the size of the frame: 4 MiB, enough for tens of thousands of short names. */
export const SLOTS_MIN = 524_288;
/**
 * Maximum limit of slots, whatever the size of the frame: 256 MiB. This also keeps arrays below the size at which V8
 * converts them to hash tables.
 */
const SLOTS_MAX = 33_554_432;
/** Kafka limits strings to the range of an int16, also where their length is a varint. */
export const STRING_BYTES_MAX = 32_767;
/**
 * Slots that V8 uses for an object header, an array without its elements, a string, a UUID string and a view of bytes.
 */
export const OBJECT_SLOTS = 3;
const ARRAY_SLOTS = 6;
const STRING_SLOTS = 3;
const UUID_SLOTS = 7;
const BYTES_SLOTS = 14;
/**
 * Maximum length of an array whose elements have no bytes. No declared message has such an array. If a new message
 * has one, a short frame must not create a huge array.
 */
export const EMPTY_ELEMENTS_MAX = 1024;

const TWO_POW_32 = 2 ** 32;

export class Reader {
  /** The name of the message for error messages, such as "MetadataRequest v12". */
  subject = 'frame';
  position = 0;
  /** End of the readable bytes. It changes only while a tagged field is read. */
  private end: number;
  private slotsLeft: number;
  private readonly bytes: Uint8Array;
  private cachedView: DataView | undefined = undefined;

  constructor(
    bytes: Uint8Array,
    slotsPerByte: number = SLOTS_PER_BYTE,
    slotsMax: number = SLOTS_MAX,
  ) {
    this.bytes = bytes;
    this.end = bytes.length;
    this.slotsLeft = Math.min(slotsMax, Math.max(SLOTS_MIN, bytes.length * slotsPerByte));
  }

  get bytesLeft(): number {
    return this.end - this.position;
  }

  /** Made at its first use. A room's record has only varints, and a DataView would cost a fifth of the time to read it. */
  private get view(): DataView {
    const { bytes } = this;
    return (this.cachedView ??= new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
  }

  int8(): number {
    return this.view.getInt8(this.advance(1));
  }

  uint8(): number {
    return this.view.getUint8(this.advance(1));
  }

  int16(): number {
    return this.view.getInt16(this.advance(2));
  }

  uint16(): number {
    return this.view.getUint16(this.advance(2));
  }

  int32(): number {
    return this.view.getInt32(this.advance(4));
  }

  uint32(): number {
    return this.view.getUint32(this.advance(4));
  }

  /** The nearest double. It is exact up to 2^53, and real offsets, ids and timestamps are far below this value. */
  int64(): number {
    const at = this.advance(8);
    return this.view.getInt32(at) * TWO_POW_32 + this.view.getUint32(at + 4);
  }

  float64(): number {
    return this.view.getFloat64(this.advance(8));
  }

  boolean(): boolean {
    return this.bytes[this.advance(1)] !== 0;
  }

  uuid(): Uuid {
    this.charge(UUID_SLOTS);
    return uuidFromBytes(this.bytes, this.advance(16));
  }

  /** Seven bits per byte, lowest bits first; at most 32 bits in five bytes. */
  unsignedVarint(): number {
    let byte = this.bytes[this.advance(1)]!;
    if (byte < 0x80) return byte;
    let value = byte & 0x7f;
    for (let shift = 7; shift <= 28; shift += 7) {
      byte = this.bytes[this.advance(1)]!;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        if (shift === 28 && byte > 0x0f) this.fail('a varint has more than 32 bits');
        return value >>> 0;
      }
    }
    return this.fail('a varint has more than five bytes');
  }

  /** Zigzag encoding, in which small negative numbers are short, too. */
  varint(): number {
    const value = this.unsignedVarint();
    return (value >>> 1) ^ -(value & 1);
  }

  /** A zigzag number of 64 bits in up to ten bytes. Above 2^53 the result is the nearest double. */
  varlong(): number {
    let byte = this.bytes[this.advance(1)]!;
    const sign = byte & 1;
    let magnitude = (byte & 0x7f) >>> 1;
    // `2 ** bits` in each round would take longer than all the rest of a record.
    let weight = 64;
    for (let bits = 6; byte >= 0x80; bits += 7) {
      if (bits > 62) this.fail('a varint has more than ten bytes');
      byte = this.bytes[this.advance(1)]!;
      if (bits === 62 && byte > 1) this.fail('a varint has more than 64 bits');
      magnitude += (byte & 0x7f) * weight;
      weight *= 128;
    }
    return sign === 0 ? magnitude : -magnitude - 1;
  }

  nullableString(): string | null {
    return this.text(this.int16());
  }

  compactNullableString(): string | null {
    return this.text(this.unsignedVarint() - 1);
  }

  /** Returns a view of the frame, not a copy. */
  nullableBytes(): Uint8Array | null {
    const length = this.int32();
    return length < 0 ? null : this.raw(length);
  }

  /** Returns a view of the frame, not a copy. */
  compactNullableBytes(): Uint8Array | null {
    const length = this.unsignedVarint() - 1;
    return length < 0 ? null : this.raw(length);
  }

  /** Returns a view of the next `length` bytes. */
  raw(length: number): Uint8Array {
    const at = this.advance(length);
    this.charge(BYTES_SLOTS);
    // `subarray` would return a Buffer for a Buffer of Node.js.
    return new Uint8Array(this.bytes.buffer, this.bytes.byteOffset + at, length);
  }

  /** Decodes the next `length` bytes as text, without Kafka's limit for the length of a string. */
  utf8(length: number): string {
    if (length === 0) return '';
    this.charge(STRING_SLOTS);
    const at = this.advance(length);
    return utf8Decode(this.bytes, at, at + length);
  }

  skip(length: number): void {
    this.advance(length);
  }

  /**
   * Reads the length of an array; -1 for null. `elementBytesMin` is the size of the smallest possible element in the
   * frame. `elementSlots` is the memory of each element without its strings and arrays.
   */
  arrayLength(elementBytesMin: number, elementSlots: number): number {
    return this.count(this.int32(), elementBytesMin, elementSlots);
  }

  compactArrayLength(elementBytesMin: number, elementSlots: number): number {
    return this.count(this.unsignedVarint() - 1, elementBytesMin, elementSlots);
  }

  /** Refuses an impossible length and charges the memory of the array. Negative lengths mean null. */
  private count(count: number, elementBytesMin: number, elementSlots: number): number {
    if (count <= 0) return count < 0 ? -1 : 0;
    if (
      elementBytesMin === 0 ? count > EMPTY_ELEMENTS_MAX : count * elementBytesMin > this.bytesLeft
    ) {
      this.fail(
        `expected ${count} elements of at least ${elementBytesMin} bytes, but found only ${this.bytesLeft} bytes`,
      );
    }
    this.charge(ARRAY_SLOTS + count * elementSlots);
    return count;
  }

  /** Subtracts slots from the limit of the frame. */
  charge(slots: number): void {
    this.slotsLeft -= slots;
    if (this.slotsLeft < 0) {
      this.fail(`the frame of ${this.bytes.length} bytes contains too many values`);
    }
  }

  /** Restricts reading to the next `length` bytes. Pass the result to `leave` to end the restriction. */
  enter(length: number): number {
    const outerEnd = this.end;
    if (length > outerEnd - this.position) this.tooShort(length);
    this.end = this.position + length;
    return outerEnd;
  }

  /** Ends the restriction of `enter`. All restricted bytes must have been read. */
  leave(outerEnd: number): void {
    if (this.position !== this.end)
      this.fail(`unexpected bytes in a tagged field: ${this.bytesLeft}`);
    this.end = outerEnd;
  }

  fail(reason: string): never {
    throw new MalformedFrame(
      `${this.subject}: ${reason} (byte ${this.position} of ${this.bytes.length})`,
    );
  }

  private text(length: number): string | null {
    if (length < 0) return null;
    if (length > STRING_BYTES_MAX) this.fail(`a string has ${length} bytes, which is too long`);
    return this.utf8(length);
  }

  private advance(length: number): number {
    const at = this.position;
    if (length > this.end - at) this.tooShort(length);
    this.position = at + length;
    return at;
  }

  private tooShort(length: number): never {
    return this.fail(`expected ${length} bytes, but found only ${this.bytesLeft}`);
  }
}

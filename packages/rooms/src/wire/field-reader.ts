/**
 * Reads the fields that records.ts writes, from untrusted bytes. The `Reader` of Kafka's protocol could do that, but a
 * page would download all its methods.
 */
import { MalformedFrame } from '@odradek/protocol/malformed-frame';

export class FieldReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get bytesLeft(): number {
    return this.#bytes.length - this.#at;
  }

  /** An unsigned varint. */
  count(bytesMax = 5): number {
    for (let index = 0, value = 0, weight = 1; index < bytesMax; index++, weight *= 128) {
      const byte = this.#bytes[this.#advance(1)]!;
      value += (byte & 0x7f) * weight;
      if (byte < 0x80) return value;
    }
    return this.fail('a varint is too long');
  }

  /** A zigzag varint. The sign is taken off first, because twice a safe integer may not be exact. */
  varlong(): number {
    const first = this.#bytes[this.#advance(1)]!;
    const magnitude = ((first & 0x7f) >> 1) + (first < 0x80 ? 0 : 64 * this.count(9));
    return first & 1 ? -magnitude - 1 : magnitude;
  }

  /** A view of the bytes. It is never a `Buffer`, whose `slice` would not copy. */
  field(): Uint8Array | null {
    const length = this.count() - 1;
    const { buffer, byteOffset } = this.#bytes;
    return length < 0 ? null : new Uint8Array(buffer, byteOffset + this.#advance(length), length);
  }

  fail(reason: string): never {
    throw new MalformedFrame(`frame: ${reason} (byte ${this.#at} of ${this.#bytes.length})`);
  }

  #advance(length: number): number {
    if (length > this.bytesLeft)
      this.fail(`expected ${length} bytes, but found only ${this.bytesLeft}`);
    return (this.#at += length) - length;
  }
}

/** Collects the received bytes of a connection until they contain a whole frame. */
import { joined } from '@odradek/ports/joined';

export class Input {
  #chunks: Uint8Array[] = [];
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** The chunk must not change afterwards, because frames are views of it. */
  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
  }

  /** Returns a buffer that begins with the next `length` bytes. Undefined if they have not all arrived. */
  peek(length: number): Uint8Array | undefined {
    if (this.#length < length) return undefined;
    if (this.#chunks[0]!.length < length) this.#chunks = [joined(this.#chunks)];
    return this.#chunks[0];
  }

  /** Removes the next `length` bytes and returns them. Undefined if they have not all arrived. */
  take(length: number): Uint8Array | undefined {
    const bytes = this.peek(length);
    if (bytes === undefined) return undefined;
    if (bytes.length === length) this.#chunks.shift();
    else this.#chunks[0] = bytes.subarray(length);
    this.#length -= length;
    return bytes.subarray(0, length);
  }
}

export const uint32At = (bytes: Uint8Array, at: number): number =>
  ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;

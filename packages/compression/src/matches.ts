/**
 * Code shared by the LZ4 and snappy codecs. Both formats describe data as a sequence of literals and matches, and
 * differ in how they encode them. A literal is a run of bytes stored unchanged, and a match refers to bytes that
 * occurred at most 64 KiB earlier. This module has the functions that find matches, and those that copy literals and
 * matches.
 */

/** In both formats a shorter match would save nothing. */
export const MATCH_BYTES_MIN = 4;

const HASH_BITS_MAX = 14;
/** Up to this length a loop is faster than a call of a built-in method. */
const LOOP_BYTES_MAX = 32;

/** The last position of each hash of four bytes. A codec uses one table for all its blocks. */
export class MatchTable {
  readonly #positions = new Int32Array(1 << HASH_BITS_MAX);
  #shift = 32 - HASH_BITS_MAX;
  /** Positions are stored relative to `#base`, which is one less than the start of the block. So 0 means "none". */
  #base = 0;

  /** Clears the table for a block of `length` bytes that begins at `start`. */
  reset(start: number, length: number): void {
    const bits = Math.max(8, Math.min(HASH_BITS_MAX, 32 - Math.clz32(length)));
    this.#shift = 32 - bits;
    this.#base = start - 1;
    this.#positions.fill(0, 0, 1 << bits);
  }

  /**
   * Returns the last position of these four bytes, and stores `at` as the new one. If there was none, returns a
   * position in front of the block. Other bytes can have the same hash, so the caller must compare the bytes.
   */
  swap(word: number, at: number): number {
    const slot = Math.imul(word, 0x9e3779b1) >>> this.#shift;
    const before = this.#positions[slot]! + this.#base;
    this.#positions[slot] = at - this.#base;
    return before;
  }
}

export function readInt32LE(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}

/** Returns the end of the match: the first position from `at` on whose byte differs, or `end`. */
export function matchEnd(bytes: Uint8Array, before: number, at: number, end: number): number {
  while (at < end && bytes[before] === bytes[at]) {
    before++;
    at++;
  }
  return at;
}

export function copyLiterals(
  from: Uint8Array,
  start: number,
  length: number,
  to: Uint8Array,
  at: number,
): void {
  if (length > LOOP_BYTES_MAX) to.set(from.subarray(start, start + length), at);
  else for (let index = 0; index < length; index++) to[at + index] = from[start + index]!;
}

/** Copies `length` bytes to `at`, starting `distance` bytes in front of it. If they reach beyond `at`, they repeat. */
export function copyMatch(bytes: Uint8Array, at: number, distance: number, length: number): void {
  if (length <= LOOP_BYTES_MAX) {
    for (const end = at + length; at < end; at++) bytes[at] = bytes[at - distance]!;
  } else if (distance === 1) {
    bytes.fill(bytes[at - 1]!, at, at + length);
  } else {
    // Each step can copy more bytes than the previous one, because it also copies the bytes that are already there.
    const from = at - distance;
    for (let done = 0; done < length;) {
      const piece = Math.min(distance + done, length - done);
      bytes.copyWithin(at + done, from, from + piece);
      done += piece;
    }
  }
}

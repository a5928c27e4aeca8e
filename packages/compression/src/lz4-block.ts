/**
 * Compresses and decompresses LZ4 blocks (github.com/lz4/lz4, doc/lz4_Block_format.md). A block is a list of sequences.
 * Each sequence consists of literal bytes and a match. A match is a copy of earlier bytes, and is stored as a distance
 * and a length.
 */
import { corrupt } from './errors.ts';
import { MATCH_BYTES_MIN, copyLiterals, copyMatch, readInt32LE, matchEnd } from './matches.ts';
import type { MatchTable } from './matches.ts';

/** The last bytes of a block are always literals. */
const LAST_LITERALS_BYTES = 5;
/** No match starts in the last bytes of a block. */
const MATCH_START_MARGIN_BYTES = 12;
const DISTANCE_MAX = 65535;
/** After 2^6 misses in a row, the search for matches starts to skip bytes. So incompressible data costs little time. */
const SKIP_SHIFT = 6;

/** The largest size of the compressed block for `length` bytes. Data without repetitions grows. */
export function lz4BlockBytesMax(length: number): number {
  return length + Math.ceil(length / 255) + 16;
}

/** The result of `lz4Decompress` if the output does not fit. */
export const OUTPUT_FULL = -1;

/** The largest number of bytes that one byte of a block can produce: each further byte of a length adds 255 at most. */
export const LZ4_EXPANSION_MAX = 255;

/**
 * Compresses the bytes [start, end) of `from` as one block and writes the block to `to`, starting at `outAt`. `to` must
 * have enough room (see lz4BlockBytesMax). Returns the position after the block.
 */
export function lz4Compress(
  from: Uint8Array,
  start: number,
  end: number,
  to: Uint8Array,
  outAt: number,
  table: MatchTable,
): number {
  const matchStartEnd = end - MATCH_START_MARGIN_BYTES;
  const matchesEnd = end - LAST_LITERALS_BYTES;
  table.reset(start, end - start);
  let literalsStart = start;
  let inAt = start;
  let misses = 1 << SKIP_SHIFT;
  while (inAt < matchStartEnd) {
    const word = readInt32LE(from, inAt);
    const candidate = table.swap(word, inAt);
    if (
      candidate < start ||
      inAt - candidate > DISTANCE_MAX ||
      readInt32LE(from, candidate) !== word
    ) {
      inAt += misses++ >>> SKIP_SHIFT;
      continue;
    }
    misses = 1 << SKIP_SHIFT;
    const matched = matchEnd(from, candidate + MATCH_BYTES_MIN, inAt + MATCH_BYTES_MIN, matchesEnd);
    const matchLength = matched - inAt - MATCH_BYTES_MIN;
    outAt = writeLiterals(from, literalsStart, inAt, to, outAt, matchLength);
    to[outAt++] = inAt - candidate;
    to[outAt++] = (inAt - candidate) >> 8;
    if (matchLength >= 15) outAt = writeLength(to, outAt, matchLength - 15);
    inAt = literalsStart = matched;
    // The last bytes of a match are likely to occur again.
    if (inAt < matchStartEnd) table.swap(readInt32LE(from, inAt - 2), inAt - 2);
  }
  return writeLiterals(from, literalsStart, end, to, outAt, 0);
}

function writeLiterals(
  from: Uint8Array,
  start: number,
  end: number,
  to: Uint8Array,
  outAt: number,
  matchLength: number,
): number {
  const length = end - start;
  to[outAt++] = (Math.min(length, 15) << 4) | Math.min(matchLength, 15);
  if (length >= 15) outAt = writeLength(to, outAt, length - 15);
  copyLiterals(from, start, length, to, outAt);
  return outAt + length;
}

function writeLength(to: Uint8Array, outAt: number, rest: number): number {
  for (; rest >= 255; rest -= 255) to[outAt++] = 255;
  to[outAt] = rest;
  return outAt + 1;
}

/**
 * Decompresses the block [start, end) of `from` into `to`, starting at `outAt`. Matches may refer to output from
 * `outStart` on. `outStart` is lower than `outAt` if blocks depend on earlier blocks. Returns the position after the
 * output, or OUTPUT_FULL if the output would go beyond `outEnd`. Throws CompressionError if the block is corrupt.
 */
export function lz4Decompress(
  from: Uint8Array,
  start: number,
  end: number,
  to: Uint8Array,
  outStart: number,
  outAt: number,
  outEnd: number,
): number {
  let inAt = start;
  while (inAt < end) {
    const token = from[inAt++]!;
    let length = token >>> 4;
    if (length === 15) {
      let more = 255;
      while (more === 255 && inAt < end) length += more = from[inAt++]!;
    }
    if (length > end - inAt) throw corrupt('LZ4 literals go beyond the end of their block');
    if (length > outEnd - outAt) return OUTPUT_FULL;
    copyLiterals(from, inAt, length, to, outAt);
    inAt += length;
    outAt += length;
    if (inAt === end) return outAt;

    if (end - inAt < 2) throw corrupt('an LZ4 block ends within a match');
    const distance = from[inAt]! | (from[inAt + 1]! << 8);
    inAt += 2;
    length = (token & 15) + MATCH_BYTES_MIN;
    if (length === 15 + MATCH_BYTES_MIN) {
      let more = 255;
      while (more === 255 && inAt < end) length += more = from[inAt++]!;
    }
    if (distance === 0 || distance > outAt - outStart)
      throw corrupt('an LZ4 match refers to data before the start');
    if (length > outEnd - outAt) return OUTPUT_FULL;
    copyMatch(to, outAt, distance, length);
    outAt += length;
  }
  throw corrupt('an LZ4 block ends without literals');
}

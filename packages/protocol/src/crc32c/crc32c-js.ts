/**
 * Calculates CRC-32C in plain JavaScript, eight bytes per step. This implementation needs no loading or compiling, and
 * is the fallback where neither the native implementation nor the WebAssembly one is available.
 */
import { slicingTables } from './crc32c.ts';
import type { Crc32c } from './crc32c.ts';

/** The tables need 8 KiB. The first call creates them, so the import costs nothing. */
let tables: Int32Array | undefined;

/**
 * In measurements, this function is faster than the native implementation for inputs below 100 bytes. For inputs of
 * 16 KiB, the native implementation is five times as fast.
 */
export const crc32cJs: Crc32c = (bytes, seed = 0) => {
  const t = (tables ??= slicingTables(8));
  const end = bytes.length;
  const blocksEnd = end - (end % 8);
  let crc = ~seed;
  let at = 0;
  for (; at < blocksEnd; at += 8) {
    crc =
      t[1792 + ((crc ^ bytes[at]!) & 0xff)]! ^
      t[1536 + (((crc >>> 8) ^ bytes[at + 1]!) & 0xff)]! ^
      t[1280 + (((crc >>> 16) ^ bytes[at + 2]!) & 0xff)]! ^
      t[1024 + ((crc >>> 24) ^ bytes[at + 3]!)]! ^
      t[768 + bytes[at + 4]!]! ^
      t[512 + bytes[at + 5]!]! ^
      t[256 + bytes[at + 6]!]! ^
      t[bytes[at + 7]!]!;
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ t[(crc ^ bytes[at]!) & 0xff]!;
  return ~crc >>> 0;
};

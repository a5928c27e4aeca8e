/** The common parts of the CRC-32C implementations: the function type, the polynomial and the lookup tables. */

/**
 * CRC-32C (Castagnoli, RFC 3720 appendix B.4) of `bytes` as an unsigned 32-bit number. `seed` is the result for the
 * preceding bytes, or 0 at the start. The type is the same as in the ports package.
 */
export type Crc32c = (bytes: Uint8Array, seed?: number) => number;

/** The Castagnoli polynomial in reversed bit order, because CRC-32C shifts right. */
export const CASTAGNOLI = 0x82f63b78;

/**
 * `count` consecutive tables with 256 entries each. Entry [k][b] is the register after byte b and k zero bytes. So a
 * step over n bytes consists of n lookups combined by XOR ("slicing", Kounavis and Berry 2005). The entries are
 * signed, because V8 stores int32 values without boxing.
 */
export function slicingTables(count: number): Int32Array {
  const tables = new Int32Array(256 * count);
  for (let byte = 0; byte < 256; byte++) {
    let register = byte;
    for (let bit = 0; bit < 8; bit++)
      register = register & 1 ? (register >>> 1) ^ CASTAGNOLI : register >>> 1;
    tables[byte] = register;
  }
  for (let at = 256; at < tables.length; at++) {
    const before = tables[at - 256]!;
    tables[at] = (before >>> 8) ^ tables[before & 0xff]!;
  }
  return tables;
}

/** Unpacks a piece. rank-model.ts explains the format. */
import {
  CERTAIN,
  HEADER_BYTES,
  INTERVAL_MAX,
  SLOTS,
  TOP_BYTE_SHIFT,
  UNLIKELY,
  WIDTH_MAX,
  allBytes,
  evenChances,
} from './rank-model.ts';

/** @param base64 - a result of `pack` */
export function unpack(base64: string): Uint8Array<ArrayBuffer> {
  const binary = atob(base64);
  const packed = new Uint8Array(binary.length + 1);
  for (let at = 0; at < binary.length; at++) packed[at] = binary.charCodeAt(at);
  const header = new DataView(packed.buffer);
  const sorted = new Uint8Array(header.getUint32(0));
  decode(packed, header.getUint32(HEADER_BYTES) >>> 2, sorted);
  return unsorted(sorted, header.getUint32(4));
}

/**
 * Does the steps of `RankModel` and of the coder in pack.ts backwards. It is one loop with local variables, because it
 * runs a million times before a broker can start.
 *
 * @param value - the first 30 bits of the code
 */
function decode(packed: Uint8Array, value: number, sorted: Uint8Array): void {
  const recent = allBytes();
  const byHistory = evenChances();
  const byByte = evenChances();
  let position = HEADER_BYTES + 3;
  let low = 0;
  let high = INTERVAL_MAX;
  let history = 0;
  for (let at = 0; at < sorted.length; at++) {
    const historyRow = history * SLOTS;
    const byteRow = recent[0]! * SLOTS;
    let width = 0;
    let rank = 0;
    // `rank` stays 0 until its width is known.
    for (let slot = 0; ;) {
      const ofHistory = byHistory[historyRow + slot]!;
      const ofByte = byByte[byteRow + slot]!;
      const middle = (low + Math.imul((high - low) >> 12, (ofHistory + ofByte) >> 5)) | 0;
      const bit = (value - middle - 1) >>> 31;
      const target = UNLIKELY + (-bit & (CERTAIN - UNLIKELY));
      byHistory[historyRow + slot] = ofHistory + ((target - ofHistory) >> 6);
      byByte[byteRow + slot] = ofByte + ((target - ofByte) >> 4);
      if (bit === 1) high = middle;
      else low = middle + 1;
      while ((low ^ high) >> TOP_BYTE_SHIFT === 0) {
        low = (low << 8) & INTERVAL_MAX;
        high = ((high << 8) | 255) & INTERVAL_MAX;
        const next = ((packed[position]! & 3) << 6) | (packed[++position]! >> 2);
        value = ((value << 8) | next) & INTERVAL_MAX;
      }
      if (rank > 0) rank = 2 * rank + bit;
      else if (bit === 1 && ++width < WIDTH_MAX) {
        slot = width;
        continue;
      } else if (width === 0) break;
      else rank = 1;
      if (rank >> (width - 1) > 0) break;
      slot = WIDTH_MAX + (1 << (width - 1)) + rank;
    }
    history = ((history << 2) | (width < 3 ? width : 3)) & 255;
    const byte = recent[rank]!;
    for (; rank > 0; rank--) recent[rank] = recent[rank - 1]!;
    sorted[at] = recent[0] = byte;
  }
}

/** Reverses the Burrows-Wheeler transform. `row` is the place of the text among its sorted rotations. */
function unsorted(sorted: Uint8Array, row: number): Uint8Array<ArrayBuffer> {
  const { length } = sorted;
  const firstRows = new Int32Array(257);
  for (let at = 0; at < length; at++) firstRows[sorted[at]! + 1]! += 1;
  for (let byte = 1; byte < 256; byte++) firstRows[byte]! += firstRows[byte - 1]!;
  const nextRows = new Int32Array(length);
  for (let at = 0; at < length; at++) nextRows[firstRows[sorted[at]!]!++] = at;
  const text = new Uint8Array(length);
  for (let at = 0; at < length; at++) text[at] = sorted[(row = nextRows[row]!)]!;
  return text;
}

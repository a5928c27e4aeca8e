/** Unpacks a piece. rank-model.ts explains the format. */
import { HEADER_BYTES, INTERVAL_MAX, RankModel, TOP_BYTE_SHIFT, split } from './rank-model.ts';

/** @param base64 - a result of `pack` */
export function unpack(base64: string): Uint8Array<ArrayBuffer> {
  const packed = atob(base64);
  let position = 0;
  const nextByte = (): number => packed.charCodeAt(position++) || 0;
  const nextInt = (): number =>
    (nextByte() << 24) | (nextByte() << 16) | (nextByte() << 8) | nextByte();
  const sorted = new Uint8Array(nextInt());
  const row = nextInt();
  let low = 0;
  let high = INTERVAL_MAX;
  // The interval has two bits less than four bytes, so the last two bits of each byte wait for the next byte.
  let value = nextInt() >>> 2;
  let last = packed.charCodeAt(HEADER_BYTES + 3);
  const model = new RankModel((chance) => {
    const middle = split(low, high, chance);
    const bit = value <= middle;
    if (bit) high = middle;
    else low = middle + 1;
    while ((low ^ high) >> TOP_BYTE_SHIFT === 0) {
      low = (low << 8) & INTERVAL_MAX;
      high = ((high << 8) | 255) & INTERVAL_MAX;
      value = ((value << 8) | ((last & 3) << 6) | ((last = nextByte()) >> 2)) & INTERVAL_MAX;
    }
    return bit;
  });
  for (let at = 0; at < sorted.length; at++) sorted[at] = model.code(0);
  return unsorted(sorted, row);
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

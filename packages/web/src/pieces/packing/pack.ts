/** Packs a piece when the package is built. rank-model.ts explains the format. */
import { HEADER_BYTES, INTERVAL_MAX, RankModel, TOP_BYTE_SHIFT } from './rank-model.ts';

/** Returns Base64. */
export function pack(text: Uint8Array): string {
  const rotations = sortedRotations(text);
  const header = new DataView(new ArrayBuffer(HEADER_BYTES));
  header.setUint32(0, text.length);
  header.setUint32(4, rotations.indexOf(0));
  let packed = String.fromCharCode(...new Uint8Array(header.buffer));
  let low = 0;
  let high = INTERVAL_MAX;
  const writeTopByte = (): void => {
    packed += String.fromCharCode(low >> TOP_BYTE_SHIFT);
    low = (low << 8) & INTERVAL_MAX;
    high = ((high << 8) | 255) & INTERVAL_MAX;
  };
  const model = new RankModel((chance, bit) => {
    const middle = low + ((high - low) >> 12) * chance;
    if (bit) high = middle;
    else low = middle + 1;
    while ((low ^ high) >> TOP_BYTE_SHIFT === 0) writeTopByte();
  });
  for (const start of rotations) model.code(text.at(start - 1)!);
  for (let written = 0; written < 4; written++) writeTopByte();
  return btoa(packed);
}

/** Returns the positions at which the rotations begin. The time grows with the length of repeated passages. */
function sortedRotations(text: Uint8Array): Uint32Array {
  const { length } = text;
  const twice = new Uint8Array(2 * length);
  twice.set(text);
  twice.set(text, length);
  return Uint32Array.from(text, (_, start) => start).sort((a, b) => {
    let same = 0;
    while (same < length - 1 && twice[a + same] === twice[b + same]) same += 1;
    return twice[a + same]! - twice[b + same]!;
  });
}

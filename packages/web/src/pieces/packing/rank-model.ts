/**
 * The pieces of a worker are packed as bzip2 packs files, which makes program text 18 % smaller than gzip does:
 *
 * 1. The Burrows-Wheeler transform sorts the bytes by the text that follows them. Equal bytes then stand together.
 * 2. Each byte is replaced by its *rank*: the number of different bytes since its last occurrence (move-to-front).
 * 3. An arithmetic coder writes the bits of the ranks. A bit that was predicted well takes much less than one bit.
 *
 * This file has the predictions, which unpack.ts must make alike. The format is never stored: a piece and
 * the code that unpacks it come from the same build.
 */

/** The length of the text, and the row of the text among its sorted rotations. */
export const HEADER_BYTES = 8;
/** The coder's interval has 30 bits, so that all its numbers are small integers for the engine. */
export const INTERVAL_MAX = 2 ** 30 - 1;
/** The top byte of the interval begins at this bit. */
export const TOP_BYTE_SHIFT = 22;

/** Writes a bit. `chance` is that of a 1, of 4096. */
export type CodeBit = (chance: number, bit: boolean) => void;

export const SLOTS = 264;
const EVEN = 32_768;
export const CERTAIN = 65_535;
/** Above zero, because a bit without any chance would take the whole interval. */
export const UNLIKELY = 128;

export const WIDTH_MAX = 8;

export const allBytes = (): Uint8Array => Uint8Array.from({ length: 256 }, (_, byte) => byte);
export const evenChances = (): Uint16Array => new Uint16Array(256 * SLOTS).fill(EVEN);

export class RankModel {
  /** All bytes, the most recent one first. */
  readonly #recent = allBytes();
  readonly #codeBit: CodeBit;
  readonly #byHistory = evenChances();
  readonly #byByte = evenChances();
  /** How large the last four ranks were, in two bits each. */
  #history = 0;

  constructor(codeBit: CodeBit) {
    this.#codeBit = codeBit;
  }

  /** Codes the rank of a byte as its number of bits, and then these bits without the leading 1. */
  code(byte: number): void {
    const recent = this.#recent;
    const rank = recent.indexOf(byte);
    const width = 32 - Math.clz32(rank);
    for (let slot = 0; slot <= width && slot < WIDTH_MAX; slot++) this.#bit(slot, slot < width);
    for (let at = width - 2; at >= 0; at--)
      this.#bit(WIDTH_MAX + (1 << (width - 1)) + (rank >> (at + 1)), (rank >> at) % 2 === 1);
    this.#history = ((this.#history << 2) | Math.min(width, 3)) & 255;
    recent.copyWithin(1, 0, rank)[0] = byte;
  }

  /** Averages two predictions. That from the last byte learns faster. */
  #bit(slot: number, bit: boolean): void {
    const historyAt = this.#history * SLOTS + slot;
    const byteAt = this.#recent[0]! * SLOTS + slot;
    const byHistory = this.#byHistory[historyAt]!;
    const byByte = this.#byByte[byteAt]!;
    this.#codeBit((byHistory + byByte) >> 5, bit);
    const target = bit ? CERTAIN : UNLIKELY;
    this.#byHistory[historyAt] = byHistory + ((target - byHistory) >> 6);
    this.#byByte[byteAt] = byByte + ((target - byByte) >> 4);
  }
}

/**
 * The pieces of a worker are packed as bzip2 packs files, which makes program text 18 % smaller than gzip does:
 *
 * 1. The Burrows-Wheeler transform sorts the bytes by the text that follows them. Equal bytes then stand together.
 * 2. Each byte is replaced by its *rank*: the number of different bytes since its last occurrence (move-to-front).
 * 3. An arithmetic coder writes the bits of the ranks. A bit that was predicted well takes much less than one bit.
 *
 * This file has the predictions, which packing and unpacking must make alike. The format is never stored: a piece and
 * the code that unpacks it come from the same build.
 */

/** The length of the text, and the row of the text among its sorted rotations. */
export const HEADER_BYTES = 8;
/** The coder's interval has 30 bits, so that all its numbers are small integers for the engine. */
export const INTERVAL_MAX = 2 ** 30 - 1;
/** The top byte of the interval begins at this bit. */
export const TOP_BYTE_SHIFT = 22;

/** Packing writes `bit` and returns it. Unpacking returns the bit that it reads. `chance` is that of a 1, of 4096. */
export type CodeBit = (chance: number, bit: boolean) => boolean;

/** Returns the highest number that stands for a 1. */
export const split = (low: number, high: number, chance: number): number =>
  low + ((high - low) >> 12) * chance;

const SLOTS = 512;
const EVEN = 32_768;
const CERTAIN = 65_535;
/** Above zero, because a bit without any chance would take the whole interval. */
const UNLIKELY = 128;

export class RankModel {
  /** All bytes, the most recent one first. */
  readonly recent = Uint8Array.from({ length: 256 }, (_, byte) => byte);
  readonly #codeBit: CodeBit;
  readonly #byHistory = new Uint16Array(256 * SLOTS).fill(EVEN);
  readonly #byByte = new Uint16Array(256 * SLOTS).fill(EVEN);
  /** How large the last four ranks were, in two bits each. */
  #history = 0;

  constructor(codeBit: CodeBit) {
    this.#codeBit = codeBit;
  }

  /** Codes a rank as its number of bits and then these bits, and returns the byte. Unpacking passes any rank. */
  code(rank: number): number {
    const { recent } = this;
    let width = 0;
    while (width < 8 && this.#bit(width, rank >> width > 0)) width += 1;
    let coded = Math.min(width, 1);
    for (let at = width - 2; at >= 0; at--)
      coded = 2 * coded + Number(this.#bit(8 + (1 << (width - 1)) + coded, (rank >> at) % 2 === 1));
    this.#history = ((this.#history << 2) | Math.min(width, 3)) & 255;
    const byte = recent[coded]!;
    for (let at = coded; at > 0; at--) recent[at] = recent[at - 1]!;
    return (recent[0] = byte);
  }

  /** Averages two predictions. That from the last byte learns faster. */
  #bit(slot: number, bit: boolean): boolean {
    const historyAt = this.#history * SLOTS + slot;
    const byteAt = this.recent[0]! * SLOTS + slot;
    const byHistory = this.#byHistory[historyAt]!;
    const byByte = this.#byByte[byteAt]!;
    const coded = this.#codeBit((byHistory + byByte) >> 5, bit);
    const target = coded ? CERTAIN : UNLIKELY;
    this.#byHistory[historyAt] = byHistory + ((target - byHistory) >> 6);
    this.#byByte[byteAt] = byByte + ((target - byByte) >> 4);
    return coded;
  }
}

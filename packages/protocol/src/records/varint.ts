/**
 * Reads and writes the variable-length integers (varints) in records. These integers use the zigzag encoding of
 * Protocol Buffers (KIP-98).
 */
const TWO_TO_27 = 134217728;

/**
 * Reads varints without a check for the end of the buffer. Every record contains several varints, so reading must be
 * fast.
 *
 * Instead, the caller checks the position `at` after reading. If bytes were missing, `at` is greater than the length of
 * the buffer. If a number had too many bytes, `at` is infinite.
 */
export class RecordCursor {
  readonly bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at: number) {
    this.bytes = bytes;
    this.at = at;
  }

  /** Reads an int32: a size, a count or an offset delta. It has at most five bytes. */
  varint(): number {
    const first = this.bytes[this.at++]!;
    if (first < 0x80) return (first >>> 1) ^ -(first & 1);
    return this.#longVarint(first);
  }

  #longVarint(first: number): number {
    const { bytes } = this;
    let value = first & 0x7f;
    for (let shift = 7; shift <= 28; shift += 7) {
      const byte = bytes[this.at++]!;
      value |= (byte & 0x7f) << shift;
      if ((byte & 0x80) === 0) return (value >>> 1) ^ -(value & 1);
    }
    this.at = Infinity;
    return 0;
  }

  /**
   * Reads an int64: a timestamp delta. It has at most ten bytes. The result is exact within ±2^53, and the nearest
   * double outside this range.
   */
  varlong(): number {
    const first = this.bytes[this.at++]!;
    if (first < 0x80) return (first >>> 1) ^ -(first & 1);
    return this.#longVarlong(first);
  }

  #longVarlong(first: number): number {
    const { bytes } = this;
    let low = first & 0x7f;
    for (let shift = 7; shift <= 21; shift += 7) {
      const byte = bytes[this.at++]!;
      low |= (byte & 0x7f) << shift;
      if ((byte & 0x80) === 0) return (low >>> 1) ^ -(low & 1);
    }
    // Above 28 bits the calculation uses doubles. The sign is bit 0, so the magnitude is high * 2^27 + low / 2.
    let high = 0;
    let weight = 1;
    for (let count = 4; count < 10; count++) {
      const byte = bytes[this.at++]!;
      high += (byte & 0x7f) * weight;
      weight *= 128;
      if ((byte & 0x80) === 0) {
        // 36 of the 64 bits are above the low 28 bits. Like Java, this ignores further bits in the tenth byte.
        const magnitude = (high % 68719476736) * TWO_TO_27 + (low >>> 1);
        return low & 1 ? -magnitude - 1 : magnitude;
      }
    }
    this.at = Infinity;
    return 0;
  }
}

export function varintBytes(value: number): number {
  const zigzag = ((value << 1) ^ (value >> 31)) >>> 0;
  return zigzag < 0x80
    ? 1
    : zigzag < 0x4000
      ? 2
      : zigzag < 0x200000
        ? 3
        : zigzag < 0x10000000
          ? 4
          : 5;
}

/** Returns the position after the number. */
export function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  let zigzag = ((value << 1) ^ (value >> 31)) >>> 0;
  while (zigzag >= 0x80) {
    bytes[at++] = zigzag | 0x80;
    zigzag >>>= 7;
  }
  bytes[at] = zigzag;
  return at + 1;
}

/** The value must be a safe integer. */
export function varlongBytes(value: number): number {
  if (value === (value | 0)) return varintBytes(value);
  // The zigzag number has one bit more than the magnitude, and each byte contains seven bits.
  let magnitude = value < 0 ? -(value + 1) : value;
  let count = 1;
  for (
    magnitude = Math.floor(magnitude / 64);
    magnitude >= 1;
    magnitude = Math.floor(magnitude / 128)
  )
    count++;
  return count;
}

/** The value must be a safe integer. Returns the position after the number. */
export function writeVarlong(bytes: Uint8Array, at: number, value: number): number {
  if (value === (value | 0)) return writeVarint(bytes, at, value);
  const sign = value < 0 ? 1 : 0;
  let magnitude = sign ? -(value + 1) : value;
  // The zigzag number can be up to 2^54 and would not be exact. So its lowest seven bits are calculated from six bits
  // of the magnitude and the sign.
  let seven = (magnitude % 64) * 2 + sign;
  magnitude = Math.floor(magnitude / 64);
  while (magnitude >= 1) {
    bytes[at++] = seven | 0x80;
    seven = magnitude % 128;
    magnitude = Math.floor(magnitude / 128);
  }
  bytes[at] = seven;
  return at + 1;
}

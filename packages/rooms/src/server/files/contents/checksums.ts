/** The CRC-32C of each block. It finds damage in the store at a fraction of the cost of SHA-256, but proves nothing about an upload. */
import type { Crc32c } from '@odradek/ports';
import { utf8Encode } from '@odradek/protocol/core';
import type { Part } from './layout.ts';

export const CHECKSUM_BYTES = 4;

/** It also covers the block's place, so a block does not pass in another part or at another index, even with its checksum. */
export const checksumOf = (
  crc32c: Crc32c,
  part: Part,
  index: number,
  pieces: readonly Uint8Array[],
): number =>
  pieces.reduce((sum, piece) => crc32c(piece, sum), crc32c(utf8Encode(`${part.hash}-${index}`)));

export function encodeChecksums(
  crc32c: Crc32c,
  part: Part,
  blocks: readonly Uint8Array[],
): Uint8Array {
  const view = new DataView(new ArrayBuffer(blocks.length * CHECKSUM_BYTES));
  for (const [index, block] of blocks.entries())
    view.setUint32(index * CHECKSUM_BYTES, checksumOf(crc32c, part, index, [block]));
  return new Uint8Array(view.buffer);
}

/** Undefined if the bytes end before it, as in a part of format 1. */
export function checksumAt(checksums: Uint8Array, index: number): number | undefined {
  const at = index * CHECKSUM_BYTES;
  if (at + CHECKSUM_BYTES > checksums.length) return undefined;
  return new DataView(checksums.buffer, checksums.byteOffset).getUint32(at);
}

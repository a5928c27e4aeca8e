/**
 * While batches are replaced in place, `compaction-swap` has their new bytes, so that the next open can write them again.
 * A version that cannot do so refuses this content, and so never reads a torn batch or leaves outdated patches behind.
 *
 *   "1\n"
 *   CRC-32C of everything after it      uint32
 *   base offset of the segment          int64
 *   for each batch: its position        uint32, and then the batch
 */
import type { Crc32c, FilePatch } from '@odradek/ports';
import { BatchView, offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { readInt64, writeInt64 } from '../int64.ts';

const VERSION = 0x310a;
const CRC_AT = 2;
const OFFSET_AT = 6;
const PATCHES_AT = 14;
const POSITION_BYTES = 4;

export interface SegmentPatches {
  readonly baseOffset: Offset;
  readonly patches: readonly FilePatch[];
}

export function encodePatches({ baseOffset, patches }: SegmentPatches, crc32c: Crc32c): Uint8Array {
  const file = new Uint8Array(
    patches.reduce((sum, { bytes }) => sum + POSITION_BYTES + bytes.length, PATCHES_AT),
  );
  const view = new DataView(file.buffer);
  view.setUint16(0, VERSION);
  writeInt64(view, OFFSET_AT, baseOffset);
  let at = PATCHES_AT;
  for (const { position, bytes } of patches) {
    view.setUint32(at, position);
    file.set(bytes, at + POSITION_BYTES);
    at += POSITION_BYTES + bytes.length;
  }
  view.setUint32(CRC_AT, crc32c(file.subarray(OFFSET_AT)));
  return file;
}

/** Undefined if the file has another content, or is damaged. */
export function decodePatches(file: Uint8Array, crc32c: Crc32c): SegmentPatches | undefined {
  const view = new DataView(file.buffer, file.byteOffset, file.length);
  if (file.length < PATCHES_AT || view.getUint16(0) !== VERSION) return undefined;
  if (view.getUint32(CRC_AT) !== crc32c(file.subarray(OFFSET_AT))) return undefined;
  const patches: FilePatch[] = [];
  for (let at = PATCHES_AT; at < file.length;) {
    const bytes = new BatchView(file, at + POSITION_BYTES).slice();
    patches.push({ position: view.getUint32(at), bytes });
    at += POSITION_BYTES + bytes.length;
  }
  return { baseOffset: offset(readInt64(view, OFFSET_AT)), patches };
}

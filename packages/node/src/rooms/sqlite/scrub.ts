/**
 * `secure_delete` overwrites what is deleted. But when SQLite moves cells to another page, copies of them can stay in the
 * gap between a page's cell pointers and its cells, and outlive the deletion.
 */
import { readSync, writeSync } from 'node:fs';
import { PAGE_BYTES } from './block.ts';
import type { Steps } from './in-slices.ts';

/** Pages outside the trees begin with a page number. Up to this one, its first byte is not the type of a tree's page. */
export const PAGES_MAX: number = 2 ** 25 - 1;
const HEADER_BYTES_BY_TYPE: Readonly<Record<number, number>> = { 2: 12, 5: 12, 10: 8, 13: 8 };
const WAL_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;
const FRAME_BYTES = FRAME_HEADER_BYTES + PAGE_BYTES;
const STEP_FRAMES = 32;
const ZEROS = Buffer.alloc(PAGE_BYTES);

/** Overwrites the gaps of the pages that a checkpoint has copied. Takes the descriptors of both files. */
export function* scrub(database: number, wal: number): Steps {
  const frames = Buffer.allocUnsafe(STEP_FRAMES * FRAME_BYTES);
  for (let position = WAL_HEADER_BYTES; ; position += frames.length) {
    const length = readSync(wal, frames, 0, frames.length, position);
    for (let at = 0; at + FRAME_BYTES <= length; at += FRAME_BYTES) {
      const page = frames.subarray(at + FRAME_HEADER_BYTES, at + FRAME_BYTES);
      if (!clearGap(page)) continue;
      // The WAL may have a later version of the page.
      const offset = (frames.readUInt32BE(at) - 1) * PAGE_BYTES;
      if (readSync(database, page, 0, PAGE_BYTES, offset) === PAGE_BYTES && clearGap(page))
        writeSync(database, page, 0, PAGE_BYTES, offset);
    }
    if (length < frames.length) return;
    yield;
  }
}

/** Returns whether the page has changed. */
function clearGap(page: Buffer): boolean {
  const headerBytes = HEADER_BYTES_BY_TYPE[page[0]!];
  if (headerBytes === undefined) return false;
  const gap = page.subarray(headerBytes + 2 * page.readUInt16BE(3), page.readUInt16BE(5));
  if (gap.compare(ZEROS, 0, gap.length) === 0) return false;
  gap.fill(0);
  return true;
}

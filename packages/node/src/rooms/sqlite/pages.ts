/**
 * Does to the pages of a file what SQLite does not.
 *
 * - `secure_delete` overwrites what is deleted. But when SQLite moves cells to another page, copies of them can stay in
 *   the gap between a page's cell pointers and its cells. These gaps are cleared.
 * - SQLite does not notice most damage. So each page ends with a checksum, in the bytes that its format reserves for that.
 */
import { readSync, writeSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { crc32 } from 'node:zlib';

export const PAGE_BYTES = 4096;
/** Pages outside the trees begin with a page number. Up to this one, its first byte is not the type of a tree's page. */
export const PAGES_MAX: number = 2 ** 25 - 1;
const SUM_BYTES = 4;
const SUM_AT = PAGE_BYTES - SUM_BYTES;
/** SQLite never uses the page that has its locks. */
const LOCK_PAGE = 2 ** 30 / PAGE_BYTES + 1;
const HEADER_BYTES_BY_TYPE: Readonly<Record<number, number>> = { 2: 12, 5: 12, 10: 8, 13: 8 };
const WAL_HEADER_BYTES = 32;
const FRAME_BYTES = 24 + PAGE_BYTES;
const STEP_PAGES = 128;
const ZEROS = Buffer.alloc(PAGE_BYTES);
/** Places in the header of a file, from https://sqlite.org/fileformat2.html. */
const RESERVED_AT = 20;
const PAGE_COUNT_AT = 28;

/** An empty database in WAL mode. No statement can reserve bytes in its pages. */
export function emptyDatabase(): Buffer {
  const page = Buffer.alloc(PAGE_BYTES);
  page.write('SQLite format 3\0');
  page.writeUInt16BE(PAGE_BYTES, 16);
  // The versions for WAL mode, the reserved bytes, and three constants.
  page.set([2, 2, SUM_BYTES, 64, 32, 32], 18);
  page.writeUInt32BE(1, PAGE_COUNT_AT);
  // The schema is a leaf without cells, whose content begins at the end of the page.
  page[100] = 13;
  page.writeUInt16BE(SUM_AT, 105);
  return page;
}

/** It includes the number, so that a page in the wrong place is noticed. */
const sumOf = (page: Buffer, number: number): number => crc32(page.subarray(0, SUM_AT), number);

/**
 * Clears the gaps of the pages that a checkpoint has copied, and writes their checksums if the file has room for them.
 * It takes the descriptors of both files, and the number of frames in the WAL.
 */
export function seal(database: number, wal: number, frameCount: number): void {
  const pages = Buffer.allocUnsafe(STEP_PAGES * PAGE_BYTES);
  readSync(database, pages, 0, PAGE_BYTES, 0);
  const hasSums = pages[RESERVED_AT] === SUM_BYTES;
  const numbers = new Uint32Array(frameCount).map((_, frame) => {
    readSync(wal, pages, 0, 4, WAL_HEADER_BYTES + frame * FRAME_BYTES);
    return pages.readUInt32BE(0);
  });
  numbers.sort();
  for (let at = 0, count; at < frameCount; at += count) {
    const first = numbers[at]!;
    for (count = 1; count < STEP_PAGES && numbers[at + count] === first + count;) count++;
    const length = readSync(database, pages, 0, count * PAGE_BYTES, (first - 1) * PAGE_BYTES);
    for (let start = 0, number = first; start < length; start += PAGE_BYTES, number++) {
      const page = pages.subarray(start, start + PAGE_BYTES);
      const save = (from: number, to: number): void =>
        void writeSync(database, page, from, to - from, (number - 1) * PAGE_BYTES + from);
      clearGap(page, save);
      if (!hasSums) continue;
      page.writeUInt32BE(sumOf(page, number), SUM_AT);
      save(SUM_AT, PAGE_BYTES);
    }
  }
}

function clearGap(page: Buffer, save: (from: number, to: number) => void): void {
  const headerBytes = HEADER_BYTES_BY_TYPE[page[0]!];
  if (headerBytes === undefined) return;
  const from = headerBytes + 2 * page.readUInt16BE(3);
  const gap = page.subarray(from, page.readUInt16BE(5));
  if (gap.compare(ZEROS, 0, gap.length) === 0) return;
  gap.fill(0);
  save(from, from + gap.length);
}

/** Resolves with the number of the first page that is missing or has a wrong checksum. The file must not change meanwhile. */
export async function findDamagedPage(
  file: FileHandle,
  isWanted: () => boolean,
): Promise<number | undefined> {
  const pages = Buffer.allocUnsafe(STEP_PAGES * PAGE_BYTES);
  for (let number = 1, pageCount = 1; number <= pageCount && isWanted();) {
    const { bytesRead } = await file.read(pages, 0, pages.length, (number - 1) * PAGE_BYTES);
    if (bytesRead < PAGE_BYTES) return number;
    if (number === 1) pageCount = Math.max(1, pages.readUInt32BE(PAGE_COUNT_AT));
    for (let end = PAGE_BYTES; end <= bytesRead && number <= pageCount; end += PAGE_BYTES) {
      const page = pages.subarray(end - PAGE_BYTES, end);
      if (number !== LOCK_PAGE && page.readUInt32BE(SUM_AT) !== sumOf(page, number)) return number;
      number++;
    }
  }
  return undefined;
}

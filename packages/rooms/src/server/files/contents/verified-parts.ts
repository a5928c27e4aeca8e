/** Finds what a deleted manifest has named, by the digests at the end of each part. */
import { BLOCK_BYTES, hashOfBlocks } from '../../../files/identity.ts';
import type { FileRef } from '../../../files/reference.ts';
import type { FileFolder } from './file-folder.ts';
import { DIGEST_BYTES, PART_BYTES, WRITTEN, tagOf, type Entry, type Part } from './layout.ts';

/** The parts of one attempt that cover the file and fit its hash. */
export async function verifiedParts(
  folder: FileFolder,
  file: FileRef,
  entries: readonly Entry[],
): Promise<readonly Part[] | undefined> {
  const tags = [tagOf(file), WRITTEN.tag];
  const whole = entries
    .filter((entry): entry is Part => entry.kind === 'part' && tags.includes(entry.tag))
    .filter(({ start, end }) => end === Math.min(file.size, start + PART_BYTES))
    .sort((a, b) => a.start - b.start);
  for (const last of whole.filter(({ end }) => end === file.size)) {
    const parts = whole.filter(({ tag, attempt }) => tag === last.tag && attempt === last.attempt);
    if (parts.length !== Math.ceil(file.size / PART_BYTES)) continue;
    if ((await hashOf(folder, parts)) === file.hash) return parts;
  }
  return undefined;
}

async function hashOf(folder: FileFolder, parts: readonly Part[]): Promise<string | undefined> {
  const digests: Uint8Array[] = [];
  for (const part of parts) {
    const start = part.end - part.start;
    const end = start + Math.ceil(start / BLOCK_BYTES) * DIGEST_BYTES;
    const found = await folder.load(part, { start, end });
    if (found === undefined) return undefined;
    digests.push(found);
  }
  return hashOfBlocks(digests);
}

/** Reads a stored part, and holds back each of its blocks until that has matched its digest. */
import { bytesToHex } from '@noble/hashes/utils.js';
import type { ByteRange } from '@odradek/ports';
import { BLOCK_BYTES, hashOfBlocks } from '../../../files/identity.ts';
import { FileError } from './errors.ts';
import type { FileFolder } from './file-folder.ts';
import { DIGEST_BYTES, type Part } from './layout.ts';

/** The SHA-256 of one block, which is given in pieces. */
export type HashPieces = (pieces: readonly Uint8Array[]) => Promise<Uint8Array>;

/** `range` counts from the start of the part. The loop ends early if the store lacks bytes. */
export async function* readChecked(
  folder: FileFolder,
  part: Part,
  range: ByteRange,
  hash: HashPieces,
): AsyncIterable<Uint8Array> {
  const size = part.end - part.start;
  const matches = await matcherOf(folder, part);
  if (matches === undefined) return;
  const start = range.start - (range.start % BLOCK_BYTES);
  const end = Math.min(size, Math.ceil(range.end / BLOCK_BYTES) * BLOCK_BYTES);
  const chunks = await folder.get(part, { start, end });
  if (chunks === undefined) return;
  let offset = start;
  for await (const { pieces, digest } of hashedAhead(blocksIn(chunks, end - start), hash)) {
    if (!matches(offset / BLOCK_BYTES, await digest)) throw damagedAt(part.start + offset);
    for (const piece of pieces) {
      const from = Math.max(0, range.start - offset);
      const to = Math.min(piece.length, range.end - offset);
      offset += piece.length;
      if (from < to) yield piece.subarray(from, to);
    }
  }
}

interface HashedBlock {
  readonly pieces: readonly Uint8Array[];
  readonly digest: Promise<Uint8Array>;
}

/** Each block is hashed on another thread while the one before it is checked and sent. */
async function* hashedAhead(
  blocks: AsyncIterable<Uint8Array[]>,
  hash: HashPieces,
): AsyncIterable<HashedBlock> {
  let previous: HashedBlock | undefined;
  for await (const pieces of blocks) {
    const digest = hash(pieces);
    // A download that has ended never awaits this promise.
    digest.catch(() => {});
    if (previous) yield previous;
    previous = { pieces, digest };
  }
  if (previous) yield previous;
}

type Matcher = (block: number, digest: Uint8Array) => boolean;

async function matcherOf(folder: FileFolder, part: Part): Promise<Matcher | undefined> {
  const size = part.end - part.start;
  // This spares a small file a request to the store.
  if (size <= BLOCK_BYTES) return (_, digest) => hashOfBlocks([digest]) === part.hash;
  const end = size + Math.ceil(size / BLOCK_BYTES) * DIGEST_BYTES;
  const digests = await folder.load(part, { start: size, end });
  if (digests === undefined) return undefined;
  if (hashOfBlocks([digests]) !== part.hash) throw damagedAt(part.start);
  return (block, digest) =>
    bytesToHex(digest) ===
    bytesToHex(digests.subarray(block * DIGEST_BYTES, (block + 1) * DIGEST_BYTES));
}

/** It leaves out a block that is incomplete. */
async function* blocksIn(
  chunks: AsyncIterable<Uint8Array>,
  size: number,
): AsyncIterable<Uint8Array[]> {
  const pieces: Uint8Array[] = [];
  let offset = 0;
  for await (const chunk of chunks)
    for (let rest = chunk; rest.length > 0;) {
      const piece = rest.subarray(0, BLOCK_BYTES - (offset % BLOCK_BYTES));
      pieces.push(piece);
      rest = rest.subarray(piece.length);
      offset += piece.length;
      if (offset % BLOCK_BYTES === 0 || offset === size) yield pieces.splice(0);
    }
}

const damagedAt = (offset: number): FileError =>
  new FileError(
    'Damaged',
    `the stored bytes of a file do not fit its hash from offset ${offset} on`,
  );

/** Reads a stored part, and holds back each of its blocks until that has matched its checksum, or else its digest. */
import type { ByteRange, Crc32c } from '@odradek/ports';
import { BLOCK_BYTES, hashOfBlocks } from '../../../files/identity.ts';
import { CHECKSUM_BYTES, checksumAt, checksumOf } from './checksums.ts';
import { FileError } from './errors.ts';
import type { FileFolder } from './file-folder.ts';
import { DIGEST_BYTES, type Part } from './layout.ts';

export interface BlockChecks {
  readonly crc32c: Crc32c;
  /** The SHA-256 of one block, which is given in pieces. */
  readonly hashPieces: (pieces: readonly Uint8Array[]) => Promise<Uint8Array>;
}

interface Block {
  readonly index: number;
  readonly pieces: readonly Uint8Array[];
  /** What the part has behind its last block. */
  readonly trailer: Uint8Array;
}

/** `range` counts from the start of the part. The loop ends early if the store lacks bytes. */
export async function* readChecked(
  folder: FileFolder,
  part: Part,
  range: ByteRange,
  checks: BlockChecks,
): AsyncIterable<Uint8Array> {
  const blocks = blockCountOf(part) === 1 ? onlyBlock(folder, part) : blocksAt(folder, part, range);
  for await (const { index, pieces, isWhole } of checkedAhead(blocks, part, checks)) {
    let offset = index * BLOCK_BYTES;
    if (!(await isWhole)) throw damagedAt(part.start + offset);
    for (const piece of pieces) {
      const from = Math.max(0, range.start - offset);
      const to = Math.min(piece.length, range.end - offset);
      offset += piece.length;
      if (from < to) yield piece.subarray(from, to);
    }
  }
}

const blockCountOf = ({ start, end }: Part): number => Math.ceil((end - start) / BLOCK_BYTES);

function trailerRangeOf(part: Part): ByteRange {
  const start = part.end - part.start;
  return { start, end: start + blockCountOf(part) * (DIGEST_BYTES + CHECKSUM_BYTES) };
}

/** Reads the trailer together with the block, which spares a small file a request to the store. */
async function* onlyBlock(folder: FileFolder, part: Part): AsyncIterable<Block> {
  const { start: size, end } = trailerRangeOf(part);
  const pieces: Uint8Array[] = [];
  const trailer = new Uint8Array(end - size);
  let offset = 0;
  for await (const chunk of (await folder.get(part, { start: 0, end })) ?? []) {
    const piece = chunk.subarray(0, Math.max(0, size - offset));
    if (piece.length > 0) pieces.push(piece);
    trailer.set(chunk.subarray(piece.length), Math.max(0, offset - size));
    offset += chunk.length;
  }
  if (offset >= size) yield { index: 0, pieces, trailer: trailer.subarray(0, offset - size) };
}

async function* blocksAt(folder: FileFolder, part: Part, range: ByteRange): AsyncIterable<Block> {
  const trailer = await folder.load(part, trailerRangeOf(part));
  if (trailer === undefined) return;
  let index = Math.floor(range.start / BLOCK_BYTES);
  const start = index * BLOCK_BYTES;
  const end = Math.min(part.end - part.start, Math.ceil(range.end / BLOCK_BYTES) * BLOCK_BYTES);
  const chunks = await folder.get(part, { start, end });
  if (chunks === undefined) return;
  for await (const pieces of blocksIn(chunks, end - start))
    yield { index: index++, pieces, trailer };
}

interface CheckedBlock extends Block {
  readonly isWhole: boolean | Promise<boolean>;
}

/** A block that needs SHA-256 is hashed on another thread while the next one is read. */
async function* checkedAhead(
  blocks: AsyncIterable<Block>,
  part: Part,
  checks: BlockChecks,
): AsyncIterable<CheckedBlock> {
  let waiting: CheckedBlock | undefined;
  for await (const block of blocks) {
    const isWhole = fitsChecksum(block, part, checks) || fitsDigest(block, part, checks);
    // A download that has ended never awaits this promise.
    if (isWhole !== true) isWhole.catch(() => {});
    if (waiting) yield waiting;
    waiting = undefined;
    if (isWhole === true) yield { ...block, isWhole };
    else waiting = { ...block, isWhole };
  }
  if (waiting) yield waiting;
}

function fitsChecksum({ index, pieces, trailer }: Block, part: Part, checks: BlockChecks): boolean {
  const stored = checksumAt(trailer.subarray(blockCountOf(part) * DIGEST_BYTES), index);
  return stored !== undefined && stored === checksumOf(checks.crc32c, part, index, pieces);
}

async function fitsDigest(block: Block, part: Part, checks: BlockChecks): Promise<boolean> {
  const digest = await checks.hashPieces(block.pieces);
  const digests = Array.from({ length: blockCountOf(part) }, (_, index) =>
    index === block.index
      ? digest
      : block.trailer.subarray(index * DIGEST_BYTES, (index + 1) * DIGEST_BYTES),
  );
  return hashOfBlocks(digests) === part.hash;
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

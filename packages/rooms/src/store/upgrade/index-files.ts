/**
 * Reads the index of rooms that earlier versions kept. Its folder has a manifest, and runs of sorted entries. All words
 * have 32 bits, in the machine's byte order.
 */
import { VolumeError, type Crc32c, type Volume } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/utf8';
import { DamagedStore } from '../engine/port.ts';
import type { HashKey } from '../state/keyed-hash.ts';
import type { Inheritance } from '../state/layout.ts';

export const ENTRY_WORDS = 8;
const ENTRY_BYTES = 4 * ENTRY_WORDS;
const BLOCK_BYTES = 128 * ENTRY_BYTES;
/** Behind its entries a run has six words for each block. The last is the block's checksum. */
const FENCE_BYTES = 24;
const PART_BLOCKS = 8;

export interface IndexFiles {
  readonly volume: Volume;
  readonly crc32c: Crc32c;
}

interface Run {
  readonly file: string;
  readonly count: number;
}

export interface Manifest {
  readonly checkpoint?: Inheritance['checkpoint'];
  readonly hashKey: HashKey;
  /** Oldest first. */
  readonly runs: readonly Run[];
}

export interface Part extends Run {
  readonly firstBlock: number;
}

/** Whether another attempt to read would fail, too. */
export const isDamage = (error: unknown): boolean =>
  error instanceof DamagedStore || (error instanceof VolumeError && error.kind === 'failed');

/** The file has a version, a checksum, and JSON. */
export async function readManifest(
  { volume, crc32c }: IndexFiles,
  file: string,
): Promise<Manifest> {
  const bytes = (await volume.readSmall(file)) ?? new Uint8Array(0);
  const [[version, checksum], json] = [wordsOf(bytes), bytes.subarray(8)];
  if (version !== 1 || checksum !== crc32c(json))
    throw new DamagedStore(`${file} has an unknown version or a wrong checksum`);
  return JSON.parse(utf8Decode(json)) as Manifest;
}

/** Each run from its end, where a writer's first write is. */
export function* partsOf({ runs }: Manifest): Generator<Part, undefined> {
  for (const run of runs)
    for (let left = Math.ceil((run.count * ENTRY_BYTES) / BLOCK_BYTES / PART_BLOCKS); left-- > 0;)
      yield { ...run, firstBlock: left * PART_BLOCKS };
}

export async function readPart({ volume, crc32c }: IndexFiles, part: Part): Promise<Uint32Array> {
  const [start, end] = [part.firstBlock * BLOCK_BYTES, part.count * ENTRY_BYTES];
  const length = Math.min(PART_BLOCKS * BLOCK_BYTES, end - start);
  const file = await volume.open(part.file);
  try {
    const bytes = await file.read(start, length);
    const fences = await file.read(end + part.firstBlock * FENCE_BYTES, PART_BLOCKS * FENCE_BYTES);
    for (let at = 0, fence = FENCE_BYTES; at < length; at += BLOCK_BYTES, fence += FENCE_BYTES)
      if (crc32c(bytes.subarray(at, at + BLOCK_BYTES)) !== wordsOf(fences.subarray(fence - 4))[0])
        throw new DamagedStore(`${part.file} is too short or has a wrong checksum`);
    return wordsOf(bytes);
  } finally {
    await file.close();
  }
}

const wordsOf = (bytes: Uint8Array): Uint32Array =>
  new Uint32Array(new Uint8Array(bytes).buffer, 0, bytes.length >>> 2);

/**
 * A run in a file: its entries, and then a fence for each block of 128. A fence is the block's first key and its
 * checksum. The fences stay in memory, so finding a key reads one block. The manifest has the checksum of the fences.
 */
import { VolumeError, type Crc32c } from '@odradek/ports';
import {
  bytesOf,
  copyEntry,
  countBelow,
  DELETION,
  ENTRY_BYTES,
  ENTRY_WORDS,
  KEY_WORDS,
  kindAt,
  wordsOf,
} from './entries.ts';
import type { OpenFiles } from './open-files.ts';
import { DamagedIndex } from './partition-index.ts';
import type { Run } from './scan.ts';

const BLOCK_ENTRIES = 128;
const BLOCK_WORDS = BLOCK_ENTRIES * ENTRY_WORDS;
export const BLOCK_BYTES = BLOCK_ENTRIES * ENTRY_BYTES;
const FENCE_WORDS = KEY_WORDS + 1;
const APPEND_BLOCKS = 64;

/** What the manifest says about a run. */
export interface RunSummary {
  readonly file: string;
  readonly count: number;
  readonly hasDeletions: boolean;
  readonly fencesChecksum: number;
}

export interface RunStorage {
  readonly files: OpenFiles;
  readonly crc32c: Crc32c;
  readonly cache: BlockCache;
}

/** The blocks that queries have read last. Each run has its own map of them, so a hit costs one look-up. */
export class BlockCache {
  readonly #slots: { readonly blocks: Map<number, Uint32Array>; readonly block: number }[] = [];
  readonly #countMax: number;
  #next = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  add(blocks: Map<number, Uint32Array>, block: number, words: Uint32Array): void {
    if (blocks.has(block)) return;
    const oldest = this.#slots[this.#next];
    oldest?.blocks.delete(oldest.block);
    blocks.set(block, words);
    this.#slots[this.#next] = { blocks, block };
    this.#next = (this.#next + 1) % this.#countMax;
  }
}

export class FileRun implements Run {
  readonly summary: RunSummary;
  readonly count: number;
  readonly hasDeletions: boolean;
  /** The index, and each query and merge that reads the run. The last one removes the file. */
  users = 1;
  readonly #storage: RunStorage;
  readonly #fences: Uint32Array;
  readonly #cached = new Map<number, Uint32Array>();

  constructor(storage: RunStorage, summary: RunSummary, fences: Uint32Array) {
    this.#storage = storage;
    this.summary = summary;
    this.count = summary.count;
    this.hasDeletions = summary.hasDeletions;
    this.#fences = fences;
  }

  static async open(storage: RunStorage, summary: RunSummary): Promise<FileRun> {
    const { file, count, fencesChecksum } = summary;
    const length = Math.ceil(count / BLOCK_ENTRIES) * FENCE_WORDS * 4;
    const bytes = await readExactly(storage, file, count * ENTRY_BYTES, length);
    if (storage.crc32c(bytes) !== fencesChecksum)
      throw new DamagedIndex(`the end of ${file} has a wrong checksum`);
    return new FileRun(storage, summary, wordsOf(bytes));
  }

  blockOf(key: Uint32Array): number {
    return countBelow(this.#fences, FENCE_WORDS, key, true) - 1;
  }

  read(firstBlock: number, blocks: number): Uint32Array | Promise<Uint32Array> {
    const cached = blocks === 1 ? this.#cached.get(firstBlock) : undefined;
    return cached ?? this.#readFile(firstBlock, blocks);
  }

  async #readFile(firstBlock: number, blocks: number): Promise<Uint32Array> {
    const { file } = this.summary;
    const position = firstBlock * BLOCK_BYTES;
    const length = Math.min(blocks * BLOCK_BYTES, this.count * ENTRY_BYTES - position);
    const bytes = await readExactly(this.#storage, file, position, length);
    for (let block = 0; block < blocks; block++) {
      const checksum = this.#fences[(firstBlock + block) * FENCE_WORDS + KEY_WORDS];
      const start = block * BLOCK_BYTES;
      if (this.#storage.crc32c(bytes.subarray(start, start + BLOCK_BYTES)) !== checksum)
        throw new DamagedIndex(`block ${firstBlock + block} of ${file} has a wrong checksum`);
    }
    const words = wordsOf(bytes);
    if (blocks === 1) this.#storage.cache.add(this.#cached, firstBlock, words);
    return words;
  }
}

async function readExactly(
  { files }: RunStorage,
  name: string,
  position: number,
  length: number,
): Promise<Uint8Array> {
  const bytes = await files
    .use(name, (file) => file.read(position, length))
    .catch((error: unknown) => {
      if (!(error instanceof VolumeError) || error.kind !== 'failed') throw error;
      throw new DamagedIndex(`${name} cannot be read: ${error.message}`, { cause: error });
    });
  if (bytes.length < length) throw new DamagedIndex(`${name} is missing or too short`);
  return bytes;
}

/** Takes entries in the order of their keys. */
export class RunWriter {
  readonly #storage: RunStorage;
  readonly #file: string;
  readonly #fences: Uint32Array;
  #blocks = 0;
  #count = 0;
  #hasDeletions = false;
  #words: Uint32Array;
  #size = 0;

  constructor(storage: RunStorage, file: string, countMax: number) {
    this.#storage = storage;
    this.#file = file;
    this.#fences = new Uint32Array(Math.ceil(countMax / BLOCK_ENTRIES) * FENCE_WORDS);
    this.#words = new Uint32Array(Math.min(countMax * ENTRY_WORDS, APPEND_BLOCKS * BLOCK_WORDS));
  }

  add(words: Uint32Array, at: number): void {
    if (this.#size === this.#words.length) {
      const larger = new Uint32Array(2 * this.#size);
      larger.set(this.#words);
      this.#words = larger;
    }
    copyEntry(words, at, this.#words, this.#size);
    this.#size += ENTRY_WORDS;
    this.#count++;
    this.#hasDeletions ||= kindAt(words, at) === DELETION;
  }

  /** Writes whole blocks once there are enough. Nothing may be added until it has ended. */
  drain(): Promise<void> | undefined {
    if (this.#size < APPEND_BLOCKS * BLOCK_WORDS) return undefined;
    return this.#append(this.#size - (this.#size % BLOCK_WORDS));
  }

  /** Makes the run durable. Undefined if it has no entries, and so no file. */
  async finish(): Promise<FileRun | undefined> {
    if (this.#count === 0) return undefined;
    await this.#append(this.#size);
    const fences = this.#fences.slice(0, this.#blocks * FENCE_WORDS);
    await this.#storage.files.use(this.#file, async (file) => {
      await file.append([bytesOf(fences)]);
      await file.sync();
    });
    const summary: RunSummary = {
      file: this.#file,
      count: this.#count,
      hasDeletions: this.#hasDeletions,
      fencesChecksum: this.#storage.crc32c(bytesOf(fences)),
    };
    return new FileRun(this.#storage, summary, fences);
  }

  async #append(size: number): Promise<void> {
    const words = this.#words.subarray(0, size);
    for (let at = 0; at < size; at += BLOCK_WORDS) {
      const fence = this.#blocks++ * FENCE_WORDS;
      this.#fences.set(words.subarray(at, at + KEY_WORDS), fence);
      this.#fences[fence + KEY_WORDS] = this.#storage.crc32c(
        bytesOf(words.subarray(at, at + BLOCK_WORDS)),
      );
    }
    await this.#storage.files.use(this.#file, (file) => file.append([bytesOf(words)]));
    this.#words.copyWithin(0, size, this.#size);
    this.#size -= size;
  }
}

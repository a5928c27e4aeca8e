/**
 * The format of the journal's files. Numbers are big-endian.
 *
 *     name    1-<salt in hex>-<0 or 1>            the format, the seed of the checksums, and which of the two files
 *     file    blocks, each followed by zeros up to the next page
 *     block   checksum u32, lap u32, position u32, length of the entries u32, entries
 *     entry   length of the name u16, position f64, length of the bytes u32, name, bytes
 *
 * A *lap* fills one of the files from its start, over the blocks of earlier laps. The checksum covers the rest of the
 * block. Its seed is random, so the bytes of a record cannot pass for a block.
 */
import type { JournalFiles } from './journal-disk.ts';

export const BLOCK_HEADER_BYTES = 16;
/** No write to the journal is larger. */
export const BLOCK_BYTES_MAX = 4 * 1024 * 1024;
const ENTRY_HEADER_BYTES = 14;
/** The position of an entry that has the whole content of a file. */
export const WHOLE = -1;

type Checksum = JournalFiles['checksum'];

export interface Entry {
  readonly name: string;
  readonly position: number;
  readonly bytes: Uint8Array;
}

export interface StoredBlock {
  readonly lap: number;
  readonly position: number;
  /** The position of the next block. */
  readonly end: number;
  readonly entries: Uint8Array;
}

export const fileNameOf = (salt: number, lap: number): string =>
  `1-${salt.toString(16).padStart(8, '0')}-${lap % 2}`;

/** Returns undefined for a file of another format. */
export function saltOf(file: string): number | undefined {
  const hex = /^1-([0-9a-f]{8})-[01]$/.exec(file)?.[1];
  return hex === undefined ? undefined : Number.parseInt(hex, 16);
}

export const entryBytes = (name: string, length: number): number =>
  ENTRY_HEADER_BYTES + name.length + length;

export const roundUp = (size: number, unit: number): number => Math.ceil(size / unit) * unit;

const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Builds one block after the other in the same memory. */
export class BlockBuilder {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  sizeBytes = BLOCK_HEADER_BYTES;

  constructor(memory: Uint8Array) {
    this.#bytes = memory;
    this.#view = viewOf(memory);
  }

  /** `length` is the total length of the chunks. */
  add(name: string, position: number, chunks: readonly Uint8Array[], length: number): void {
    let at = this.sizeBytes;
    this.#view.setUint16(at, name.length);
    this.#view.setFloat64(at + 2, position);
    this.#view.setUint32(at + 10, length);
    at += ENTRY_HEADER_BYTES;
    // Valid names are ASCII.
    for (let i = 0; i < name.length; i++) this.#bytes[at++] = name.charCodeAt(i);
    for (const chunk of chunks) {
      this.#bytes.set(chunk, at);
      at += chunk.length;
    }
    this.sizeBytes = at;
  }

  /** Returns the pages of the block. They are valid until the next `add`. */
  finish(files: JournalFiles, salt: number, lap: number, position: number): Uint8Array {
    const end = this.sizeBytes;
    this.sizeBytes = BLOCK_HEADER_BYTES;
    this.#view.setUint32(4, lap);
    this.#view.setUint32(8, position);
    this.#view.setUint32(12, end - BLOCK_HEADER_BYTES);
    this.#view.setUint32(0, files.checksum(this.#bytes.subarray(4, end), salt));
    // The memory may still contain records that have been erased.
    return this.#bytes.subarray(0, roundUp(end, files.pageBytes)).fill(0, end);
  }
}

/** Returns all intact blocks of a file, also those behind invalid bytes. */
export function blocksIn(
  file: Uint8Array,
  salt: number,
  pageBytes: number,
  checksum: Checksum,
): StoredBlock[] {
  const view = viewOf(file);
  const blocks: StoredBlock[] = [];
  for (let position = 0; position + BLOCK_HEADER_BYTES <= file.length; position += pageBytes) {
    const start = position + BLOCK_HEADER_BYTES;
    const end = start + view.getUint32(position + 12);
    if (view.getUint32(position + 8) !== position || end === start || end > file.length) continue;
    if (checksum(file.subarray(position + 4, end), salt) !== view.getUint32(position)) continue;
    const lap = view.getUint32(position + 4);
    blocks.push({
      lap,
      position,
      end: roundUp(end, pageBytes),
      entries: file.subarray(start, end),
    });
    position = roundUp(end, pageBytes) - pageBytes;
  }
  return blocks;
}

export function* entriesIn({ entries }: StoredBlock): Generator<Entry> {
  const view = viewOf(entries);
  for (let at = 0; at < entries.length;) {
    const start = at + ENTRY_HEADER_BYTES + view.getUint16(at);
    const end = start + view.getUint32(at + 10);
    yield {
      name: String.fromCharCode(...entries.subarray(at + ENTRY_HEADER_BYTES, start)),
      position: view.getFloat64(at + 2),
      bytes: entries.subarray(start, end),
    };
    at = end;
  }
}

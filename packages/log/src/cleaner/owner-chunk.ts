/**
 * The format of `.owners`: a series of chunks. A chunk describes a part of its segment, in up to 256 blocks of whole
 * batches. An entry is a uint32, with 24 bits of a name's hash and the number of a block that has the name. Entries are
 * sorted, and their first bits select a bucket, so a search reads the header and one bucket.
 *
 *   CRC-32C of the rest of the header                       uint32
 *   version; 1 if entries are missing, else 0               uint16 each
 *   position of the part's last batch; its fingerprint      uint32 each
 *   where each block begins, and where the last one ends    257 × uint32
 *   for each bucket: its end in bytes; its CRC-32C          32 × 2 × uint32
 *   entries
 */
import type { Crc32c } from '@odradek/ports';
import type { BatchView } from '@odradek/protocol';
import { OWNER_CHUNK_ENTRIES_MAX, OWNER_CHUNK_LOG_BYTES } from '../limits.ts';
import type { ReadBytes } from '../scan.ts';
import { asciiBytes } from '../text.ts';
import type { Span } from './round.ts';

const VERSION = 1;
const BLOCKS = 256;
const BUCKETS = 32;
const VERSION_AT = 4;
const OVERFLOW_AT = 6;
const LAST_BATCH_AT = 8;
const FINGERPRINT_AT = 12;
const BLOCKS_AT = 16;
const BUCKETS_AT = BLOCKS_AT + 4 * (BLOCKS + 1);
const HEADER_BYTES = BUCKETS_AT + 8 * BUCKETS;

const bucketOf = (hash: number): number => hash >>> 27;
const shortHash = (hash: number): number => hash >>> 8;
const viewOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length);

/** Of what a patch leaves as it is. */
export const fingerprintOf = (it: BatchView, crc32c: Crc32c): number =>
  crc32c(asciiBytes(`${it.baseOffset} ${it.leaderEpoch} ${it.sizeBytes} ${it.maxTimestampMs}`));

/** The hashes that a search asks for. */
export class WantedNames {
  readonly byBucket = new Map<number, Set<number>>();

  add(hash: number): this {
    const bucket = bucketOf(hash);
    this.byBucket.set(
      bucket,
      (this.byBucket.get(bucket) ?? new Set<number>()).add(shortHash(hash)),
    );
    return this;
  }
}

export class ChunkBuilder {
  readonly #starts: number[];
  readonly #entries: number[] = [];
  #last: BatchView | undefined;
  /** The position behind the last batch. */
  end: number;

  constructor(from: number) {
    this.#starts = [from];
    this.end = from;
  }

  get isFull(): boolean {
    return this.end - this.#starts[0]! >= OWNER_CHUNK_LOG_BYTES;
  }

  addBatch(batch: BatchView): void {
    if (this.end - this.#starts.at(-1)! >= OWNER_CHUNK_LOG_BYTES / BLOCKS)
      this.#starts.push(this.end);
    this.#last = batch;
    this.end += batch.sizeBytes;
  }

  /** For the latest batch. */
  readonly addName = (hash: number): void => {
    if (this.#entries.length < OWNER_CHUNK_ENTRIES_MAX)
      this.#entries.push((shortHash(hash) << 8) | (this.#starts.length - 1));
  };

  encode(crc32c: Crc32c): Uint8Array {
    const isOverflowed = this.#entries.length === OWNER_CHUNK_ENTRIES_MAX;
    const entries = new Uint32Array(isOverflowed ? [] : this.#entries).sort();
    const bytes = new Uint8Array(HEADER_BYTES + entries.byteLength);
    const view = viewOf(bytes);
    view.setUint16(VERSION_AT, VERSION);
    view.setUint16(OVERFLOW_AT, Number(isOverflowed));
    view.setUint32(LAST_BATCH_AT, this.end - this.#last!.sizeBytes);
    view.setUint32(FINGERPRINT_AT, fingerprintOf(this.#last!, crc32c));
    for (let n = 0; n <= BLOCKS; n++)
      view.setUint32(BLOCKS_AT + 4 * n, this.#starts[n] ?? this.end);
    let at = HEADER_BYTES;
    for (let bucket = 0, n = 0; bucket < BUCKETS; bucket++) {
      const start = at;
      for (; n < entries.length && bucketOf(entries[n]!) === bucket; n++) {
        if (n > 0 && entries[n] === entries[n - 1]) continue;
        view.setUint32(at, entries[n]!);
        at += 4;
      }
      view.setUint32(BUCKETS_AT + 8 * bucket, at);
      view.setUint32(BUCKETS_AT + 8 * bucket + 4, crc32c(bytes.subarray(start, at)));
    }
    view.setUint32(0, crc32c(bytes.subarray(VERSION_AT, HEADER_BYTES)));
    return bytes.subarray(0, at);
  }
}

export interface Chunk extends Span {
  readonly sizeBytes: number;
  readonly lastBatchAt: number;
  readonly fingerprint: number;
  /** The blocks that may have one of the wanted names, in order. */
  readonly found: readonly Span[];
}

/** `read` counts from the start of the chunk. Resolves with undefined if the chunk is missing or damaged. */
export async function readChunk(
  read: ReadBytes,
  wanted: WantedNames,
  crc32c: Crc32c,
): Promise<Chunk | undefined> {
  const header = await read(0, HEADER_BYTES);
  const view = viewOf(header);
  if (header.length < HEADER_BYTES || view.getUint16(VERSION_AT) !== VERSION) return undefined;
  if (view.getUint32(0) !== crc32c(header.subarray(VERSION_AT))) return undefined;
  const startOf = (bucket: number): number =>
    bucket === 0 ? HEADER_BYTES : view.getUint32(BUCKETS_AT + 8 * (bucket - 1));
  const spanOf = (block: number, count: number): Span => ({
    from: view.getUint32(BLOCKS_AT + 4 * block),
    to: view.getUint32(BLOCKS_AT + 4 * (block + count)),
  });
  const blocks = new Set<number>();
  for (const [bucket, hashes] of wanted.byBucket) {
    const bytes = await read(startOf(bucket), startOf(bucket + 1) - startOf(bucket));
    if (crc32c(bytes) !== view.getUint32(BUCKETS_AT + 8 * bucket + 4)) return undefined;
    const entries = viewOf(bytes);
    for (let at = 0; at < bytes.length; at += 4)
      if (hashes.has(shortHash(entries.getUint32(at)))) blocks.add(bytes[at + 3]!);
  }
  const whole = spanOf(0, BLOCKS);
  return {
    ...whole,
    sizeBytes: startOf(BUCKETS),
    lastBatchAt: view.getUint32(LAST_BATCH_AT),
    fingerprint: view.getUint32(FINGERPRINT_AT),
    found:
      view.getUint16(OVERFLOW_AT) === 0
        ? [...blocks].sort((a, b) => a - b).map((block) => spanOf(block, 1))
        : [whole],
  };
}

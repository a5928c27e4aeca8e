/**
 * Contains the bytes of a file on a simulated disk. A reader sees all bytes that were written, whether they were synced
 * or not. A simulated power failure may destroy the bytes that were not synced.
 */
import type { BufferPool, Random } from '@odradek/ports';
import { GrowingBytes } from './growing-bytes.ts';

/** A disk loses unsynced data in units of this size. */
export const SECTOR_BYTES = 512;

/**
 * What a crash leaves of the unsynced bytes at the end of a file.
 *
 * - 'lost': nothing.
 * - 'whole': everything.
 * - 'prefix': a random part from the start.
 * - 'holes': as 'prefix', but any unsynced sector may contain zeros or garbage, also in front of intact sectors. This
 *   happens when a file system writes the size of a file before its data.
 */
export type TornTail = 'lost' | 'whole' | 'prefix' | 'holes';

/** What the file contained before the first unsynced truncate: `bytes` were at position `from`. */
interface UnsyncedTruncate {
  from: number;
  bytes: Uint8Array;
  durableBytes: number;
}

/** The state of a file when a sync begins. */
export interface SyncMark {
  readonly sizeBytes: number;
  readonly truncates: number;
}

const tails: readonly TornTail[] = ['lost', 'whole', 'prefix', 'holes'];

export class MemoryFileState {
  readonly #bytes: GrowingBytes;
  /** Invariant: the bytes [0, durableBytes) are durable. The bytes behind them are only in the page cache. */
  #durableBytes: number;
  #truncates = 0;
  /** A crash may undo an unsynced truncate, so the bytes that it has removed are kept until the next sync. */
  #unsyncedTruncate: UnsyncedTruncate | undefined;

  /** `bytes` are durable from the start. */
  constructor(bytes: Uint8Array = new Uint8Array(0)) {
    this.#bytes = new GrowingBytes(bytes);
    this.#durableBytes = bytes.length;
  }

  get sizeBytes(): number {
    return this.#bytes.sizeBytes;
  }

  append(chunk: Uint8Array): void {
    this.#bytes.append(chunk);
  }

  read(position: number, length: number, buffers?: BufferPool): Uint8Array {
    return this.#bytes.slice(position, position + length, buffers);
  }

  truncate(sizeBytes: number): void {
    if (sizeBytes >= this.sizeBytes) return;
    this.#truncates += 1;
    const cut = this.#unsyncedTruncate;
    if (cut === undefined) {
      this.#unsyncedTruncate = {
        from: sizeBytes,
        bytes: this.#bytes.slice(sizeBytes),
        durableBytes: this.#durableBytes,
      };
    } else if (sizeBytes < cut.from) {
      const bytes = new Uint8Array(cut.from - sizeBytes + cut.bytes.length);
      bytes.set(this.#bytes.slice(sizeBytes, cut.from));
      bytes.set(cut.bytes, cut.from - sizeBytes);
      this.#unsyncedTruncate = { from: sizeBytes, bytes, durableBytes: cut.durableBytes };
    }
    this.#bytes.truncate(sizeBytes);
    this.#durableBytes = Math.min(this.#durableBytes, sizeBytes);
  }

  /** What a sync that begins now has to make durable. */
  get mark(): SyncMark {
    return { sizeBytes: this.sizeBytes, truncates: this.#truncates };
  }

  /** Makes the bytes up to the mark durable, or all present bytes if the file was truncated after the mark. */
  sync({ sizeBytes, truncates }: SyncMark): void {
    this.#durableBytes =
      truncates === this.#truncates ? Math.max(this.#durableBytes, sizeBytes) : this.sizeBytes;
    this.#unsyncedTruncate = undefined;
  }

  /** Flips bits of one byte, to simulate bit rot. */
  corrupt(position: number, mask: number): void {
    if (!(position >= 0 && position < this.sizeBytes))
      throw new RangeError(`there is no byte ${position}: the file has ${this.sizeBytes} bytes`);
    this.#bytes.flip(position, mask);
  }

  /** Returns what a power failure leaves of the file. Does not change this state. */
  afterCrash(random: Random, torn: TornTail | undefined): MemoryFileState {
    const cut = this.#unsyncedTruncate;
    if (cut === undefined || random.uint32() % 2 === 0) {
      return new MemoryFileState(tear(this.#bytes.slice(0), this.#durableBytes, random, torn));
    }
    const before = new Uint8Array(cut.from + cut.bytes.length);
    before.set(this.#bytes.slice(0, cut.from));
    before.set(cut.bytes, cut.from);
    return new MemoryFileState(tear(before, cut.durableBytes, random, torn));
  }
}

/** Damages the bytes behind `durableBytes` as the fault model allows. May change `bytes` itself. */
function tear(
  bytes: Uint8Array,
  durableBytes: number,
  random: Random,
  torn: TornTail | undefined,
): Uint8Array {
  const unsynced = bytes.length - durableBytes;
  if (unsynced === 0) return bytes;
  switch (torn ?? tails[random.uint32() % tails.length]) {
    case 'lost':
      return bytes.slice(0, durableBytes);
    case 'whole':
      return bytes;
    case 'prefix':
      return bytes.slice(0, durableBytes + (random.uint32() % (unsynced + 1)));
    default: {
      const left = bytes.slice(0, durableBytes + (random.uint32() % (unsynced + 1)));
      punchHoles(left, durableBytes, random);
      return left;
    }
  }
}

function punchHoles(bytes: Uint8Array, from: number, random: Random): void {
  for (let start = from; start < bytes.length;) {
    const end = Math.min((Math.floor(start / SECTOR_BYTES) + 1) * SECTOR_BYTES, bytes.length);
    const choice = random.uint32() % 8;
    if (choice === 0) bytes.set(random.bytes(end - start), start);
    else if (choice <= 2) bytes.fill(0, start, end);
    start = end;
  }
}

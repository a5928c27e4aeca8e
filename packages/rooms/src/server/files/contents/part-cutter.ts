/** Cuts a stream into parts and hashes their blocks. While one part is being stored, the next one fills. */
import { BLOCK_BYTES } from '../../../files/identity.ts';
import { PART_BYTES } from './layout.ts';

export type Sha256 = (bytes: Uint8Array<ArrayBuffer>) => Promise<Uint8Array>;

/**
 * Storing a part is mostly waiting, so a fast upload gains by storing two at once. That takes the memory of a further part, and
 * gains nothing once several uploads keep the server busy. So a server has one such lane, which one cutter holds at a time.
 */
export interface SecondLane {
  holder?: PartCutter | undefined;
}

/** The content of a part. */
export interface Cut {
  readonly start: number;
  readonly end: number;
  readonly blocks: readonly Uint8Array<ArrayBuffer>[];
  readonly digests: readonly Uint8Array[];
}

export interface CutterOptions {
  /** The start of a part. */
  readonly start: number;
  /** Of the whole file, or Infinity. The part that ends there is left for `finish`. */
  readonly size: number;
  readonly sha256: Sha256;
  readonly secondLane: SecondLane;
  /** Calls can overlap, and end in any order. The blocks are used again when it has resolved. */
  readonly store: (cut: Cut) => Promise<void>;
}

export class PartCutter {
  /** The offset of the next byte. */
  offset: number;
  readonly #options: CutterOptions;
  readonly #spare: Uint8Array<ArrayBuffer>[] = [];
  readonly #blocks: Uint8Array<ArrayBuffer>[] = [];
  readonly #digests: Promise<Uint8Array>[] = [];
  #open: Uint8Array<ArrayBuffer> | undefined;
  #start: number;
  /** The last two parts, in the order of the file. */
  #storing: readonly (Promise<void> | undefined)[] = [];
  #unstoredParts = 0;

  constructor(options: CutterOptions) {
    this.#options = options;
    this.offset = options.start;
    this.#start = options.start;
  }

  /** Copies the chunk, which must end within the size. Rejects if an earlier part could not be stored. */
  async add(chunk: Uint8Array): Promise<void> {
    const { size } = this.#options;
    for (let at = 0; at < chunk.length;) {
      const filled = this.offset % BLOCK_BYTES;
      const piece = chunk.subarray(at, at + BLOCK_BYTES - filled);
      this.#open ??= this.#spare.pop() ?? new Uint8Array(Math.min(BLOCK_BYTES, size - this.offset));
      this.#open.set(piece, filled);
      at += piece.length;
      this.offset += piece.length;
      if (this.offset % BLOCK_BYTES === 0) this.#closeBlock(this.#open);
      if (this.offset % PART_BYTES === 0 && this.offset < size) await this.#beginStoring();
    }
  }

  /** Waits until the whole parts are stored, and returns the rest, which may be empty. */
  async finish(): Promise<Cut> {
    if (this.#open) this.#closeBlock(this.#open.subarray(0, this.offset % BLOCK_BYTES));
    // The caller cleans up after a failure, and no part may arrive behind that.
    await Promise.allSettled(this.#storing);
    const { secondLane } = this.#options;
    if (secondLane.holder === this) secondLane.holder = undefined;
    await Promise.all(this.#storing);
    return this.#cut();
  }

  #closeBlock(block: Uint8Array<ArrayBuffer>): void {
    this.#open = undefined;
    this.#blocks.push(block);
    this.#digests.push(awaitedLater(this.#options.sha256(block)));
  }

  async #beginStoring(): Promise<void> {
    const { secondLane } = this.#options;
    if (this.#unstoredParts > 0) secondLane.holder ??= this;
    // No part begins more than one ahead of an unfinished one. That bounds what is sent again after a crash.
    await this.#storing[0];
    if (secondLane.holder !== this) await this.#storing[1];
    this.#storing = [this.#storing[1], awaitedLater(this.#store())];
  }

  async #store(): Promise<void> {
    this.#unstoredParts++;
    const cut = await this.#cut();
    await this.#options.store(cut);
    this.#unstoredParts--;
    this.#spare.push(...cut.blocks);
  }

  async #cut(): Promise<Cut> {
    const range = { start: this.#start, end: this.offset };
    const blocks = this.#blocks.splice(0);
    this.#start = this.offset;
    return { ...range, blocks, digests: await Promise.all(this.#digests.splice(0)) };
  }
}

/** Keeps a rejection from counting as unhandled meanwhile. */
function awaitedLater<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}

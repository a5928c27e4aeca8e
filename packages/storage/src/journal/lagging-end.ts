/**
 * The last bytes of an open file, which the journal has and the file gets later. So a small commit costs one write.
 *
 * Only bytes that fit into the file's last block may lag. The file system has given that block already, so a full disk
 * cannot refuse bytes that were acknowledged. The same rule limits the memory, without a timer.
 */
import type { VolumeError } from '@odradek/ports';
import { roundUp } from './format.ts';
import type { BlockFile } from './journal-disk.ts';

const SPARE_BLOCKS_MAX = 256;

/** Memory for lagging bytes, which the files of a volume hand on to each other. So steady traffic allocates none. */
export class SpareBlocks {
  readonly #blocks: Uint8Array[] = [];

  take(blockBytes: number): Uint8Array {
    const block = this.#blocks.pop();
    return block?.length === blockBytes ? block : new Uint8Array(blockBytes);
  }

  giveBack(block: Uint8Array): void {
    if (this.#blocks.length < SPARE_BLOCKS_MAX) this.#blocks.push(block);
  }
}

export class LaggingEnd {
  /** Of the bytes that have not been passed to the file. */
  length = 0;
  /** The size of the file with the last bytes that have lagged. A truncation resets it. */
  reachedBytes = 0;
  readonly #file: BlockFile;
  readonly #spares: SpareBlocks;
  readonly #fail: (cause: unknown) => VolumeError;
  #bytes: Uint8Array | undefined;
  /** The latest write, until it has succeeded. */
  #writing: Promise<void> | undefined;

  /** `fail` is called if the file refuses the bytes. */
  constructor(file: BlockFile, spares: SpareBlocks, fail: (cause: unknown) => VolumeError) {
    this.#file = file;
    this.#spares = spares;
    this.#fail = fail;
  }

  get isWritten(): boolean {
    return this.length === 0 && this.#writing === undefined;
  }

  /** Returns the position in the file of the next `length` bytes, or undefined if they may not lag. */
  positionFor(length: number, blockBytes: number): number | undefined {
    if (length === 0 || blockBytes === 0) return undefined;
    const { sizeBytes } = this.#file;
    const position = sizeBytes + this.length;
    return position + length <= roundUp(sizeBytes, blockBytes) ? position : undefined;
  }

  /** Copies the chunks, which `positionFor` must have allowed. `end` is the position behind them. */
  add(chunks: readonly Uint8Array[], end: number, blockBytes: number): void {
    const bytes = (this.#bytes ??= this.#spares.take(blockBytes));
    for (const chunk of chunks) {
      bytes.set(chunk, this.length);
      this.length += chunk.length;
    }
    this.reachedBytes = end;
  }

  /** Passes the bytes to the file, ahead of any later call. Returns undefined if the file has them all. */
  write(): Promise<void> | undefined {
    const bytes = this.#bytes;
    if (bytes === undefined) return this.#writing;
    const writing: Promise<void> = this.#file.appendInBlock(bytes.subarray(0, this.length)).then(
      () => {
        this.#spares.giveBack(bytes);
        if (this.#writing === writing) this.#writing = undefined;
      },
      (cause: unknown) => Promise.reject(this.#fail(cause)),
    );
    // `fail` has reported it.
    writing.catch(() => {});
    this.#bytes = undefined;
    this.length = 0;
    return (this.#writing = writing);
  }
}

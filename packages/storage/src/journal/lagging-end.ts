/**
 * The last bytes of an open file, which the journal has and the file gets later. So a small commit costs one write.
 *
 * Only bytes that fit into the file's last block may lag. The file system has given that block already, so a full disk
 * cannot refuse bytes that were acknowledged. The same rule limits the memory, without a timer.
 */
import type { VolumeError } from '@odradek/ports';
import { roundUp } from './format.ts';
import type { BlockFile } from './journal-disk.ts';

export class LaggingEnd {
  /** Of the bytes that have not been passed to the file. */
  length = 0;
  /** The size of the file with the last bytes that have lagged. A truncation resets it. */
  reachedBytes = 0;
  readonly #file: BlockFile;
  readonly #fail: (cause: unknown) => VolumeError;
  #bytes: Uint8Array | undefined;
  /** The latest write, until it has succeeded. */
  #writing: Promise<void> | undefined;

  /** `fail` is called if the file refuses the bytes. */
  constructor(file: BlockFile, fail: (cause: unknown) => VolumeError) {
    this.#file = file;
    this.#fail = fail;
  }

  get isWritten(): boolean {
    return this.length === 0 && this.#writing === undefined;
  }

  /** How many more bytes may lag. */
  roomIn(blockBytes: number): number {
    const { sizeBytes } = this.#file;
    return blockBytes === 0 ? 0 : roundUp(sizeBytes, blockBytes) - sizeBytes - this.length;
  }

  /** Copies the chunks, for which there must be room. */
  add(chunks: readonly Uint8Array[], blockBytes: number): void {
    const bytes = (this.#bytes ??= new Uint8Array(this.roomIn(blockBytes)));
    for (const chunk of chunks) {
      bytes.set(chunk, this.length);
      this.length += chunk.length;
    }
    this.reachedBytes = this.#file.sizeBytes + this.length;
  }

  /** Passes the bytes to the file, ahead of any later call. Returns undefined if the file has them all. */
  write(): Promise<void> | undefined {
    if (this.#bytes === undefined) return this.#writing;
    const writing: Promise<void> = this.#file
      .appendInBlock(this.#bytes.subarray(0, this.length))
      .then(
        () => void (this.#writing === writing && (this.#writing = undefined)),
        (cause: unknown) => Promise.reject(this.#fail(cause)),
      );
    // `fail` has reported it.
    writing.catch(() => {});
    this.#bytes = undefined;
    this.length = 0;
    return (this.#writing = writing);
  }
}

/** Collects entries in blocks, and writes one block at a time to the journal's files (group commit). */
import { BlockBuilder, entryBytes, fileNameOf, roundUp } from './format.ts';
import type { JournalFiles } from './journal-disk.ts';

/** The entries that share one write. */
export interface Commit {
  /** Starts the write, unless it has begun. Resolves to whether the entries are durable. Never rejects. */
  durable(): Promise<boolean>;
}

interface Block extends Commit {
  readonly lap: number;
  readonly position: number;
  readonly settle: (isDurable: boolean) => void;
  isWanted: boolean;
}

export class BlockWriter {
  readonly #files: JournalFiles;
  readonly #salt: number;
  readonly #lapBytes: number;
  readonly #blockBytes: number;
  readonly #onFailed: (error: unknown) => void;
  /** One is filled while the other is written. */
  #filling: BlockBuilder;
  #spare: BlockBuilder;
  #block: Block | undefined;
  #lastBlock: Block | undefined;
  #isWriting = false;
  /** No block may follow one that has failed, because a replay takes a gap for damage. */
  #hasFailed = false;
  /** Where the next block begins. */
  #position = 0;
  #lap = 0;
  /** The file of the latest write. */
  lastFile: string | undefined;

  /** `memory` is for two blocks. */
  constructor(
    files: JournalFiles,
    salt: number,
    lapBytes: number,
    memory: Uint8Array,
    onFailed: (error: unknown) => void,
  ) {
    this.#files = files;
    this.#salt = salt;
    this.#lapBytes = lapBytes;
    this.#blockBytes = memory.length / 2;
    this.#filling = new BlockBuilder(memory.subarray(0, this.#blockBytes));
    this.#spare = new BlockBuilder(memory.subarray(this.#blockBytes));
    this.#onFailed = onFailed;
  }

  /** Whether the next entry would begin a block behind the end of the lap. A lap's last block may exceed its size. */
  get isLapOver(): boolean {
    return this.#block === undefined && this.#position >= this.#lapBytes;
  }

  beginLap(): void {
    this.#lap += 1;
    this.#position = 0;
  }

  /** Copies the chunks. Returns undefined if the block has no room for them. */
  add(
    name: string,
    position: number,
    chunks: readonly Uint8Array[],
    length: number,
  ): Commit | undefined {
    if (this.#filling.sizeBytes + entryBytes(name, length) > this.#blockBytes) return undefined;
    this.#filling.add(name, position, chunks, length);
    return (this.#block ??= this.#newBlock());
  }

  /** Resolves when all blocks are written or have failed. */
  async idle(): Promise<void> {
    await this.#lastBlock?.durable();
  }

  #newBlock(): Block {
    let settle!: Block['settle'];
    const outcome = new Promise<boolean>((resolve) => (settle = resolve));
    const block: Block = {
      lap: this.#lap,
      position: this.#position,
      settle,
      isWanted: false,
      durable: () => {
        block.isWanted = true;
        this.#writeNext();
        return outcome;
      },
    };
    return (this.#lastBlock = block);
  }

  #writeNext(): void {
    const block = this.#block;
    if (this.#isWriting || block?.isWanted !== true) return;
    const { lap, position } = block;
    const builder = this.#filling;
    this.#block = undefined;
    this.#filling = this.#spare;
    this.#spare = builder;
    this.#position = position + roundUp(builder.sizeBytes, this.#files.pageBytes);
    const pages = builder.finish(this.#files, this.#salt, lap, position);
    if (this.#hasFailed) return block.settle(false);
    this.#isWriting = true;
    this.lastFile = fileNameOf(this.#salt, lap);
    this.#files.write(this.lastFile, position, pages).then(
      () => this.#written(block),
      (error: unknown) => {
        this.#hasFailed = true;
        this.#onFailed(error);
        this.#written(block);
      },
    );
  }

  #written(block: Block): void {
    this.#isWriting = false;
    block.settle(!this.#hasFailed);
    this.#writeNext();
  }
}

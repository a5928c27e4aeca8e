/** Collects entries in blocks, and writes one block at a time to the journal's files (group commit). */
import { BlockBuilder, WHOLE, entryBytes, fileNameOf } from './format.ts';
import type { JournalFiles } from './journal-disk.ts';

/** The entries that share one write. */
export interface Commit {
  /** Starts the write, unless it has begun. Resolves to whether the entries are durable. Never rejects. */
  durable(): Promise<boolean>;
}

class Block implements Commit {
  readonly lap: number;
  readonly position: number;
  readonly file: string;
  isWanted = false;
  settle!: (isDurable: boolean) => void;
  readonly #outcome = new Promise<boolean>((resolve) => (this.settle = resolve));
  readonly #writer: BlockWriter;

  constructor(writer: BlockWriter, lap: number, position: number, file: string) {
    this.#writer = writer;
    this.lap = lap;
    this.position = position;
    this.file = file;
  }

  durable(): Promise<boolean> {
    this.isWanted = true;
    this.#writer.writeNext();
    return this.#outcome;
  }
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
  #writing: Block | undefined;
  /** No block may follow one that has failed, because a replay takes a gap for damage. */
  #hasFailed = false;
  /** Where the next block begins. */
  #position = 0;
  #lap = 0;
  #lapFile: string;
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
    this.#lapFile = fileNameOf(salt, this.#lap);
    this.#lapBytes = lapBytes;
    this.#blockBytes = memory.length / 2;
    this.#filling = new BlockBuilder(memory.subarray(0, this.#blockBytes));
    this.#spare = new BlockBuilder(memory.subarray(this.#blockBytes));
    this.#onFailed = onFailed;
    this.#addMarkerEntry();
  }

  /** Whether the next entry would begin a block behind the end of the lap. A lap's last block may exceed its size. */
  get isLapOver(): boolean {
    return this.#block === undefined && this.#position >= this.#lapBytes;
  }

  beginLap(): void {
    this.#lap += 1;
    this.#lapFile = fileNameOf(this.#salt, this.#lap);
    this.#position = 0;
    this.#addMarkerEntry();
  }

  /** The entry is written with the first block of the lap. */
  #addMarkerEntry(): void {
    const { marker } = this.#files;
    if (marker !== undefined)
      this.#filling.add(marker.name, WHOLE, [marker.replayed], marker.replayed.length);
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
    this.#block ??= new Block(this, this.#lap, this.#position, this.#lapFile);
    this.#lastBlock = this.#block;
    return this.#block;
  }

  /** Resolves when all blocks are written or have failed. */
  async idle(): Promise<void> {
    await this.#lastBlock?.durable();
  }

  /** Writes the block that is being filled, if somebody waits for it and no other write is in progress. */
  writeNext(): void {
    const block = this.#block;
    if (this.#writing !== undefined || block?.isWanted !== true) return;
    const { lap, position, file } = block;
    const builder = this.#filling;
    this.#block = undefined;
    this.#filling = this.#spare;
    this.#spare = builder;
    const pages = builder.finish(this.#files, this.#salt, lap, position);
    this.#position = position + pages.length;
    if (this.#hasFailed) return block.settle(false);
    this.#writing = block;
    this.lastFile = file;
    this.#files.write(file, position, pages).then(this.#written, this.#failed);
  }

  readonly #written = (): void => {
    this.#writing!.settle(!this.#hasFailed);
    this.#writing = undefined;
    if (this.#block !== undefined) this.writeNext();
  };

  readonly #failed = (error: unknown): void => {
    this.#hasFailed = true;
    this.#onFailed(error);
    this.#written();
  };
}

/** Fetches and verifies one file. After a failure, the next attempt goes on at the byte that is missing. */
import type { AbortSignalLike } from '@odradek/ports';
import { BLOCK_BYTES, hashOfBlocks } from '../../files/identity.ts';
import type { RoomError } from '../errors.ts';
import { BodyWriter, blocksOf } from './bodies.ts';
import type { FilesContext } from './context.ts';
import { fileError, isFull, storageError, throwIfAborted } from './failures.ts';
import type { RoomFile } from './format.ts';
import type { BlobLike } from './ports.ts';
import type { Space } from './space.ts';

/** A file that need not be kept is stored from memory, block after block. This is shorter than the time until a review's second look. */
const CACHING_PAUSE_MS_MAX = 10_000;

export class Download {
  readonly #context: FilesContext;
  readonly #space: Space;
  readonly #file: RoomFile;
  /** A file that is to be kept goes straight to the storage. Any other becomes a blob first, so a full device can still show it. */
  readonly #isKept: boolean;
  readonly #writer: BodyWriter;
  readonly #parts: BlobLike[] = [];
  readonly #digests: Uint8Array[] = [];
  /** The block that is being filled. */
  #block: Uint8Array | undefined;
  #offset = 0;

  constructor(context: FilesContext, space: Space, file: RoomFile, isKept: boolean) {
    this.#context = context;
    this.#space = space;
    this.#file = file;
    this.#isKept = isKept;
    this.#writer = new BodyWriter(context, space, isKept ? undefined : CACHING_PAUSE_MS_MAX);
  }

  /** Resolves with the verified parts, of which a kept file has none. After a `RoomError`, this download cannot go on. */
  async fetch(signal: AbortSignalLike, onProgress: (share: number) => void): Promise<BlobLike[]> {
    const { size, hash } = this.#file.ref;
    if (this.#offset < size)
      for await (const chunk of this.#context.server.download(this.#file, this.#offset, signal)) {
        throwIfAborted(signal);
        if (this.#offset + chunk.length > size) throw this.#damaged();
        await this.#take(chunk);
        onProgress(this.#offset / size);
      }
    if (this.#offset < size) throw new Error('the download was cut');
    if (hashOfBlocks(this.#digests) !== hash) throw this.#damaged();
    return this.#parts;
  }

  /** Gives the fetched file an entry. A file that need not be kept gets none if there is no space. */
  async store(): Promise<void> {
    const { blobs, report } = this.#context;
    try {
      if (!this.#isKept && this.#file.ref.size > (await this.#space.budget())) return;
      for await (const block of blocksOf(blobs.join(this.#parts))) await this.#writer.add(block);
      await this.#writer.commit(this.#file, { state: 'cached', isKept: this.#isKept });
      await this.#space.trim();
    } catch (error) {
      await this.#writer.abandon();
      if (this.#isKept) throw storageError(error, this.#file.room);
      const wasTakenForAbandoned = (error as RoomError).errorName === 'StorageCleared';
      if (!isFull(error) && !wasTakenForAbandoned) report(storageError(error, this.#file.room));
    }
  }

  abandon(): void {
    if (this.#isKept) void this.#writer.abandon();
  }

  async #take(chunk: Uint8Array): Promise<void> {
    for (let rest = chunk; rest.length > 0;) {
      this.#block ??= new Uint8Array(Math.min(BLOCK_BYTES, this.#file.ref.size - this.#offset));
      const filled = this.#offset % BLOCK_BYTES;
      const part = rest.subarray(0, this.#block.length - filled);
      this.#block.set(part, filled);
      if (filled + part.length === this.#block.length) await this.#endBlock(this.#block);
      this.#offset += part.length;
      rest = rest.subarray(part.length);
    }
  }

  async #endBlock(block: Uint8Array): Promise<void> {
    const { blobs } = this.#context;
    const digest = await blobs.sha256(block);
    try {
      if (this.#isKept) await this.#writer.add(block);
      else this.#parts.push(blobs.join([block]));
    } catch (error) {
      throw storageError(error, this.#file.room);
    }
    this.#digests.push(digest);
    this.#block = undefined;
  }

  #damaged(): Error {
    return fileError(this.#file, 'FileDamaged', 'the downloaded bytes do not fit the reference');
  }
}

/** Implements a broker's open file (`AppendFile`) on top of the storage of a Cloudflare Durable Object. */
import { VolumeError, type AppendFile } from '@odradek/ports';
import { closedError, countError, growthError } from '../volume-errors.ts';
import type { Tables } from './file-tables.ts';

/** What the file needs from its volume. */
export interface FileHost {
  readonly tables: Tables;
  readonly location: string;
  readonly paceRead: ((sizeBytes: number) => Promise<void> | undefined) | undefined;
  hasRoom(name: string): boolean;
  /** Resolves when all written data is durable. */
  sync(name: string): Promise<void>;
  /** After a failed sync the file accepts no more writes and cannot be opened again. */
  syncFailureOf(name: string): VolumeError | undefined;
  closed(name: string): void;
}

/** An open file. Changes take effect synchronously. Only `sync` waits for the disk. */
export class DurableObjectFile implements AppendFile {
  readonly name: string;
  readonly #host: FileHost;
  #sizeBytes: number;
  #failure: VolumeError | undefined;
  #isClosed = false;
  #syncing: Promise<void> = Promise.resolve();

  constructor(host: FileHost, name: string, sizeBytes: number) {
    this.#host = host;
    this.name = name;
    this.#sizeBytes = sizeBytes;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  async append(chunks: readonly Uint8Array[]): Promise<void> {
    this.#assertWritable();
    try {
      if (!this.#host.hasRoom(this.name)) throw new Error('the storage is full');
      this.#sizeBytes = this.#host.tables.append(this.name, this.#sizeBytes, chunks);
    } catch (error) {
      this.#failure = storageError(error, `append to ${this.#path}`, this.name);
      throw this.#failure;
    }
  }

  async read(position: number, length: number): Promise<Uint8Array> {
    this.#assertOpen();
    this.#assertCount('position', position);
    this.#assertCount('length', length);
    const availableBytes = Math.min(length, this.#sizeBytes - position);
    if (availableBytes <= 0) return new Uint8Array(0);
    let bytes: Uint8Array;
    try {
      bytes = this.#host.tables.read(this.name, position, availableBytes);
    } catch (error) {
      throw storageError(error, `read of ${this.#path}`, this.name);
    }
    // The pause comes after the read, because the file may be truncated or closed during it.
    const pause = this.#host.paceRead?.(availableBytes);
    if (pause !== undefined) await pause;
    return bytes;
  }

  async truncate(sizeBytes: number): Promise<void> {
    this.#assertOpen();
    this.#assertCount('size', sizeBytes);
    const invalid = growthError(this.#path, this.name, this.#sizeBytes, sizeBytes);
    if (invalid !== undefined) throw invalid;
    const syncFailure = this.#host.syncFailureOf(this.name);
    if (syncFailure !== undefined) throw syncFailure;
    try {
      this.#host.tables.truncate(this.name, sizeBytes);
    } catch (error) {
      throw storageError(error, `truncate of ${this.#path}`, this.name);
    }
    this.#sizeBytes = sizeBytes;
    this.#failure = undefined;
  }

  async sync(): Promise<void> {
    this.#assertWritable();
    const synced = this.#host.sync(this.name);
    this.#syncing = synced.catch(() => {});
    return synced;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#syncing;
    this.#host.closed(this.name);
  }

  get #path(): string {
    return `${this.#host.location}/${this.name}`;
  }

  #assertOpen(): void {
    if (this.#isClosed) throw closedError(this.#path, this.name);
  }

  #assertWritable(): void {
    this.#assertOpen();
    const failure = this.#host.syncFailureOf(this.name) ?? this.#failure;
    if (failure === undefined) return;
    throw new VolumeError(
      failure.kind,
      `${this.#path} accepts no writes after an error (${failure.message}): truncate the file, or remove it if a sync has failed`,
      { file: this.name, cause: failure },
    );
  }

  #assertCount(what: string, value: number): void {
    const error = countError(this.#path, this.name, what, value);
    if (error !== undefined) throw error;
  }
}

/** Tells whether an error of the storage says that the database has reached its size limit. */
export const isStorageFull = (error: unknown): boolean =>
  /SQLITE_FULL|is full|limit/i.test(String(error));

/** Translates an error of the storage. `what` names the operation: "append to topic-0/0.log". */
export function storageError(error: unknown, what: string, file: string): VolumeError {
  if (error instanceof VolumeError) return error;
  const isFull = isStorageFull(error);
  return new VolumeError(
    isFull ? 'full' : 'failed',
    `${what}: ${String(error)}; ${isFull ? 'shorten the retention' : 'open the volume again, or remove the file'}`,
    { file, cause: error },
  );
}

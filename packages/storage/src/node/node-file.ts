/**
 * Implements `AppendFile`, the interface for a broker's open files, on Node's file system. Small appends are combined
 * into larger writes (`FileWriter`), and concurrent calls to `sync` share one flush to disk (`GroupSync`).
 */
import { VolumeError, type BufferPool } from '@odradek/ports';
import type { BlockFile } from '../journal/journal-disk.ts';
import { closedError, countError, growthError, syncFailedError } from '../volume-errors.ts';
import { volumeError } from './errors.ts';
import { FileWriter } from './file-writer.ts';
import { GroupSync } from './group-sync.ts';
import { readFully, type Io } from './io.ts';
import type { Truncate } from './snapshot/snapshot-keeper.ts';

/** What the file needs from its volume. */
export interface FileHost {
  readonly io: Io;
  readonly buffers: BufferPool | undefined;
  readonly location: string;
  /**
   * Returns undefined if this process is known to own the folder. Otherwise returns a promise, which rejects if another
   * process owns it.
   */
  confirmOwner(): Promise<void> | undefined;
  /** Runs the truncation of a file. A snapshot of the folder may have to save the file's bytes first. */
  truncating(name: string, truncate: Truncate, done: (error: Error | null) => void): void;
  /** Makes the directory entry of this file durable, and all earlier removals of other files in the volume. */
  syncEntries(name: string): Promise<void>;
  areEntriesSynced(name: string): boolean;
  syncFailed(name: string, cause: VolumeError): void;
  closed(file: NodeFile): void;
}

export class NodeFile implements BlockFile {
  readonly name: string;
  readonly #host: FileHost;
  readonly #fd: number;
  readonly #path: string;
  readonly #writer: FileWriter;
  readonly #syncs: GroupSync;
  #readsRunning = 0;
  #closing: { done: Promise<void>; resolve(): void; reject(error: VolumeError): void } | undefined;
  #isFdClosed = false;

  constructor(host: FileHost, name: string, fd: number, sizeBytes: number) {
    this.#host = host;
    this.name = name;
    this.#fd = fd;
    this.#path = `${host.location}/${name}`;
    this.#writer = new FileWriter(
      {
        fs: host.io.fs,
        fd,
        name,
        path: this.#path,
        confirmOwner: () => host.confirmOwner(),
        truncate: (size, done) =>
          host.truncating(name, (cut) => host.io.fs.ftruncate(fd, size, cut), done),
        written: (call) => this.#syncs.written(call),
        epochFailed: (epoch, call, cause) => this.#syncs.fail(epoch, call, cause),
        idle: () => this.#closeWhenIdle(),
      },
      sizeBytes,
    );
    this.#syncs = new GroupSync(
      {
        sync: (isDirty) => this.#syncNow(isDirty),
        areEntriesSynced: () => host.areEntriesSynced(name),
        failed: (cause) => this.#syncFailed(cause),
        idle: () => this.#closeWhenIdle(),
      },
      this.#writer.lastCall,
    );
  }

  get sizeBytes(): number {
    return this.#writer.sizeBytes;
  }

  append(chunks: readonly Uint8Array[]): Promise<void> {
    return this.#append(chunks, false);
  }

  /** The kernel may refuse a write as a whole if only its end finds no space. */
  appendInBlock(bytes: Uint8Array): Promise<void> {
    return this.#append([bytes], true);
  }

  #append(chunks: readonly Uint8Array[], endsWrite: boolean): Promise<void> {
    const error = this.#closedError() ?? this.#writer.writeError();
    if (error !== undefined) return Promise.reject(error);
    return this.#writer.append(chunks, endsWrite);
  }

  read(position: number, length: number): Promise<Uint8Array> {
    const error =
      this.#closedError() ??
      this.#countError('position', position) ??
      this.#countError('length', length);
    if (error !== undefined) return Promise.reject(error);
    const bytes = this.#allocate(Math.max(0, Math.min(length, this.sizeBytes - position)));
    if (bytes.length === 0) return Promise.resolve(bytes);
    this.#readsRunning += 1;
    return new Promise((resolve, reject) => {
      readFully(this.#host.io.fs, this.#fd, bytes, position, (readError, readBytes) => {
        this.#readsRunning -= 1;
        if (readError === null)
          resolve(readBytes === bytes.length ? bytes : bytes.subarray(0, readBytes));
        else reject(volumeError(readError, `read of ${this.#path}`, this.name));
        this.#closeWhenIdle();
      });
    });
  }

  #allocate(length: number): Uint8Array {
    if (this.#host.buffers !== undefined) return this.#host.buffers.take(length);
    // The bytes belong to the caller, so they are not in Node's shared pool. The result is a plain Uint8Array, because
    // `slice` of a Buffer does not copy.
    return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer, 0, length);
  }

  truncate(sizeBytes: number): Promise<void> {
    const error =
      this.#closedError() ??
      this.#writer.permanentFailure ??
      this.#countError('size', sizeBytes) ??
      growthError(this.#path, this.name, this.sizeBytes, sizeBytes);
    if (error !== undefined) return Promise.reject(error);
    return this.#writer.truncate(sizeBytes);
  }

  sync(): Promise<void> {
    const error = this.#closedError() ?? this.#writer.writeError();
    if (error !== undefined) return Promise.reject(error);
    return this.#syncs.request(this.#writer.epoch, this.#writer.lastCall);
  }

  /** Makes the written bytes durable, even after a failed append. Returns undefined if the file has no handle any more. */
  syncWritten(): Promise<void> | undefined {
    const error = this.#writer.permanentFailure;
    if (error !== undefined) return Promise.reject(error);
    return this.#isFdClosed ? undefined : this.#syncs.requestWritten();
  }

  close(): Promise<void> {
    if (this.#closing === undefined) {
      let resolve!: () => void;
      let reject!: (error: VolumeError) => void;
      const done = new Promise<void>((resolveDone, rejectDone) => {
        resolve = resolveDone;
        reject = rejectDone;
      });
      this.#closing = { done, resolve, reject };
      this.#closeWhenIdle();
    }
    return this.#closing.done;
  }

  async #syncNow(isDirty: boolean): Promise<void> {
    const confirmation = this.#host.confirmOwner();
    if (confirmation !== undefined) await confirmation;
    const bytes = isDirty ? this.#host.io.fdatasync(this.#fd) : undefined;
    const entries = this.#host.areEntriesSynced(this.name)
      ? undefined
      : this.#host.syncEntries(this.name);
    await Promise.all([bytes, entries]);
  }

  #syncFailed(error: unknown): { shared: VolumeError; waited: VolumeError } {
    const cause = volumeError(error, `sync of ${this.#path}`, this.name);
    const failure = syncFailedError(this.name, cause);
    this.#writer.failPermanently(failure);
    this.#host.syncFailed(this.name, failure);
    return {
      shared: new VolumeError('failed', cause.message, { file: this.name, cause }),
      waited: failure,
    };
  }

  /**
   * Closes the file descriptor when no call uses it any more. Otherwise a call could affect another file, because the
   * system uses the number of a closed descriptor again.
   */
  #closeWhenIdle(): void {
    if (this.#closing === undefined || this.#isFdClosed) return;
    if (!this.#writer.isIdle || !this.#syncs.isIdle || this.#readsRunning > 0) return;
    this.#isFdClosed = true;
    const { resolve, reject } = this.#closing;
    this.#host.io.close(this.#fd).then(
      () => {
        this.#host.closed(this);
        resolve();
      },
      (error: unknown) => {
        this.#host.closed(this);
        reject(volumeError(error, `close of ${this.#path}`, this.name));
      },
    );
  }

  #closedError(): VolumeError | undefined {
    return this.#closing === undefined ? undefined : closedError(this.#path, this.name);
  }

  #countError(what: string, value: number): VolumeError | undefined {
    return countError(this.#path, this.name, what, value);
  }
}

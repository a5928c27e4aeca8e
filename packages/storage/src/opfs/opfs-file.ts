/**
 * A file that a broker has opened in the browser's origin private file system (OPFS). `append`, `truncate` and `read`
 * return promises but do their work synchronously, so they take effect in the order in which they are called.
 */
import { VolumeError, type AppendFile } from '@odradek/ports';
import {
  appendFailedError,
  closedError,
  countError,
  growthError,
  syncFailedError,
} from '../volume-errors.ts';
import { volumeError } from './errors.ts';
import type { Flushable, GroupFlush } from './group-flush.ts';
import { readUpTo, sizeOf, writeAll, type SyncHandle } from './handles.ts';

/** Small chunks are combined in one call up to this size, because a call takes ten microseconds. */
export const STAGING_BYTES = 256 * 1024;

/** What the file needs from its volume. */
export interface FileHost {
  readonly location: string;
  readonly syncs: GroupFlush;
  /** Returns the reason if the volume has ended. */
  ended(): VolumeError | undefined;
  /** Returns a buffer of STAGING_BYTES. All files share it, so each append must fill it again. */
  staging(): Uint8Array;
  syncFailed(name: string, cause: VolumeError): void;
  closed(file: OpfsFile): void;
}

interface AppendFailure {
  readonly cause: VolumeError;
  /** The size of the file before the failed append. A truncate to this size or less makes the file usable again. */
  readonly intactBytes: number;
}

export class OpfsFile implements AppendFile, Flushable {
  readonly name: string;
  readonly #host: FileHost;
  readonly #handle: SyncHandle;
  #sizeBytes: number;
  #isDirty = true;
  /**
   * Set after a failed append. All later appends and syncs then fail until the file is truncated. So the file never has
   * a gap, even if a caller starts several appends without waiting.
   */
  #appendFailure: AppendFailure | undefined;
  /** Set after a failed sync. The file then accepts no more writes. */
  #syncFailure: VolumeError | undefined;
  #closing: Promise<void> | undefined;

  constructor(host: FileHost, name: string, handle: SyncHandle) {
    this.#host = host;
    this.name = name;
    this.#handle = handle;
    this.#sizeBytes = sizeOf(handle);
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  async append(chunks: readonly Uint8Array[]): Promise<void> {
    this.#assertUsable(this.#writeError());
    const before = this.#sizeBytes;
    this.#isDirty = true;
    try {
      this.#write(chunks);
    } catch (error) {
      const cause = volumeError(error, `append to ${this.#path}`, this.name);
      try {
        this.#handle.truncate(before);
      } catch {
        // The next truncate removes the torn append.
      }
      this.#sizeBytes = before;
      this.#appendFailure = { cause, intactBytes: before };
      throw cause;
    }
    this.#host.syncs.appended();
  }

  async read(position: number, length: number): Promise<Uint8Array> {
    this.#assertUsable(
      this.#countError('position', position) ?? this.#countError('length', length),
    );
    return this.readNow(position, length);
  }

  async truncate(sizeBytes: number): Promise<void> {
    const intactBytes = this.#appendFailure?.intactBytes ?? this.#sizeBytes;
    this.#assertUsable(
      this.#syncFailure ??
        this.#countError('size', sizeBytes) ??
        growthError(this.#path, this.name, intactBytes, sizeBytes),
    );
    this.#isDirty = true;
    try {
      this.#handle.truncate(sizeBytes);
    } catch (error) {
      const cause = volumeError(error, `truncate of ${this.#path}`, this.name);
      this.#appendFailure ??= { cause, intactBytes: this.#sizeBytes };
      throw cause;
    }
    this.#sizeBytes = sizeBytes;
    this.#appendFailure = undefined;
  }

  /** Waits for the next turn of the event loop, so that one flush can serve all pending calls (group-flush.ts). */
  async sync(): Promise<void> {
    this.#assertUsable(this.#writeError());
    return this.#host.syncs.request(this);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  // Methods for the volume:

  /** The result belongs to the caller. */
  readNow(position: number, length: number): Uint8Array {
    const availableBytes = Math.max(0, Math.min(length, this.#sizeBytes - position));
    try {
      return readUpTo(this.#handle, position, availableBytes);
    } catch (error) {
      throw volumeError(error, `read of ${this.#path}`, this.name);
    }
  }

  /** Makes the bytes durable. If this throws, the caller must call `syncFailed`. */
  flushNow(): void {
    if (this.#syncFailure !== undefined) throw this.#syncFailure;
    if (!this.#isDirty) return;
    this.#isDirty = false;
    this.#handle.flush();
  }

  syncFailed(error: unknown): VolumeError {
    const cause = volumeError(error, `sync of ${this.#path}`, this.name);
    this.#syncFailure ??= syncFailedError(this.name, cause);
    this.#host.syncFailed(this.name, this.#syncFailure);
    return new VolumeError('failed', cause.message, { file: this.name, cause });
  }

  /** Closes the file at once, because the volume has another owner. */
  abandon(): void {
    this.#closing ??= Promise.resolve();
    this.#handle.close();
  }

  /** Marks the file as closed, but does not use the handle, because the browser has deleted the file. */
  forget(): void {
    this.#closing ??= Promise.resolve();
  }

  async #close(): Promise<void> {
    this.#host.syncs.runNow();
    try {
      this.#handle.close();
    } finally {
      this.#host.closed(this);
    }
  }

  #write(chunks: readonly Uint8Array[]): void {
    let staged = 0;
    let staging: Uint8Array | undefined;
    const writeStaged = (): void => {
      if (staging === undefined || staged === 0) return;
      this.#writeOne(staging.subarray(0, staged));
      staged = 0;
    };
    for (const chunk of chunks) {
      if (chunks.length === 1 || chunk.length >= STAGING_BYTES) {
        writeStaged();
        this.#writeOne(chunk);
        continue;
      }
      staging ??= this.#host.staging();
      if (staged + chunk.length > STAGING_BYTES) writeStaged();
      staging.set(chunk, staged);
      staged += chunk.length;
    }
    writeStaged();
  }

  #writeOne(bytes: Uint8Array): void {
    writeAll(this.#handle, bytes, this.#sizeBytes);
    this.#sizeBytes += bytes.length;
  }

  get #path(): string {
    return `${this.#host.location}/${this.name}`;
  }

  /** Throws if the volume has ended or the file is closed, and otherwise throws `error`, if given. */
  #assertUsable(error: VolumeError | undefined): void {
    const ended = this.#host.ended();
    if (ended !== undefined) throw ended;
    if (this.#closing !== undefined) throw closedError(this.#path, this.name);
    if (error !== undefined) throw error;
  }

  #writeError(): VolumeError | undefined {
    if (this.#syncFailure !== undefined) return this.#syncFailure;
    if (this.#appendFailure === undefined) return undefined;
    const { cause, intactBytes } = this.#appendFailure;
    return appendFailedError(this.#path, this.name, cause, intactBytes);
  }

  #countError(what: string, value: number): VolumeError | undefined {
    return countError(this.#path, this.name, what, value);
  }
}

/** In a browser, the broker can store its files in IndexedDB. `IndexedDbFile` is an open handle to one such file. */
import type { AppendFile, VolumeError } from '@odradek/ports';
import { appendFailedError, closedError, countError, growthError } from '../volume-errors.ts';
import type { Database } from './database.ts';
import { volumeError } from './errors.ts';
import type { GroupWriter } from './group-writer.ts';
import type { WritableFile } from './write-requests.ts';

/** What the file needs from its volume. */
export interface FileHost {
  readonly database: Database;
  readonly writer: GroupWriter;
  readonly location: string;
  /** Returns fewer bytes at the end of the file. */
  read(name: string, position: number, length: number): Promise<Uint8Array>;
  closed(name: string): void;
}

interface AppendFailure {
  readonly epoch: number;
  readonly cause: VolumeError;
  /** The size of the file without the failed append. A truncate to this size or less makes the file usable again. */
  readonly intactBytes: number;
}

export class IndexedDbFile implements AppendFile, WritableFile {
  readonly name: string;
  readonly #host: FileHost;
  #sizeBytes: number;
  /** Each truncation starts a new epoch of the file. */
  #epoch = 0;
  #appendFailure: AppendFailure | undefined;
  readonly #running = new Set<Promise<unknown>>();
  #closing: Promise<void> | undefined;

  constructor(host: FileHost, name: string, sizeBytes: number) {
    this.#host = host;
    this.name = name;
    this.#sizeBytes = sizeBytes;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /**
   * Several appends may be in flight at once. If one fails, all later calls to `append` and `sync` fail until the file
   * is truncated, so that the file never has a gap.
   */
  append(chunks: readonly Uint8Array[]): Promise<void> {
    const error = this.#closedError() ?? this.writeError(this.#epoch);
    if (error !== undefined) return Promise.reject(error);
    const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    const position = this.#sizeBytes;
    this.#sizeBytes += length;
    return this.#track(
      this.#host.writer.run({
        kind: 'append',
        file: this,
        epoch: this.#epoch,
        position,
        length,
        chunks,
      }),
    );
  }

  read(position: number, length: number): Promise<Uint8Array> {
    const error =
      this.#closedError() ??
      this.#countError('position', position) ??
      this.#countError('length', length);
    if (error !== undefined) return Promise.reject(error);
    const availableBytes = Math.min(length, this.#sizeBytes - position);
    if (availableBytes <= 0) return Promise.resolve(new Uint8Array(0));
    return this.#track(this.#read(position, availableBytes));
  }

  truncate(sizeBytes: number): Promise<void> {
    const before = this.#sizeBytes;
    const error =
      this.#closedError() ??
      this.#countError('size', sizeBytes) ??
      this.#growthError(before, sizeBytes);
    if (error !== undefined) return Promise.reject(error);
    this.#sizeBytes = sizeBytes;
    this.#epoch += 1;
    return this.#track(
      this.#host.writer.run({
        kind: 'truncate',
        file: this,
        epoch: this.#epoch,
        sizeBytes,
        previousSizeBytes: before,
      }),
    );
  }

  sync(): Promise<void> {
    const error = this.#closedError() ?? this.writeError(this.#epoch);
    if (error !== undefined) return Promise.reject(error);
    return this.#track(this.#host.writer.run({ kind: 'sync', file: this, epoch: this.#epoch }));
  }

  close(): Promise<void> {
    this.#closing ??= Promise.allSettled(this.#running).then(() => this.#host.closed(this.name));
    return this.#closing;
  }

  // The following methods are for the writer.

  writeError(epoch: number): VolumeError | undefined {
    if (this.#appendFailure?.epoch !== epoch) return undefined;
    const { cause, intactBytes } = this.#appendFailure;
    return appendFailedError(this.#path, this.name, cause, intactBytes);
  }

  truncateError(sizeBytes: number, before: number): VolumeError | undefined {
    return this.#growthError(this.#appendFailure?.intactBytes ?? before, sizeBytes);
  }

  truncated(): void {
    this.#appendFailure = undefined;
  }

  failEpoch(epoch: number, intactBytes: number, cause: VolumeError): void {
    const kept = Math.min(intactBytes, this.#appendFailure?.intactBytes ?? intactBytes);
    this.#appendFailure = { epoch, cause, intactBytes: kept };
    if (epoch === this.#epoch) this.#sizeBytes = kept;
  }

  async #read(position: number, length: number): Promise<Uint8Array> {
    try {
      return await this.#host.read(this.name, position, length);
    } catch (error) {
      throw volumeError(error, `read of ${this.#path}`, this.name);
    }
  }

  #track<T>(work: Promise<T>): Promise<T> {
    this.#running.add(work);
    const forget = (): void => void this.#running.delete(work);
    work.then(forget, forget);
    return work;
  }

  get #path(): string {
    return `${this.#host.location}/${this.name}`;
  }

  #closedError(): VolumeError | undefined {
    return this.#host.database.ended ?? (this.#closing && closedError(this.#path, this.name));
  }

  #growthError(from: number, to: number): VolumeError | undefined {
    return growthError(this.#path, this.name, from, to);
  }

  #countError(what: string, value: number): VolumeError | undefined {
    return countError(this.#path, this.name, what, value);
  }
}

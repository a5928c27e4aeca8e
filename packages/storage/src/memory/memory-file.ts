/**
 * An open file on a `MemoryDisk`, which simulates a disk in memory. Calls of `append` and `truncate` take effect one at
 * a time, in the order in which they were made.
 */
import { VolumeError, type AppendFile } from '@odradek/ports';
import { TaskQueues } from '../task-queues.ts';
import {
  appendFailedError,
  closedError,
  countError,
  growthError,
  syncFailedError,
} from '../volume-errors.ts';
import type { DiskStorage } from './disk-storage.ts';
import type { MemoryOperation } from './fault-plan.ts';
import type { MemoryFileState } from './memory-file-state.ts';

/** What the file needs from its volume. */
export interface FileHost {
  readonly storage: DiskStorage;
  begin(operation: MemoryOperation, name: string): Promise<void>;
  assertMounted(): void;
  fileSyncFailed(name: string): void;
  fileClosed(name: string): void;
}

interface AppendFailure {
  readonly epoch: number;
  readonly cause: VolumeError;
  /** The size of the file without the failed append. A truncate to this size or less makes the file usable again. */
  readonly intactBytes: number;
}

/** All writes of the file use one queue. */
const writes = 'writes';

export class MemoryFile implements AppendFile {
  readonly name: string;
  readonly #host: FileHost;
  readonly #state: MemoryFileState;
  #sizeBytes: number;
  /** An epoch is the time between two truncates. */
  #epoch = 0;
  #appendFailure: AppendFailure | undefined;
  #hasSyncFailed = false;
  #closing: Promise<void> | undefined;
  readonly #tasks = new TaskQueues();

  constructor(host: FileHost, name: string, state: MemoryFileState) {
    this.#host = host;
    this.name = name;
    this.#state = state;
    this.#sizeBytes = state.sizeBytes;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /**
   * If an append fails, all later calls of `append` and `sync` fail until the file is truncated. This prevents a gap in
   * the file, even if the caller does not wait for each append to finish.
   */
  append(chunks: readonly Uint8Array[]): Promise<void> {
    return this.#append(chunks, true);
  }

  /** See `BlockFile`. */
  appendInBlock(bytes: Uint8Array): Promise<void> {
    return this.#append([bytes], false);
  }

  async #append(chunks: readonly Uint8Array[], needsRoom: boolean): Promise<void> {
    this.#assertOpen();
    this.#assertWritable(this.#epoch);
    const epoch = this.#epoch;
    const position = this.#sizeBytes;
    const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    this.#sizeBytes += length;
    await this.#tasks.run(writes, async () => {
      this.#assertWritable(epoch);
      const { storage } = this.#host;
      try {
        await this.#host.begin('append', this.name);
        this.#host.assertMounted();
        if (needsRoom) storage.assertRoomFor(length, this.name);
      } catch (error) {
        this.#failEpoch(error, epoch, position);
        this.#writeTornAppend(error, chunks, length);
        throw error;
      }
      for (const chunk of chunks) this.#state.append(chunk);
      storage.counters.appends += 1;
      storage.counters.bytesAppended += length;
    });
  }

  async read(position: number, length: number): Promise<Uint8Array> {
    this.#assertOpen();
    this.#assertCount('position', position);
    this.#assertCount('length', length);
    return this.#tasks.track(this.#read(position, length));
  }

  async #read(position: number, length: number): Promise<Uint8Array> {
    await this.#host.begin('read', this.name);
    const bytes = this.#state.read(
      position,
      Math.max(0, Math.min(length, this.#sizeBytes - position)),
      this.#host.storage.buffers,
    );
    const { counters } = this.#host.storage;
    counters.reads += 1;
    counters.bytesRead += bytes.length;
    return bytes;
  }

  async truncate(sizeBytes: number): Promise<void> {
    this.#assertOpen();
    if (this.#hasSyncFailed) throw syncFailedError(this.name);
    this.#assertCount('size', sizeBytes);
    const before = this.#sizeBytes;
    this.#assertNoGrowth(before, sizeBytes);
    const epoch = ++this.#epoch;
    this.#sizeBytes = sizeBytes;
    await this.#tasks.run(writes, async () => {
      try {
        if (this.#hasSyncFailed) throw syncFailedError(this.name);
        await this.#host.begin('truncate', this.name);
        this.#host.assertMounted();
        this.#assertNoGrowth(this.#appendFailure?.intactBytes ?? before, sizeBytes);
      } catch (error) {
        this.#failEpoch(error, epoch, Math.min(before, this.#appendFailure?.intactBytes ?? before));
        throw error;
      }
      this.#state.truncate(sizeBytes);
      this.#appendFailure = undefined;
      this.#host.storage.counters.truncates += 1;
    });
  }

  /**
   * First waits for all earlier appends and truncates, and then makes them durable. Later appends and truncates do not
   * wait for the sync, and the sync does not make them durable.
   */
  async sync(): Promise<void> {
    this.#assertOpen();
    this.#assertWritable(this.#epoch);
    return this.#tasks.track(this.#sync(this.#epoch));
  }

  async #sync(epoch: number): Promise<void> {
    const mark = await this.#tasks.run(writes, async () => {
      this.#assertWritable(epoch);
      return this.#state.mark;
    });
    try {
      await this.#host.begin('sync', this.name);
      this.#host.assertMounted();
      if (this.#hasSyncFailed) throw syncFailedError(this.name);
    } catch (error) {
      this.#hasSyncFailed = true;
      this.#host.fileSyncFailed(this.name);
      throw error;
    }
    this.#host.storage.syncFile(this.name, this.#state, mark);
  }

  close(): Promise<void> {
    this.#closing ??= this.#tasks.idle().then(() => this.#host.fileClosed(this.name));
    return this.#closing;
  }

  /** Simulates a short write: a random part of the failed bytes is on the disk. */
  #writeTornAppend(error: unknown, chunks: readonly Uint8Array[], length: number): void {
    if (!(error instanceof VolumeError) || error.kind === 'closed' || error.kind === 'full') return;
    let left = this.#host.storage.random.uint32() % (length + 1);
    for (const chunk of chunks) {
      this.#state.append(chunk.subarray(0, left));
      left -= Math.min(left, chunk.length);
    }
  }

  #failEpoch(error: unknown, epoch: number, intactBytes: number): void {
    const cause =
      error instanceof VolumeError
        ? error
        : new VolumeError('failed', String(error), { file: this.name, cause: error });
    this.#appendFailure = { epoch, cause, intactBytes };
    if (epoch === this.#epoch) this.#sizeBytes = intactBytes;
  }

  #assertOpen(): void {
    this.#host.assertMounted();
    if (this.#closing !== undefined) throw closedError(this.name, this.name);
  }

  #assertWritable(epoch: number): void {
    if (this.#hasSyncFailed) throw syncFailedError(this.name);
    const failure = this.#appendFailure;
    if (failure?.epoch !== epoch) return;
    throw appendFailedError(this.name, this.name, failure.cause, failure.intactBytes);
  }

  #assertCount(what: string, value: number): void {
    const error = countError(this.name, this.name, what, value);
    if (error !== undefined) throw error;
  }

  #assertNoGrowth(from: number, to: number): void {
    const error = growthError(this.name, this.name, from, to);
    if (error !== undefined) throw error;
  }
}

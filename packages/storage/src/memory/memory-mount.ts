/**
 * Implements `Volume`, the interface through which a broker accesses its files, on top of a simulated in-memory disk
 * (`MemoryDisk`). Tests can slow down file operations with the disk's `pace` option, or block them with its `hold`
 * method. The operations set no timers themselves, so they also work with a simulated clock.
 */
import {
  SMALL_FILE_BYTES_MAX,
  assertFileName,
  type FileEntry,
  type Volume,
  type VolumeTraits,
} from '@odradek/ports';
import { TaskQueues } from '../task-queues.ts';
import {
  alreadyOpenError,
  closedError,
  syncFailedError,
  tooLargeError,
  tooManyFilesError,
} from '../volume-errors.ts';
import type { DiskStorage } from './disk-storage.ts';
import type { FaultPlan, MemoryOperation } from './fault-plan.ts';
import { MemoryFile, type FileHost } from './memory-file.ts';
import type { TornTail } from './memory-file-state.ts';

/** What a volume needs from its disk, apart from the storage and the faults. */
interface Disk {
  readonly traits: VolumeTraits;
  crash(torn?: TornTail): void;
}

export class MemoryMount<AnyDisk extends Disk> implements Volume, FileHost {
  readonly disk: AnyDisk;
  readonly storage: DiskStorage;
  readonly #faults: FaultPlan;
  readonly #unmount: () => void;
  /** Open files by name. Undefined while a file is being opened. */
  readonly #files = new Map<string, MemoryFile | undefined>();
  /** Files that accept no more writes after a failed sync. */
  readonly failedSyncs = new Set<string>();
  readonly #tasks = new TaskQueues();
  #phase: 'open' | 'closing' | 'closed' = 'open';
  #closing: Promise<void> | undefined;

  constructor(disk: AnyDisk, storage: DiskStorage, faults: FaultPlan, unmount: () => void) {
    this.disk = disk;
    this.storage = storage;
    this.#faults = faults;
    this.#unmount = unmount;
  }

  get traits(): VolumeTraits {
    return this.disk.traits;
  }

  async open(name: string): Promise<MemoryFile> {
    this.#assertNotInUse(name);
    if (this.failedSyncs.has(name)) throw syncFailedError(name);
    const { openFilesMax } = this.traits;
    if (this.#files.size >= openFilesMax) throw tooManyFilesError(name, openFilesMax);
    this.#files.set(name, undefined);
    return this.#tasks.run(name, async () => {
      try {
        await this.begin('open', name);
        this.assertMounted();
        const file = new MemoryFile(this, name, this.storage.openFile(name));
        this.#files.set(name, file);
        return file;
      } catch (error) {
        this.#files.delete(name);
        throw error;
      }
    });
  }

  async list(prefix: string): Promise<readonly FileEntry[]> {
    this.#assertOpen();
    return this.#tasks.track(this.#list(prefix));
  }

  async #list(prefix: string): Promise<readonly FileEntry[]> {
    await this.begin('list', prefix);
    const { files } = this.storage;
    return files
      .startingWith(prefix)
      .sort()
      .map((name) => ({ name, sizeBytes: files.get(name)!.sizeBytes }));
  }

  async remove(name: string): Promise<void> {
    this.#assertNotInUse(name);
    return this.#tasks.run(name, async () => {
      await this.begin('remove', name);
      this.assertMounted();
      this.storage.removeFile(name);
      this.failedSyncs.delete(name);
    });
  }

  async replace(name: string, bytes: Uint8Array): Promise<void> {
    this.#assertNotInUse(name);
    if (bytes.length > SMALL_FILE_BYTES_MAX) throw tooLargeError(name, bytes.length);
    const content = bytes.slice();
    const { storage } = this;
    return this.#tasks.run(name, async () => {
      const replacement = storage.beginReplace(name, content);
      try {
        await this.begin('replace', name);
        this.assertMounted();
        storage.assertRoomFor(content.length - (storage.files.get(name)?.sizeBytes ?? 0), name);
        storage.commitReplace(replacement);
        this.failedSyncs.delete(name);
      } finally {
        storage.endReplace(replacement);
      }
    });
  }

  async readSmall(name: string): Promise<Uint8Array | undefined> {
    this.#assertOpen();
    assertFileName(name);
    return this.#tasks.run(name, async () => {
      await this.begin('readSmall', name);
      const state = this.storage.files.get(name);
      if (state === undefined) return undefined;
      if (state.sizeBytes > SMALL_FILE_BYTES_MAX) throw tooLargeError(name, state.sizeBytes);
      return state.read(0, state.sizeBytes);
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#closeAll();
    return this.#closing;
  }

  async #closeAll(): Promise<void> {
    if (this.#phase === 'closed') return;
    this.#phase = 'closing';
    await this.#tasks.idle();
    await Promise.all(Array.from(this.#files.values(), (file) => file?.close()));
    if (this.#isClosed()) return;
    this.#phase = 'closed';
    this.#unmount();
  }

  crash(torn?: TornTail): void {
    if (this.#phase === 'closed')
      throw closedError(`${this.traits.location} (to simulate a crash, call disk.crash)`);
    this.disk.crash(torn);
  }

  // The following methods are for the disk and the files.

  /** Closes the volume at once, so that operations in progress fail. */
  cutOff(): void {
    this.#phase = 'closed';
    this.#files.clear();
  }

  fileClosed(name: string): void {
    this.#files.delete(name);
  }

  fileSyncFailed(name: string): void {
    this.failedSyncs.add(name);
  }

  /** Operations that began before `close` may still finish, so this is allowed while the volume closes. */
  assertMounted(): void {
    if (this.#phase === 'closed') throw closedError(this.traits.location);
  }

  /**
   * Waits until the operation may take effect, and throws the failure that is planned for it. The disk can crash
   * between the end of this method and the continuation of its caller. So callers use `assertMounted` right before they
   * change the disk.
   */
  async begin(operation: MemoryOperation, name: string): Promise<void> {
    await this.#faults.wait(operation, name);
    this.assertMounted();
    const failure = this.#faults.takeFailure(operation, name);
    if (failure !== undefined) throw failure;
  }

  /** A method, because the compiler assumes that `#phase` does not change during an `await`. */
  #isClosed(): boolean {
    return this.#phase === 'closed';
  }

  #assertOpen(): void {
    if (this.#phase !== 'open') throw closedError(this.traits.location);
  }

  #assertNotInUse(name: string): void {
    this.#assertOpen();
    assertFileName(name);
    if (this.#files.has(name)) throw alreadyOpenError(name);
  }
}

/** Holds the files of a simulated disk in memory, and decides which data survives a simulated crash. */
import { VolumeError, type BufferPool, type Random } from '@odradek/ports';
import { FileTable } from './file-table.ts';
import { MemoryFileState, type SyncMark, type TornTail } from './memory-file-state.ts';

export interface MemoryCounters {
  appends: number;
  bytesAppended: number;
  syncs: number;
  reads: number;
  bytesRead: number;
  truncates: number;
  replaces: number;
  removes: number;
}

/** The content of a small file that `replace` is writing. */
interface Replacement {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/**
 * The files of a simulated disk: what programs see, and what a crash may leave of that. The class MemoryDisk describes
 * the fault model.
 */
export class DiskStorage {
  readonly random: Random;
  readonly buffers: BufferPool | undefined;
  capacityBytes: number;
  readonly counters: MemoryCounters = {
    appends: 0,
    bytesAppended: 0,
    syncs: 0,
    reads: 0,
    bytesRead: 0,
    truncates: 0,
    replaces: 0,
    removes: 0,
  };
  /** The files that programs see. */
  readonly files = new FileTable();
  readonly #location: string;
  /** Files that a crash cannot remove. Those that are not in `files` were removed, and may come back after a crash. */
  readonly #durableFiles = new Map<string, MemoryFileState>();
  /** Durable files that were removed since the last sync or replace. */
  readonly #removed = new Map<string, MemoryFileState>();
  readonly #replacing = new Set<Replacement>();

  constructor(random: Random, location: string, capacityBytes: number, buffers?: BufferPool) {
    this.buffers = buffers;
    this.random = random;
    this.#location = location;
    this.capacityBytes = capacityBytes;
  }

  get usedBytes(): number {
    let bytes = 0;
    for (const state of this.files.values()) bytes += state.sizeBytes;
    return bytes;
  }

  assertRoomFor(growthBytes: number, name: string): void {
    if (this.capacityBytes === Number.POSITIVE_INFINITY) return;
    const usedBytes = this.usedBytes;
    if (usedBytes + growthBytes <= this.capacityBytes) return;
    throw new VolumeError(
      'full',
      `${this.#location} is full: ${usedBytes} of ${this.capacityBytes} bytes are used, and ${growthBytes} more are needed`,
      { file: name },
    );
  }

  /** Returns an existing file, or creates an empty one. */
  openFile(name: string): MemoryFileState {
    const existing = this.files.get(name);
    if (existing !== undefined) return existing;
    const state = new MemoryFileState();
    this.files.set(name, state);
    return state;
  }

  syncFile(name: string, state: MemoryFileState, mark: SyncMark): void {
    state.sync(mark);
    this.counters.syncs += 1;
    this.#syncRemovals();
    this.#durableFiles.set(name, state);
  }

  /** After a crash between this call and `endReplace`, the file has either its old or its new bytes. */
  beginReplace(name: string, bytes: Uint8Array): Replacement {
    const replacement = { name, bytes };
    this.#replacing.add(replacement);
    return replacement;
  }

  commitReplace({ name, bytes }: Replacement): void {
    const state = new MemoryFileState(bytes);
    this.files.set(name, state);
    this.#syncRemovals();
    this.#durableFiles.set(name, state);
    this.counters.replaces += 1;
  }

  endReplace(replacement: Replacement): void {
    this.#replacing.delete(replacement);
  }

  removeFile(name: string): void {
    const durable = this.#durableFiles.get(name);
    if (durable !== undefined) this.#removed.set(name, durable);
    if (this.files.delete(name)) this.counters.removes += 1;
  }

  /** The machine has lost power. */
  crash(torn: TornTail | undefined): void {
    const names = new Set([...this.#durableFiles.keys(), ...this.files.keys()]);
    const survivors = new Map<string, MemoryFileState>();
    for (const name of names) {
      const survivor = this.#survivor(name);
      if (survivor !== undefined) survivors.set(name, survivor.afterCrash(this.random, torn));
    }
    for (const { name, bytes } of this.#replacing)
      if (this.#drawBoolean()) survivors.set(name, new MemoryFileState(bytes));
    this.#replacing.clear();
    this.#removed.clear();
    this.files.clear();
    this.#durableFiles.clear();
    for (const [name, state] of survivors) {
      this.files.set(name, state);
      this.#durableFiles.set(name, state);
    }
  }

  /** The program was killed. A replace in progress either takes effect or not. */
  kill(): void {
    for (const replacement of this.#replacing)
      if (this.#drawBoolean()) this.commitReplace(replacement);
    this.#replacing.clear();
  }

  #syncRemovals(): void {
    if (this.#removed.size === 0) return;
    for (const [name, state] of this.#removed)
      if (this.#durableFiles.get(name) === state) this.#durableFiles.delete(name);
    this.#removed.clear();
  }

  /** Chooses which version of a file exists after a crash: the durable one, the visible one, or none. */
  #survivor(name: string): MemoryFileState | undefined {
    const durable = this.#durableFiles.get(name);
    const visible = this.files.get(name);
    if (durable === visible) return visible;
    if (durable !== undefined && this.#drawBoolean()) return durable;
    return visible !== undefined && this.#drawBoolean() ? visible : undefined;
  }

  #drawBoolean(): boolean {
    return this.random.uint32() % 2 === 0;
  }
}

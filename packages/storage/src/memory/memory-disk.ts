/**
 * Simulates a disk in memory. Tests and the simulator can cut the power of the disk, make its operations fail, and
 * damage its files.
 */
import {
  VolumeError,
  type BufferPool,
  type Random,
  type VolumeErrorKind,
  type VolumeTraits,
} from '@odradek/ports';
import type { Volume } from '@odradek/ports';
import { DiskStorage, type MemoryCounters } from './disk-storage.ts';
import { FaultPlan, type MemoryOperation, type Pace } from './fault-plan.ts';
import type { FileTable } from './file-table.ts';
import type { TornTail } from './memory-file-state.ts';
import { MemoryMount } from './memory-mount.ts';

export interface MemoryDiskOptions {
  readonly random: Random;
  /**
   * Default durability: 'none', because the data is lost with the process. A simulation whose disk survives its
   * simulated processes uses 'disk'.
   */
  readonly traits?: Partial<VolumeTraits>;
  /** The total size of all files. An append or replace that does not fit fails with 'full'. */
  readonly capacityBytes?: number;
  /**
   * Awaited before each operation takes effect. A simulator uses this for latency. The operations of a file keep their
   * order, with two exceptions: reads may overtake other operations, and appends run concurrently with earlier syncs.
   */
  readonly pace?: Pace;
  /** Memory for large reads. Without it, each read allocates a new buffer. */
  readonly buffers?: BufferPool;
}

export interface MemoryVolume extends Volume {
  /**
   * The disk exists longer than this volume. It offers fault injection, counters, and `mount()` for the next volume.
   */
  readonly disk: MemoryDisk;
  /** Simulates a power failure. This volume is closed, and `disk.mount()` returns the next one. */
  crash(torn?: TornTail): void;
}

const openFilesMaxDefault = 100_000;

/**
 * A simulated disk in memory. It keeps its files when a volume is closed or crashes. `mount` returns a volume. Only one
 * can be open at a time.
 *
 * This is the fault model of `crash()`. All random choices use the given Random.
 *
 * - Synced bytes, synced truncations and replaced files stay exactly as they are.
 * - Unsynced bytes are lost, kept, partly kept, or kept with sectors of zeros or garbage (see TornTail).
 * - An unsynced truncation may be undone. Then the removed bytes are back. Those that were never synced may be torn.
 * - A file that was created and never synced may be gone. A removed file may be back, unless a sync or replace of any
 *   file has followed.
 * - A replace in progress leaves the old or the new bytes, never a mixture.
 * - Synced bytes are damaged only by `corrupt`.
 *
 * Operations in progress on the volume fail with 'closed'. Afterwards the disk can be mounted again.
 */
export class MemoryDisk {
  readonly random: Random;
  readonly traits: VolumeTraits;
  readonly #storage: DiskStorage;
  readonly #faults: FaultPlan;
  #mount: MemoryMount<MemoryDisk> | undefined;

  constructor({ random, traits, capacityBytes = Infinity, pace, buffers }: MemoryDiskOptions) {
    this.random = random;
    this.traits = {
      durability: 'none',
      openFilesMax: openFilesMaxDefault,
      location: 'memory',
      ...traits,
    };
    this.#storage = new DiskStorage(random, this.traits.location, capacityBytes, buffers);
    this.#faults = new FaultPlan(pace);
  }

  /** The files that programs see. */
  get files(): FileTable {
    return this.#storage.files;
  }

  get counters(): MemoryCounters {
    return this.#storage.counters;
  }

  get usedBytes(): number {
    return this.#storage.usedBytes;
  }

  /** May be changed at any time. */
  get capacityBytes(): number {
    return this.#storage.capacityBytes;
  }

  set capacityBytes(bytes: number) {
    this.#storage.capacityBytes = bytes;
  }

  /** Throws VolumeError 'locked' while another volume of this disk is open. */
  mount(): MemoryVolume {
    if (this.#mount !== undefined)
      throw new VolumeError(
        'locked',
        `${this.traits.location} is mounted already: close that volume first`,
      );
    this.#mount = new MemoryMount<MemoryDisk>(this, this.#storage, this.#faults, () => {
      this.#mount = undefined;
    });
    return this.#mount;
  }

  /**
   * Simulates a power failure (see the fault model above). `torn` determines what happens to unsynced bytes. By default
   * this is drawn for each file.
   */
  crash(torn?: TornTail): void {
    this.#unmount();
    this.#storage.crash(torn);
  }

  /**
   * Kills the program that uses the disk, while the machine keeps running. Written data stays, as in the page cache,
   * but a later crash may remove unsynced data. A replace in progress either takes effect or not.
   */
  kill(): void {
    this.#unmount();
    this.#storage.kill();
  }

  /**
   * Lets one operation of this kind fail, on a file whose name starts with `prefix`, after `afterCount` successful
   * ones. A failed append leaves a random part of its bytes. After a failed sync the file accepts no more writes.
   */
  failNext(
    operation: MemoryOperation,
    kind: VolumeErrorKind = 'failed',
    afterCount = 0,
    prefix = '',
  ): void {
    this.#faults.failNext(operation, kind, afterCount, prefix);
  }

  /** Cancels all planned failures. */
  failNothing(): void {
    this.#faults.failNothing();
  }

  /** Blocks operations of this kind on files whose name starts with `prefix`, until the returned function is called. */
  hold(operation: MemoryOperation, prefix = ''): () => void {
    return this.#faults.hold(operation, prefix);
  }

  /** Flips the bits of `mask` in one byte. The damage is durable. */
  corrupt(name: string, position: number, mask: number): void {
    const state = this.files.get(name);
    if (state === undefined) throw new RangeError(`there is no file ${name}`);
    state.corrupt(position, mask);
  }

  #unmount(): void {
    this.#mount?.cutOff();
    this.#mount = undefined;
    this.#faults.releaseAll();
  }
}

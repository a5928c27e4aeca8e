/**
 * The disk of a simulated machine. It adds latency, in virtual time, to the operations of a `MemoryDisk`. The
 * `MemoryDisk` keeps the files in memory and decides which unflushed bytes survive a power cut.
 */
import { crc32cJs } from '@odradek/protocol';
import { MemoryJournal } from '@odradek/storage/journal';
import { MemoryDisk, type MemoryOperation, type MemoryVolume } from '@odradek/storage/memory';
import type { SeededRandom } from '../seeded-random.ts';
import type { Process } from '../time/process.ts';
import type { Scheduler } from '../time/scheduler.ts';

const SYNC_MS = [0.2, 2] as const;
/** A replacement writes a file, flushes it, renames it and flushes its folder. */
const REPLACE_MS = [0.5, 4] as const;
/** Other operations, if the disk is slow. */
const SLOW_MS = [0.02, 0.2] as const;

export class VirtualDisk {
  memory: MemoryDisk;
  journal = new MemoryJournal(crc32cJs);
  /** An empty disk has replaced the first one. */
  isReplaced = false;
  /** At least one bit was flipped. */
  hasFlippedBits = false;
  /** How many times slower than usual the disk is. */
  slowness = 1;
  readonly #scheduler: Scheduler;
  readonly #randomness: SeededRandom;
  readonly #name: string;
  #process: Process | undefined;
  #flushTrigger: { left: number; readonly run: () => void } | undefined;

  constructor(scheduler: Scheduler, randomness: SeededRandom, name: string) {
    this.#scheduler = scheduler;
    this.#randomness = randomness;
    this.#name = name;
    this.memory = this.#createDisk();
  }

  #createDisk(): MemoryDisk {
    return new MemoryDisk({
      random: this.#randomness,
      traits: { durability: 'disk', location: this.#name },
      pace: (operation) => this.#pace(operation),
    });
  }

  /** The disk has lost or damaged flushed bytes. */
  get hasLostData(): boolean {
    return this.isReplaced || this.hasFlippedBits;
  }

  /** Replaces the disk by an empty one. No process may have it mounted. */
  replace(): void {
    this.memory = this.#createDisk();
    this.journal = new MemoryJournal(crc32cJs);
    this.isReplaced = true;
  }

  mount(process: Process): MemoryVolume {
    this.#process = process;
    return this.memory.mount();
  }

  /** The process was killed. The page cache survives, because the machine still runs. */
  kill(): void {
    this.#process = undefined;
    this.memory.kill();
  }

  cutPower(): void {
    this.#process = undefined;
    this.memory.crash();
  }

  /** Leaves room for this many bytes, until `removeLimit`. */
  limit(freeBytes: number): void {
    this.memory.capacityBytes = this.memory.usedBytes + freeBytes;
  }

  removeLimit(): void {
    this.memory.capacityBytes = Number.POSITIVE_INFINITY;
  }

  /**
   * Flips a random bit in one of the files that the filter accepts. Returns where, or undefined without such a file.
   */
  flipBit(accepts: (name: string) => boolean): string | undefined {
    const names = [...this.memory.files]
      .filter(([name, state]) => state.sizeBytes > 0 && accepts(name))
      .map(([name]) => name)
      .sort();
    if (names.length === 0) return undefined;
    const name = this.#randomness.pick(names);
    const position = this.#randomness.below(this.memory.files.get(name)!.sizeBytes);
    this.hasFlippedBits = true;
    this.memory.corrupt(name, position, 1 << this.#randomness.below(8));
    return `${name} at ${position}`;
  }

  /** Runs a function during the nth flush from now. Faults during a flush are the hardest to handle. */
  duringFlush(nth: number, run: () => void): void {
    this.#flushTrigger = { left: nth, run };
  }

  cancelDuringFlush(): void {
    this.#flushTrigger = undefined;
  }

  /** Flushing or replacing a file is always delayed. Other operations are delayed only while the disk is slow. */
  #pace(operation: MemoryOperation): Promise<void> | undefined {
    const range = operation === 'sync' ? SYNC_MS : operation === 'replace' ? REPLACE_MS : SLOW_MS;
    if (range === SLOW_MS && this.slowness === 1) return undefined;
    const delayMs = this.#randomness.between(range[0], range[1]) * this.slowness;
    const process = this.#process;
    const trigger = this.#flushTrigger;
    if (trigger !== undefined && range !== SLOW_MS && --trigger.left <= 0) {
      this.#flushTrigger = undefined;
      const afterMs = delayMs * this.#randomness.fraction();
      this.#scheduler.after(afterMs, process, 'during a flush', trigger.run);
    }
    return new Promise((resolve) => this.#scheduler.after(delayMs, process, operation, resolve));
  }
}

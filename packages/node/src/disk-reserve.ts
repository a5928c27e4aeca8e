/**
 * A start has to write: the lock, the metadata, and what recovery repairs. So a standalone broker keeps a file whose
 * space it gives up if it finds the disk full. It then refuses new records until there is room again, because they
 * would use up that space.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, rm, stat, statfs, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DERIVED_FOLDER } from '@odradek/storage/node';

const RESERVE_BYTES = 1024 * 1024;
/** With less room than this, the disk counts as full at a start. */
const START_BYTES = RESERVE_BYTES / 4;
/** With this much room, it no longer does. */
const RECOVERED_BYTES = 3 * RESERVE_BYTES;
const CHECK_INTERVAL_MS = 1_000;
/** A room server serves no reader until it has written there. */
const ROOMS_CONTROL_TOPIC = /^odradek\.rooms\..+\.control$/;

export class DiskReserve {
  /** Set from a start on a full disk until there is room again. */
  #whyReadOnly: string | undefined;
  readonly #directory: string;
  readonly #file: string;
  readonly #warn: (message: string) => void;
  #timer: NodeJS.Timeout | undefined;
  #work: Promise<void> | undefined;
  #isClosed = false;

  constructor(directory: string, warn: (message: string) => void) {
    this.#directory = directory;
    this.#file = join(directory, DERIVED_FOLDER, 'reserve');
    this.#warn = warn;
  }

  /** Why records for this topic are refused now, if they are. */
  readonly refusalFor = (topic = ''): string | undefined =>
    this.#whyReadOnly === undefined || ROOMS_CONTROL_TOPIC.test(topic)
      ? undefined
      : this.#whyReadOnly;

  /** Call this before the folder is locked. It gives up only half, so that further starts find some, too. */
  async releaseIfFull(): Promise<void> {
    const sizeBytes = await this.#size();
    if (sizeBytes === undefined || (await this.#hasRoom(START_BYTES))) return;
    await truncate(this.#file, Math.floor(sizeBytes / 2));
    this.#whyReadOnly = `the disk of ${this.#directory} is full, so records can be read but not written: free some space`;
    this.#warn(this.#whyReadOnly);
  }

  /** Call this after the start. Fills the reserve in the background, as soon as there is room. */
  keep(): void {
    this.#work = this.#refill().then(
      (isDone) => {
        if (isDone || this.#isClosed) return;
        this.#timer = setTimeout(() => this.keep(), CHECK_INTERVAL_MS);
        this.#timer.unref?.();
      },
      (error: unknown) => {
        this.#whyReadOnly = undefined;
        this.#warn(`no space is reserved for a start on a full disk: ${String(error)}`);
      },
    );
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    await this.#work;
  }

  async #refill(): Promise<boolean> {
    const missingBytes = RESERVE_BYTES - ((await this.#size()) ?? 0);
    const wasFull = this.#whyReadOnly !== undefined;
    if (wasFull && !(await this.#hasRoom(RECOVERED_BYTES))) return false;
    if (missingBytes > 0 && !(await this.#append(this.#file, missingBytes))) return false;
    this.#whyReadOnly = undefined;
    if (wasFull) this.#warn(`the disk of ${this.#directory} has room again: records are accepted`);
    return true;
  }

  /** Writes to find out, because the reported space ignores quotas and the share of root. */
  async #hasRoom(bytes: number): Promise<boolean> {
    // While the disk is full, a test file would take the space that the broker lives on.
    if (this.#whyReadOnly !== undefined && (await freeBytes(this.#directory)) < bytes) return false;
    const probe = `${this.#file}-test`;
    return this.#append(probe, bytes).finally(() => rm(probe, { force: true }));
  }

  /** False if the disk is full. The bytes are random, because some disks compress. */
  async #append(file: string, bytes: number): Promise<boolean> {
    try {
      await mkdir(join(this.#directory, DERIVED_FOLDER), { recursive: true, mode: 0o750 });
      await writeFile(file, randomBytes(bytes), { flag: 'a', mode: 0o640 });
      return true;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOSPC' || code === 'EDQUOT') return false;
      throw error;
    }
  }

  /** Undefined if there is no reserve. Opening the folder reports why it cannot be read. */
  #size(): Promise<number | undefined> {
    return stat(this.#file).then(
      ({ size }) => size,
      () => undefined,
    );
  }
}

async function freeBytes(directory: string): Promise<number> {
  const { bsize, bavail, bfree } = await statfs(directory);
  return bsize * (process.getuid?.() === 0 ? bfree : bavail);
}

/**
 * The files of one index. A run is synced before the manifest names it, and is removed after the manifest has stopped
 * naming it. So a crash leaves the state of one checkpoint, and garbage.
 */
import type { Clock, Logger, Random, Volume, WorkSlices } from '@odradek/ports';
import type { HashKey } from './keyed-hash.ts';
import { decodeManifest, encodeManifest, type Progress } from './manifest.ts';
import { neededEntries } from './merge-policy.ts';
import { FileRun, RunWriter, type RunStorage } from './run-file.ts';
import { allKeys, scan, type Run } from './scan.ts';

/** What the indexes of a store share. */
export interface Shared extends RunStorage {
  readonly volume: Volume;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly slices: WorkSlices;
}

export interface Stored {
  readonly progress: Progress;
  /** Oldest first. */
  readonly runs: readonly FileRun[];
}

export const NOTHING_STORED: Stored = {
  progress: { checkpoint: undefined, logStart: 0, hasRows: false },
  runs: [],
};

export const minuteOf = (clock: Clock): number => Math.floor(clock.wallTimeMs() / 60_000);

export class RunFolder {
  readonly name: string;
  hashKey: HashKey;
  readonly #shared: Shared;
  readonly #manifest: string;
  readonly #removals = new Set<Promise<void>>();

  constructor(shared: Shared, name: string) {
    this.#shared = shared;
    this.name = name;
    this.#manifest = `${name}/manifest`;
    this.hashKey = [shared.random.uint32(), shared.random.uint32()];
  }

  /** Reads the manifest, and removes all files that it does not name. */
  async load(): Promise<Stored> {
    const { volume, logger } = this.#shared;
    const stored = await this.#read().catch((error: unknown) => {
      logger.warn('an index of rooms cannot be used, and is rebuilt', { index: this.name, error });
      return NOTHING_STORED;
    });
    const needed = new Set(stored.runs.map(({ summary }) => summary.file));
    if (stored !== NOTHING_STORED) needed.add(this.#manifest);
    const files = await volume.list(`${this.name}/`).catch((error: unknown) => {
      logger.warn('the files of an index of rooms cannot be listed', { index: this.name, error });
      return [];
    });
    for (const { name } of files) if (!needed.has(name)) await this.#remove(name);
    return stored;
  }

  save({ progress, runs }: Stored): Promise<void> {
    const manifest = { ...progress, hashKey: this.hashKey, runs: runs.map((run) => run.summary) };
    return this.#shared.volume.replace(
      this.#manifest,
      encodeManifest(manifest, this.#shared.crc32c),
    );
  }

  /** Unlike a removal, a replacement is durable at once. A removal also works on a full volume. */
  forget(): Promise<void> {
    return this.save(NOTHING_STORED).catch(() => this.#remove(this.#manifest));
  }

  /**
   * Writes the entries of `runs` that are still needed into a new run. Undefined if there are none.
   *
   * @param check - is called now and then, and ends the work by throwing
   */
  async write(
    runs: readonly Run[],
    { progress, isOldest }: { readonly progress: Progress; readonly isOldest: boolean },
    check: () => void,
  ): Promise<FileRun | undefined> {
    const { clock, random, slices } = this.#shared;
    // A name is never used twice, so a file that a crash brings back cannot be taken for a newer one.
    const file = `${this.name}/${random.uint32().toString(36)}-${random.uint32().toString(36)}.run`;
    const countMax = runs.reduce((sum, { count }) => sum + count, 0);
    const writer = new RunWriter(this.#shared, file, countMax);
    const isNeeded = neededEntries(progress, minuteOf(clock), isOldest);
    const visit = (words: Uint32Array, at: number): boolean => {
      if (isNeeded(words, at)) writer.add(words, at);
      return true;
    };
    try {
      await scan(runs, allKeys(), slices, visit, () => {
        check();
        return writer.drain();
      });
      return await writer.finish();
    } catch (error) {
      await this.#remove(file);
      throw error;
    }
  }

  retain(runs: readonly FileRun[]): void {
    for (const run of runs) run.users++;
  }

  release(runs: readonly FileRun[]): void {
    for (const run of runs) {
      if (--run.users > 0) continue;
      const removal = this.#remove(run.summary.file);
      this.#removals.add(removal);
      void removal.then(() => this.#removals.delete(removal));
    }
  }

  async whenRemoved(): Promise<void> {
    await Promise.all(this.#removals);
  }

  async #read(): Promise<Stored> {
    const bytes = await this.#shared.volume.readSmall(this.#manifest);
    if (bytes === undefined) return NOTHING_STORED;
    const { hashKey, runs: summaries, ...progress } = decodeManifest(bytes, this.#shared.crc32c);
    const runs: FileRun[] = [];
    for (const summary of summaries) runs.push(await FileRun.open(this.#shared, summary));
    this.hashKey = hashKey;
    return { progress, runs };
  }

  async #remove(file: string): Promise<void> {
    const { files, volume, logger } = this.#shared;
    await files.close(file);
    await volume.remove(file).catch((error: unknown) => {
      logger.warn('a file of an index of rooms stays until the next start', { file, error });
    });
  }
}

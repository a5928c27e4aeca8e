/** Decides when the indexes of a store are stored and merged, and makes their owners wait while memory is used up. */
import { backoffMs, type Clock, type Logger, type TimerHandle } from '@odradek/ports';
import { bytesOfRuns } from './memory-table.ts';
import type { RunTree } from './run-tree.ts';

/** A start after a crash reads about this much of all logs together again. */
const UNSTORED_LOG_BYTES_MAX = 32 * 1024 * 1024;
const RETRY_FIRST_MS = 500;
const STORE_RETRY_MAX_MS = 4000;
/** A merge that fails for lack of space has filled the disk for a moment, so it is repeated rarely. */
const MERGE_RETRY_MAX_MS = 300_000;

/** The growing pause after failures of one kind of work. */
interface Retry {
  readonly failure: string;
  readonly pauseMaxMs: number;
  failures: number;
  timer?: TimerHandle | undefined;
}

export class Upkeep {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #memoryBytes: number;
  /** Each tree, with what it contributes to the two sums. */
  readonly #trees = new Map<RunTree, { bytes: number; logBytes: number }>();
  #bytes = 0;
  #logBytes = 0;
  #isStoring = false;
  /** One merge of each order of size runs at a time, so that small ones do not wait for a large one. */
  readonly #mergingSizes = new Set<number>();
  readonly #running = new Set<Promise<void>>();
  readonly #storeRetry: Retry = {
    failure: 'an index of rooms cannot be stored: rooms wait once its memory is used up',
    pauseMaxMs: STORE_RETRY_MAX_MS,
    failures: 0,
  };
  readonly #mergeRetry: Retry = {
    failure: 'the files of an index of rooms cannot be merged: this is tried again later',
    pauseMaxMs: MERGE_RETRY_MAX_MS,
    failures: 0,
  };
  readonly #waiting: (() => void)[] = [];
  #isClosed = false;

  constructor(clock: Clock, logger: Logger, memoryBytes: number) {
    this.#clock = clock;
    this.#logger = logger;
    this.#memoryBytes = memoryBytes;
  }

  /** Takes note of a new or changed tree. Returns a promise while the memory is used up. */
  changed(tree: RunTree): Promise<void> | undefined {
    const isNew = !this.#trees.has(tree);
    this.#count(tree);
    // Each stop adds a run, and a server that runs only briefly stores at no other time.
    if (isNew) this.#mergeIfDue();
    this.#storeIfDue();
    if (this.#hasMemory) return undefined;
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Tries once to store each tree. What fails is read from the log again at the next start. */
  async close(isWorthStoring?: (unstoredLogBytes: number) => boolean): Promise<void> {
    this.#isClosed = true;
    for (const { timer } of [this.#storeRetry, this.#mergeRetry])
      if (timer !== undefined) this.#clock.clearTimeout(timer);
    for (const wake of this.#waiting.splice(0)) wake();
    const trees = [...this.#trees.keys()];
    for (const tree of trees) tree.beginClosing();
    await Promise.all(this.#running);
    const stored = trees.map(async (tree) => {
      try {
        if (!tree.isStored && isWorthStoring?.(tree.unstoredLogBytes) !== false) await tree.store();
      } catch (error) {
        const fields = { index: tree.folder.name, error };
        this.#logger.warn('an index of rooms was not stored: the next start takes longer', fields);
      }
      await tree.folder.whenRemoved();
    });
    await Promise.all(stored);
  }

  get #hasMemory(): boolean {
    return this.#isClosed || this.#bytes <= this.#memoryBytes;
  }

  #count(tree: RunTree): void {
    const counted = this.#trees.get(tree) ?? { bytes: 0, logBytes: 0 };
    const { unstoredBytes, unstoredLogBytes } = tree;
    this.#trees.set(tree, counted);
    this.#bytes += unstoredBytes - counted.bytes;
    this.#logBytes += unstoredLogBytes - counted.logBytes;
    counted.bytes = unstoredBytes;
    counted.logBytes = unstoredLogBytes;
    while (this.#hasMemory && this.#waiting.length > 0) this.#waiting.shift()!();
  }

  /** Storing begins at half of the memory, so that adding can go on meanwhile. */
  #storeIfDue(): void {
    if (this.#isClosed || this.#isStoring || this.#storeRetry.timer !== undefined) return;
    const needsMemory = this.#bytes > this.#memoryBytes / 2;
    if (!needsMemory && this.#logBytes < UNSTORED_LOG_BYTES_MAX) return;
    let largest: RunTree | undefined;
    let largestSize = 0;
    for (const [tree, { bytes, logBytes }] of this.#trees) {
      const size = needsMemory ? bytes : logBytes;
      if (size > largestSize) [largest, largestSize] = [tree, size];
    }
    if (largest === undefined || largest.isCrowded) return;
    this.#isStoring = true;
    this.#watch(largest, largest.store(), this.#storeRetry, () => (this.#isStoring = false));
  }

  #mergeIfDue(): void {
    if (this.#isClosed || this.#mergeRetry.timer !== undefined) return;
    for (const tree of this.#trees.keys()) {
      const runs = tree.dueMerge();
      if (runs.length === 0) continue;
      const size = Math.ceil(Math.log2(bytesOfRuns(runs)) / 3);
      if (this.#mergingSizes.has(size)) continue;
      this.#mergingSizes.add(size);
      this.#watch(tree, tree.merge(runs), this.#mergeRetry, () => this.#mergingSizes.delete(size));
    }
  }

  #watch(tree: RunTree, work: Promise<void>, retry: Retry, onEnd: () => void): void {
    const running: Promise<void> = work
      .then(
        () => {
          if (retry.failures > 0) this.#logger.info('the indexes of rooms can be written again');
          retry.failures = 0;
        },
        (error: unknown) => this.#pause(tree, retry, error),
      )
      .then(() => {
        this.#running.delete(running);
        onEnd();
        this.#count(tree);
        this.#continue();
      });
    this.#running.add(running);
  }

  #pause(tree: RunTree, retry: Retry, error: unknown): void {
    if (retry.failures === 0) this.#logger.error(retry.failure, { index: tree.folder.name, error });
    if (this.#isClosed || retry.timer !== undefined) return;
    const pauseMs = backoffMs(
      { firstMs: RETRY_FIRST_MS, maxMs: retry.pauseMaxMs },
      retry.failures++,
    );
    retry.timer = this.#clock.setTimeout(() => {
      retry.timer = undefined;
      this.#continue();
    }, pauseMs);
  }

  #continue(): void {
    this.#mergeIfDue();
    this.#storeIfDue();
  }
}

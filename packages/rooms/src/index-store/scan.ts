/** Reads a range of keys from several runs as if they were one. Queries and merges both use it. */
import type { WorkSlices } from '@odradek/ports';
import { compareKeys, countBelow, ENTRY_WORDS, KEY_WORDS, WORD_MAX } from './entries.ts';

/** Entries in the order of their keys, each key once. A run never changes. */
export interface Run {
  readonly count: number;
  readonly hasDeletions: boolean;
  /** The last block that can contain `key`, or -1. */
  blockOf(key: Uint32Array): number;
  read(firstBlock: number, blocks: number): Uint32Array | Promise<Uint32Array>;
}

/** Both keys are included. */
export interface KeyRange {
  readonly low: Uint32Array;
  readonly high: Uint32Array;
  readonly isBackward?: boolean;
}

export const allKeys = (): KeyRange => ({
  low: new Uint32Array(KEY_WORDS),
  high: new Uint32Array(KEY_WORDS).fill(WORD_MAX),
});

/** Returns false to end the scan. `words` never changes, so it may be kept. */
export type Visit = (words: Uint32Array, at: number) => boolean;

const STEP_ENTRIES = 2048;
const READ_BLOCKS_MAX = 32;
export const NO_WORDS = /* @__PURE__ */ new Uint32Array(0);

class Cursor {
  words: Uint32Array = NO_WORDS;
  at = 0;
  /** Where `at` is when `words` is used up. */
  stop = 0;
  readonly age: number;
  readonly #run: Run;
  readonly #range: KeyRange;
  #firstBlock: number;
  #lastBlock: number;
  #blocksRead = 0;

  constructor(run: Run, age: number, range: KeyRange) {
    this.#run = run;
    this.age = age;
    this.#range = range;
    this.#firstBlock = Math.max(0, run.blockOf(range.low));
    this.#lastBlock = run.blockOf(range.high);
  }

  /** Afterwards `at` equals `stop` only at the end of the range. The longer a scan goes on, the more it reads at once. */
  fill(): Promise<void> | undefined {
    while (this.at === this.stop && this.#firstBlock <= this.#lastBlock) {
      const left = this.#lastBlock - this.#firstBlock + 1;
      const blocks = Math.min(left, READ_BLOCKS_MAX, Math.max(1, this.#blocksRead - 1));
      this.#blocksRead += blocks;
      const first = this.#range.isBackward ? this.#lastBlock - blocks + 1 : this.#firstBlock;
      if (this.#range.isBackward) this.#lastBlock -= blocks;
      else this.#firstBlock += blocks;
      const read = this.#run.read(first, blocks);
      if (read instanceof Uint32Array) this.#take(read);
      else
        return read.then((words) => {
          this.#take(words);
          return this.fill();
        });
    }
    return undefined;
  }

  #take(words: Uint32Array): void {
    const { low, high, isBackward } = this.#range;
    const start = countBelow(words, ENTRY_WORDS, low, false) * ENTRY_WORDS;
    const end = countBelow(words, ENTRY_WORDS, high, true) * ENTRY_WORDS;
    this.words = words;
    this.at = isBackward ? end - ENTRY_WORDS : start;
    this.stop = isBackward ? start - ENTRY_WORDS : end;
  }
}

/** A binary heap of the cursors that have entries. */
class Merger {
  readonly heap: Cursor[];
  readonly #direction: number;
  #lastWords: Uint32Array = NO_WORDS;
  #lastAt = 0;

  constructor(cursors: readonly Cursor[], isBackward: boolean) {
    this.#direction = isBackward ? -1 : 1;
    this.heap = cursors.filter(({ at, stop }) => at !== stop).sort((a, b) => this.#compare(a, b));
  }

  /** Visits entries until the first cursor must be filled, or for one step. Returns false if `visit` has. */
  step(visit: Visit): boolean {
    for (let left = STEP_ENTRIES; left > 0; left--) {
      const first = this.heap[0]!;
      const { words, at } = first;
      const isOutdated =
        this.#lastWords !== NO_WORDS && compareKeys(words, at, this.#lastWords, this.#lastAt) === 0;
      if (!isOutdated && !visit(words, at)) return false;
      this.#lastWords = words;
      this.#lastAt = at;
      first.at += this.#direction * ENTRY_WORDS;
      if (first.at === first.stop) break;
      this.reorder();
    }
    return true;
  }

  /** Moves the first cursor to its place, or removes it if it has ended. */
  reorder(): void {
    const { heap } = this;
    const moved = heap[0]!.at === heap[0]!.stop ? heap.pop()! : heap[0]!;
    if (heap.length === 0) return;
    let place = 0;
    for (let child = 1; child < heap.length; child = 2 * place + 1) {
      if (child + 1 < heap.length && this.#compare(heap[child + 1]!, heap[child]!) < 0) child++;
      if (this.#compare(moved, heap[child]!) < 0) break;
      heap[place] = heap[child]!;
      place = child;
    }
    heap[place] = moved;
  }

  #compare(a: Cursor, b: Cursor): number {
    return this.#direction * compareKeys(a.words, a.at, b.words, b.at) || a.age - b.age;
  }
}

/** So many steps of a scan do not wait for a turn. A small query then never waits behind a merge. */
const IMMEDIATE_STEPS = 8;

/**
 * Visits the latest entry of each key in the range.
 *
 * @param runs - oldest first
 * @param afterStep - may delay the scan, or end it by throwing
 */
export async function scan(
  runs: readonly Run[],
  range: KeyRange,
  slices: WorkSlices,
  visit: Visit,
  afterStep?: () => Promise<void> | undefined,
): Promise<void> {
  const cursors = runs.map((run, index) => new Cursor(run, -index, range));
  const reads = cursors.map((cursor) => cursor.fill()).filter((read) => read !== undefined);
  if (reads.length > 0) await Promise.all(reads);
  const merger = new Merger(cursors, range.isBackward === true);
  const step = (): boolean => merger.step(visit);
  for (let steps = -merger.heap.length; merger.heap.length > 0; steps++) {
    if (!(steps < IMMEDIATE_STEPS ? step() : await slices.step(step))) return;
    if (afterStep !== undefined) await afterStep();
    const read = merger.heap[0]!.fill();
    if (read !== undefined) await read;
    merger.reorder();
  }
}

/**
 * A row with a long text has two entries in an index. The one with its cut key (queries/cut-keys.ts) lies among the entries of
 * the other rows, and only pages of 0.3.0 read it. The one with its whole key lies in a tree of pieces (piece-tree.ts).
 *
 * An earlier version has entered only cut keys. A run that has such an entry is *unsorted*, and gets no whole keys, so its first
 * entry tells its state. A reader that needs an unsorted run has the index built again.
 */
import { END_OF_RUN, isCut, runOf } from '../../queries/cut-keys.ts';
import { TEXT_GOES_ON } from '../../queries/index-key.ts';
import type { IndexRange } from '../../queries/ranges.ts';
import type { BufferedTable } from '../table/buffered-table.ts';
import { textKey } from '../table/keys.ts';
import { OF_INDEX, type Header } from './layout.ts';
import { PieceTrees } from './piece-tree.ts';
import type { Place } from './prefix-merge.ts';
import { ENTRY, entriesOf, type Entry, type RowKeys } from './row-entries.ts';

/** A step that merges many ranges holds the next key of each. */
const STEP_CHARACTERS_MAX = 32 * 1024 * 1024;

export class UnsortedRun extends Error {
  override readonly name = 'UnsortedRun';

  constructor() {
    super('an earlier version has entered long texts into an index without their order');
  }
}

/** What one step of a scan has done. */
export interface LongWork {
  seeks: number;
  characters: number;
}

export const wholeEntriesOf = ({ whole }: RowKeys, hideable: readonly number[]): Entry[] =>
  whole ? entriesOf(whole, hideable).filter(([, it]) => it.includes(TEXT_GOES_ON)) : [];

const treeOf = (ofRoom: string, space: string): string => ofRoom + OF_INDEX.long + space;

/** Each method takes the prefix of an index and a room. */
export class LongEntries {
  readonly #table: BufferedTable;
  readonly #trees: PieceTrees;

  constructor(table: BufferedTable, header: Header) {
    this.#table = table;
    this.#trees = new PieceTrees(table, header);
  }

  put(ofRoom: string, [space, indexKey]: Entry, keyAt: number): void {
    if (!this.#isUnsorted(ofRoom + space, runOf(indexKey)))
      this.#trees.put(treeOf(ofRoom, space), indexKey, keyAt);
  }

  delete(ofRoom: string, [space, indexKey]: Entry): void {
    this.#trees.delete(treeOf(ofRoom, space), indexKey);
  }

  /** Whether the entry is cut, and `put` enters its whole key. */
  getsWholeKey(ofRoom: string, [space, indexKey]: Entry): boolean {
    return isCut(indexKey) && !this.#isUnsorted(ofRoom + space, runOf(indexKey));
  }

  /** For a cut key that a scan has met. Throws `UnsortedRun`. */
  checkEntry(ofRoom: string, [space, indexKey]: Entry): void {
    if (!this.#table.get(ofRoom + space + textKey(indexKey), ENTRY)?.[1]) throw new UnsortedRun();
  }

  /** A range can begin or end in a run without having its cut keys. Throws `UnsortedRun`. */
  checkBounds(ofRoom: string, space: string, range: IndexRange): void {
    for (const bound of range)
      if (bound.includes(TEXT_GOES_ON) && this.#isUnsorted(ofRoom + space, runOf(bound, Infinity)))
        throw new UnsortedRun();
  }

  *places(
    ofRoom: string,
    space: string,
    range: IndexRange,
    isDescending: boolean,
    work: LongWork,
  ): Generator<Place> {
    work.seeks++;
    yield* this.#trees.within(treeOf(ofRoom, space), range, isDescending, (length) => {
      work.seeks++;
      work.characters += length;
      if (work.characters > STEP_CHARACTERS_MAX)
        throw new RangeError(
          `the next rows of a query's ranges may have ${STEP_CHARACTERS_MAX} characters in their indexed fields: query fewer values at once`,
        );
    });
  }

  #isUnsorted(ofSpace: string, run: string | undefined): boolean {
    if (run === undefined) return false;
    const range = { from: ofSpace + textKey(`${run}0`), to: ofSpace + textKey(run + END_OF_RUN) };
    const [first] = this.#table.entries(range, ENTRY, 1);
    return first !== undefined && !first[1][1];
  }
}

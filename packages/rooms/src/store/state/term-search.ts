/** Finds the candidates of a search in the order of its index, by intersecting the entries of terms (term-entries.ts). */
import { countInFront, type IndexRange } from '../../queries/ranges.ts';
import type { SoughtTerms } from '../../queries/search/terms.ts';
import type { BufferedTable, Page } from '../table/buffered-table.ts';
import { keyAfter, keysUnder, textIn, textKey, type KeyRange } from '../table/keys.ts';
import { ANY_TERM, ENTRY } from './term-entries.ts';

/** Further terms would seldom rule out a row, and the filter checks all words anyway. */
const INTERSECTED_MAX = 6;
/** A list reads more entries at once while it is followed closely, and fewer while it is skipped through. */
const PAGE_MIN = 4;
const PAGE_FIRST = 32;
const PAGE_MAX = 128;
/** A beginning whose terms need more pages is common, and is left to the filter. The higher limit holds if that refuses most rows. */
const BEGINNING_PAGES_MAX = { usual: 12, sparse: 128 };
const BEGINNING_PAGE = 24;

/** An index key as `textKey` writes it. Without `keyAt` no row is there, but the list has nothing in front of it. */
type Posting = readonly [key: string, keyAt?: number];

/** Gives the first posting that is not in front of a key, or with `isPast` the first behind it. It never goes back. */
type List = (key: string, isPast: boolean) => Posting | undefined;

/** The terms with some beginning. */
interface Expansion {
  /** All entries of the rare ones, in the direction of the search. */
  readonly postings: readonly Posting[];
  /** The others, as `textKey` writes them. */
  readonly terms: readonly string[];
}

export interface SearchOptions {
  readonly isDescending: boolean;
  /** How many ranges the step may read. */
  readonly rangeCount: number;
  /** As in `ScanOptions`. */
  readonly isSparse: boolean;
}

/** It serves one step of a scan, in which the table does not change. */
export class TermSearch {
  /** The work so far. */
  seeks = 0;
  entries = 0;
  readonly #table: BufferedTable;
  readonly #sought: SoughtTerms;
  readonly #isDescending: boolean;
  readonly #pagesMax: number;
  /** By the prefix of the terms. */
  readonly #expansions = new Map<string, Expansion | undefined>();

  constructor(
    table: BufferedTable,
    sought: SoughtTerms,
    { isDescending, rangeCount, isSparse }: SearchOptions,
  ) {
    this.#table = table;
    this.#sought = sought;
    this.#isDescending = isDescending;
    this.#pagesMax = Math.max(
      BEGINNING_PAGES_MAX.usual,
      isSparse ? BEGINNING_PAGES_MAX.sparse / Math.ceil(rangeCount / 4) : 0,
    );
  }

  /**
   * Takes a result of `prefixOfTerms`. It also gives the index keys that it has ruled out, without `keyAt`, so that a step
   * can end there. Undefined if the terms rule out too little, so that all rows are candidates.
   */
  candidates(prefix: string, [from, to]: IndexRange): Iterable<Posting> | undefined {
    const range = { from: textKey(from), to: textKey(to) };
    const listOf = (term: string): List => this.#stored(`${prefix}${term} `, range);
    const lists = this.#sought.whole.slice(0, INTERSECTED_MAX).map(textKey).map(listOf);
    if (!this.#expansions.has(prefix)) this.#expansions.set(prefix, this.#expand(prefix));
    const expansion = this.#expansions.get(prefix);
    if (expansion) {
      const within = expansion.postings.filter(([key]) => range.from <= key && key < range.to);
      lists.push(this.#union([this.#held(within), ...expansion.terms.map(listOf)]));
    }
    if (lists.length === 0) return undefined;
    return this.#all(this.#union([listOf(ANY_TERM), this.#intersection(lists)]), range);
  }

  *#all(list: List, { from, to }: KeyRange): Generator<Posting> {
    let next = list(this.#isDescending ? to : from, false);
    for (; next !== undefined; next = list(next[0], true))
      yield next[1] === undefined ? [textIn(next[0])] : [textIn(next[0]), next[1]];
  }

  #isInFront(key: string, target: string, isPast: boolean): boolean {
    return key === target ? isPast : key < target !== this.#isDescending;
  }

  /** The lists take turns to leap to where the last one has landed. After one round, a call ends at the first key that it rules out. */
  #intersection(lists: readonly List[]): List {
    let last: Posting | undefined;
    return (key, isPast) => {
      if (last && !this.#isInFront(last[0], key, isPast)) return last;
      last = lists[0]!(key, isPast);
      for (let agreed = 1, turn = 1; last !== undefined && agreed < lists.length; turn++) {
        const next = lists[turn % lists.length]!(last[0], false);
        if (next?.[0] === last[0]) agreed++;
        else if (next && turn > lists.length) return (last = [last[0]]);
        else agreed = 1;
        last = next;
      }
      return last;
    };
  }

  #union(lists: readonly List[]): List {
    let open = lists;
    return (key, isPast) => {
      let first: Posting | undefined;
      for (const list of open) {
        const next = list(key, isPast);
        if (next === undefined) open = open.filter((it) => it !== list);
        else if (first === undefined || this.#isInFront(next[0], first[0], false)) first = next;
      }
      return first;
    };
  }

  #held(postings: readonly Posting[]): List {
    return (key, isPast) =>
      postings[countInFront(postings, ([it]) => this.#isInFront(it, key, isPast))];
  }

  #stored(front: string, { from, to }: KeyRange): List {
    const isBackward = this.#isDescending;
    let rest: KeyRange | undefined = { from: front + from, to: front + to, isBackward };
    let page: Posting[] = [];
    let at = 0;
    let count = PAGE_FIRST;
    let hits = 0;
    return (key, isPast) => {
      const start = at;
      for (;;) {
        while (at < page.length && this.#isInFront(page[at]![0], key, isPast)) at++;
        if (at < page.length || rest === undefined) break;
        if (page.length > 0)
          count = hits > 1 ? Math.min(2 * count, PAGE_MAX) : Math.max(count / 4, PAGE_MIN);
        const bound = isPast === isBackward ? front + key : keyAfter(front + key);
        if (isBackward && bound < rest.to) rest = { ...rest, to: bound };
        if (!isBackward && bound > rest.from) rest = { ...rest, from: bound };
        const read = this.#read(rest, count);
        page = read.entries.map(([stored, [keyAt]]) => [stored.slice(front.length), keyAt]);
        rest = read.rest;
        at = 0;
        hits = 0;
      }
      if (at !== start) hits++;
      return page[at];
    };
  }

  /** Undefined if the search has no beginning, or if it is too common. */
  #expand(prefix: string): Expansion | undefined {
    const { beginning } = this.#sought;
    if (beginning === undefined) return undefined;
    const postings: Posting[] = [];
    const terms: string[] = [];
    const { from: first, to } = keysUnder(prefix + textKey(beginning));
    const termIn = (key: string): string =>
      key.slice(prefix.length, key.indexOf(' ', prefix.length));
    for (let pages = 0, from = first; pages < this.#pagesMax; pages++) {
      const { entries, rest } = this.#read({ from, to }, BEGINNING_PAGE);
      const cut = rest && termIn(rest.from);
      for (const [key, [keyAt]] of entries) {
        const term = termIn(key);
        if (term !== cut) postings.push([key.slice(prefix.length + term.length + 1), keyAt]);
      }
      if (cut === undefined) {
        postings.sort(([one], [other]) => (this.#isInFront(one, other, false) ? -1 : 1));
        return { postings, terms };
      }
      terms.push(cut);
      from = `${prefix}${cut}!`;
    }
    return undefined;
  }

  #read(range: KeyRange, count: number): Page<[keyAt: number]> {
    const page = this.#table.page(range, ENTRY, count);
    this.seeks++;
    this.entries += page.entries.length;
    return page;
  }
}

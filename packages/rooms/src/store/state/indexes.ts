/** Reads a room's rows in the order of an index. Each step is bounded, and sees one moment. */
import { lacksField, partOfKey } from '../../queries/index-key.ts';
import { soughtTermsOf } from '../../queries/search/terms.ts';
import { wordsTestIn } from '../../queries/search/words.ts';
import { wholeTable, type IndexRange, type Selection } from '../../queries/selection.ts';
import { keyInTable, storedKeyOf, tableOfKey } from '../../queries/tables.ts';
import { DamagedStore, SCAN_BYTES } from '../engine/port.ts';
import { retired } from '../table/buffered-table.ts';
import { EVERYTHING, textIn, textKey, type KeyRange } from '../table/keys.ts';
import type { Steps } from '../table/lists.ts';
import { TermSearch } from '../terms/term-search.ts';
import { IndexChecks } from './index-checks.ts';
import { ENTRY, prefixOf, prefixOfBlocks, type IndexEntries } from './index-entries.ts';
import { endOfTable, lowestKeyFrom } from './key-order.ts';
import { OF_INDEX, type Shared, type StoredIndex } from './layout.ts';
import type { Rooms } from './rooms.ts';
import type { StoredRow } from './row-format.ts';
import type { Rows } from './rows.ts';
import { IndexDisagrees } from './stale-indexes.ts';

/** A step passes over about so many deleted rows at most. */
const SKIPPED_MAX = 512;
/** A step of a search ends at the next block once it has made so many reads, besides those for its first place. */
const SEARCH_READS_MAX = 128;
/** At a start, so many rows are checked at each end of a room and of its part of an index, in so many rooms. */
const SAMPLED_ROWS = 4;
const SAMPLED_ROOMS = 4;
const VISITED_ROOMS_MAX = 32;
const CHECKED_ROWS_PER_STEP = 128;

export type Scanned = Omit<Selection, 'limit'>;

export interface ScanOptions {
  /** The step begins behind this index key, in the direction of the selection. */
  readonly after?: string | undefined;
  /** The most rows. At least 1. */
  readonly count: number;
  /** The step ends with the row by which it has read so many. By default that is `SCAN_BYTES`. */
  readonly bytes?: number | undefined;
  /** Whether a row also comes at its hidden places (queries/row-keys.ts). */
  readonly hasHiddenPlaces?: boolean;
}

interface WalkOptions extends ScanOptions {
  readonly search: TermSearch | undefined;
}

export interface ScanStep {
  /** If not, more rows may follow, even if this step has none. */
  readonly isAll: boolean;
  /** The `after` of the next step. It may be the index key of a deleted row, so it is not for users. */
  readonly reached: string | undefined;
  /** How many entries were read, with those of deleted rows. */
  readonly scanned: number;
  /** How often it has looked for the place behind a prefix or a term. */
  readonly seeks: number;
}

export interface IndexedRow {
  readonly indexKey: string;
  readonly row: StoredRow;
  /** If so, this is not the index key of the whole row. */
  readonly isHiddenPlace: boolean;
}

/** `keyAt` is where the row's key begins. It is undefined for a place in the order that has no row. */
type Place = readonly [indexKey: string, keyAt?: number | undefined, isHiddenPlace?: boolean];

export class Indexes {
  readonly #shared: Shared;
  readonly #rooms: Rooms;
  readonly #rows: Rows;
  readonly #entries: IndexEntries;
  readonly #checks: IndexChecks;

  constructor(shared: Shared, rooms: Rooms, rows: Rows, entries: IndexEntries) {
    this.#shared = shared;
    this.#rooms = rooms;
    this.#rows = rows;
    this.#entries = entries;
    this.#checks = new IndexChecks(shared);
  }

  /** Whether the app declares the index. */
  has(selection: Scanned): boolean {
    return selection.fields.length === 0 || this.#entries.find(selection) !== undefined;
  }

  /** Whether it can be read from now on. If it needs a check in this room first, that begins. */
  isBuilt(room: string, selection: Scanned): boolean {
    if (selection.fields.length === 0) return true;
    const index = this.#entries.find(selection);
    const entry = this.#rooms.get(room);
    if (index === undefined || !this.#entries.isBuiltFor(index, entry)) return false;
    const hasOldRows = entry.id > 0 && entry.id <= this.#entries.traitsOf(index).uncheckedBefore;
    if (!hasOldRows || this.#shared.staleIndexes.isGivenUp(index)) return true;
    return this.#checks.hasPassed(index, entry, () => this.#compareRows(index, room));
  }

  isBeingChecked(room: string, selection: Scanned): boolean {
    const index = this.#entries.find(selection);
    return index !== undefined && this.#checks.isRunning(index, this.#rooms.get(room));
  }

  /** The positions of the fields for which the index has hidden places. */
  hideableIn(selection: Scanned): readonly number[] {
    const index = this.#entries.find(selection);
    return index && selection.indexing ? this.#entries.traitsOf(index).hideable : [];
  }

  /**
   * Compares a few rows of each index with what its schema gives now. This finds most changes that a fingerprint misses
   * before any page is connected, and also those of a library or a time zone.
   */
  findStale(): StoredIndex[] {
    const indexes = this.#entries.converted.filter(({ build }) => build === undefined);
    if (indexes.length === 0) return [];
    const rooms: string[] = [];
    let visited = 0;
    for (const name of this.#rooms.names()) {
      if (this.#rooms.get(name).rows > 0) rooms.push(name);
      if (rooms.length === SAMPLED_ROOMS || ++visited === VISITED_ROOMS_MAX) break;
    }
    return indexes.filter((index) =>
      rooms.some((room) => [false, true].some((isLast) => this.#hasStaleRow(index, room, isLast))),
    );
  }

  /** Whether the index lacks rows because a later version of the app has written them. */
  lacksNewerRows(room: string, selection: Scanned): boolean {
    return (
      selection.fields.length > 0 &&
      this.#shared.table.hasKeysUnder(this.#prefixOf(room, selection) + OF_INDEX.newer)
    );
  }

  /** The next rows. It may leave out those that lack a word of the filter, and checks no more of it. */
  scan(
    room: string,
    selection: Scanned,
    options: ScanOptions,
  ): ScanStep & { readonly rows: IndexedRow[] } {
    const step = this.#read(room, selection, options);
    const index = selection.indexing === 'output' ? this.#entries.find(selection) : undefined;
    if (index === undefined || !this.#entries.traitsOf(index).isConverted) return step;
    const { key } = this.#rooms.get(room);
    const isRight = ({ indexKey, row, isHiddenPlace }: IndexedRow): boolean =>
      isHiddenPlace || this.#entries.isCurrent(index, key, row.record, indexKey);
    if (step.rows.every(isRight)) return step;
    return this.#reject(index);
  }

  /** As `scan`, but it reads no row. */
  count(
    room: string,
    selection: Scanned,
    options: ScanOptions,
  ): ScanStep & { readonly count: number } {
    let count = 0;
    const step = this.#walk(room, selection, options, () => ++count < options.count);
    return { ...step, count };
  }

  /** Live answers have relied on the index, so all readers have to begin again. */
  #reject(index: StoredIndex): never {
    this.#shared.staleIndexes.note(index);
    this.#shared.fail(new IndexDisagrees(index));
    throw retired();
  }

  /** It goes by key, so that it also meets the rows that the index lacks. */
  *#compareRows(index: StoredIndex, room: string): Steps {
    const { uncheckedBefore } = this.#entries.traitsOf(index);
    const all = wholeTable(index.table);
    for (let after: string | undefined; ; yield) {
      const step = this.#read(room, all, { after, count: CHECKED_ROWS_PER_STEP });
      const { key } = this.#rooms.get(room);
      for (const { record } of step.rows.map(({ row }) => row))
        if (record.offset < uncheckedBefore && !this.#entries.isCurrent(index, key, record))
          this.#reject(index);
      if (step.isAll) return;
      after = step.reached;
    }
  }

  #hasStaleRow(index: StoredIndex, room: string, isBackward: boolean): boolean {
    const { table, fields } = index;
    const { ranges } = wholeTable(table);
    const all: Scanned = { table, fields, indexing: 'output', ranges, isDescending: isBackward };
    const count = SAMPLED_ROWS;
    // The second kind may be missing from the index.
    const rows = [
      ...this.#read(room, all, { count }).rows.map(({ row }) => row),
      ...this.#rows.between(room, EVERYTHING, { count, isBackward }).rows,
    ];
    const { key } = this.#rooms.get(room);
    return rows.some(({ record }) => !this.#entries.isCurrent(index, key, record));
  }

  #read(room: string, selection: Scanned, options: ScanOptions): ReturnType<Indexes['scan']> {
    const rows: IndexedRow[] = [];
    const { bytes: bytesMax = SCAN_BYTES } = options;
    let bytes = 0;
    const step = this.#walk(room, selection, options, (indexKey, keyAt, isHiddenPlace) => {
      const key = storedKeyOf(selection.table, lowestKeyFrom(indexKey.slice(keyAt))!);
      const row = this.#rows.get(room, key);
      if (row === undefined) throw new DamagedStore('the row of an entry in an index is missing');
      bytes += row.encoded.length;
      return rows.push({ indexKey, row, isHiddenPlace }) < options.count && bytes < bytesMax;
    });
    return { ...step, rows };
  }

  /** `take` returns whether it wants more. */
  #walk(
    room: string,
    selection: Scanned,
    scanOptions: ScanOptions,
    take: (indexKey: string, keyAt: number, isHiddenPlace: boolean) => boolean,
  ): ScanStep {
    const { after, count } = scanOptions;
    const search = this.#searchFor(selection);
    const options = { ...scanOptions, search };
    const ranges = rangesBehind(selection, after);
    let reached = after;
    let scanned = 0;
    let searchReadsMax: number | undefined;
    let seeks = 0;
    const ended = (isAll: boolean): ScanStep => ({
      isAll,
      reached,
      scanned: Math.max(scanned, search?.entries ?? 0),
      seeks: seeks + (search?.seeks ?? 0),
    });
    for (const range of ranges) {
      const places =
        selection.fields.length === 0
          ? this.#byKey(room, selection, range, count)
          : selection.prefixes
            ? this.#behindPrefixes(room, selection, range, options)
            : this.#byFields(room, selection, range, options);
      seeks += selection.prefixes?.length ?? 0;
      for (const [indexKey, keyAt, isHiddenPlace = false] of places) {
        reached = indexKey;
        scanned++;
        const searchReads = search?.seeks ?? 0;
        searchReadsMax ??= searchReads + SEARCH_READS_MAX;
        if (
          keyAt === undefined
            ? scanned >= count + SKIPPED_MAX || searchReads >= searchReadsMax
            : !take(indexKey, keyAt, isHiddenPlace)
        )
          return ended(false);
      }
    }
    return ended(true);
  }

  #searchFor({ filter, isDescending }: Scanned): TermSearch | undefined {
    const test = wordsTestIn(filter);
    return test && new TermSearch(this.#shared.table, soughtTermsOf(test), isDescending);
  }

  /** The index keys are without their prefixes, so a row that has several comes once. */
  #behindPrefixes(
    room: string,
    of: Scanned,
    [from, to]: IndexRange,
    options: WalkOptions,
  ): Iterable<Place> {
    const prefixes = of.prefixes!;
    const shared = { ...options, count: Math.ceil(options.count / prefixes.length) };
    const lists = prefixes.map((prefix) =>
      shortened(this.#byFields(room, of, [prefix + from, prefix + to], shared), prefix.length),
    );
    for (let at = 0; at + 1 < lists.length; at += 2)
      lists.push(merged(lists[at]!, lists[at + 1]!, of.isDescending));
    return lists.at(-1) ?? [];
  }

  #byFields(room: string, of: Scanned, range: IndexRange, options: WalkOptions): Iterable<Place> {
    const prefix = this.#prefixOf(room, of);
    const inSpace = (space: string): Generator<Place> =>
      this.#inSpace(prefix, space, of, range, options);
    let places = inSpace(OF_INDEX.entries);
    const mergeWith = (space: string): void => {
      places = merged(places, inSpace(space), of.isDescending);
    };
    if (this.#entries.traitsOf(this.#entries.find(of)!).isConverted)
      mergeWith(of.indexing === 'output' ? OF_INDEX.output : OF_INDEX.stored);
    if (options.hasHiddenPlaces && this.hideableIn(of).length > 0) mergeWith(OF_INDEX.hidden);
    return places;
  }

  *#inSpace(
    ofRoom: string,
    space: string,
    of: Scanned,
    [from, to]: IndexRange,
    { count, search }: WalkOptions,
  ): Generator<Place> {
    const placeOf = (indexKey: string, keyAt: number | undefined): Place => {
      const isLeftOut = of.indexing === undefined && lacksField(indexKey);
      return [indexKey, isLeftOut ? undefined : keyAt, space === OF_INDEX.hidden];
    };
    const candidates = search?.candidates(prefixOfBlocks(ofRoom, space), [from, to]);
    if (candidates) {
      for (const [indexKey, keyAt] of candidates) yield placeOf(indexKey, keyAt);
      return;
    }
    const prefix = ofRoom + space;
    const range: KeyRange = {
      from: prefix + textKey(from),
      to: prefix + textKey(to),
      isBackward: of.isDescending,
    };
    for (const [key, [keyAt]] of this.#shared.table.entries(range, ENTRY, count))
      yield placeOf(textIn(key.slice(prefix.length)), keyAt);
  }

  *#byKey(room: string, of: Scanned, range: IndexRange, count: number): Generator<Place> {
    const { table, isDescending: isBackward } = of;
    const [first, end] = range.map(lowestKeyFrom);
    if (first === undefined) return;
    // A Kafka program can write a row with an empty key, which an answer has no place for.
    let from = storedKeyOf(table, first || '\u0000');
    let to = end === undefined ? (table ? endOfTable(table) : undefined) : storedKeyOf(table, end);
    for (let isDone = false; !isDone;) {
      isDone = true;
      for (const [key, exists] of this.#rows.keys(room, { from, to, isBackward }, count)) {
        const other = tableOfKey(key);
        if (other === table) {
          yield [partOfKey(keyInTable(key)), exists ? 0 : undefined];
          continue;
        }
        // The tables lie among the topic's own rows.
        yield [partOfKey(key)];
        if (isBackward) to = storedKeyOf(other, '');
        else from = endOfTable(other);
        isDone = false;
        break;
      }
    }
  }

  #prefixOf(room: string, selection: Scanned): string {
    const index = this.#entries.find(selection);
    const entry = this.#rooms.get(room);
    if (index === undefined || !this.#entries.isBuiltFor(index, entry))
      throw new Error(`the index over ${selection.fields.join(', ')} is not built`);
    return prefixOf(index.id, entry.key);
  }
}

function* shortened(places: Iterable<Place>, length: number): Generator<Place> {
  for (const [indexKey, keyAt, isHiddenPlace = false] of places)
    yield [indexKey.slice(length), keyAt === undefined ? keyAt : keyAt - length, isHiddenPlace];
}

/** Takes two lists in the same order. Of two places with one index key, it gives the first that has a row. */
function* merged(
  first: Iterator<Place>,
  second: Iterator<Place>,
  isDescending: boolean,
): Generator<Place> {
  let one: Place | undefined = first.next().value;
  let other: Place | undefined = second.next().value;
  while (one !== undefined || other !== undefined) {
    if (one !== undefined && one[0] === other?.[0]) {
      if (one[1] === undefined) one = other;
      other = second.next().value;
    }
    if (one !== undefined && (other === undefined || one[0] < other[0] !== isDescending)) {
      yield one;
      one = first.next().value;
    } else {
      yield other!;
      other = second.next().value;
    }
  }
}

/** In the direction of the selection. */
function rangesBehind({ ranges, isDescending }: Scanned, after: string | undefined): IndexRange[] {
  const cut = ([from, to]: IndexRange): IndexRange => {
    if (after === undefined) return [from, to];
    return isDescending
      ? [from, after < to ? after : to]
      : [after < from ? from : `${after}\u0000`, to];
  };
  const rest = ranges.map(cut).filter(([from, to]) => from < to);
  if (isDescending) rest.reverse();
  return rest;
}

/** Reads a room's rows in the order of an index. Each step is bounded, and sees one moment. */
import { isCut } from '../../queries/cut-keys.ts';
import { lacksField, partOfKey } from '../../queries/index-key.ts';
import { isList } from '../../queries/paths.ts';
import { hasPartialRows } from '../../queries/row-keys.ts';
import { soughtTermsOf } from '../../queries/search/terms.ts';
import { wordsTestIn } from '../../queries/search/words.ts';
import { wholeTable, type IndexRange, type Selection } from '../../queries/selection.ts';
import { keyInTable, storedKeyOf, tableOfKey } from '../../queries/tables.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import { DamagedStore, SCAN_BYTES } from '../engine/port.ts';
import { retired } from '../table/buffered-table.ts';
import { BYTES } from '../table/codecs.ts';
import {
  EVERYTHING,
  keysBetween,
  numberIn,
  textIn,
  textKey,
  type KeyRange,
} from '../table/keys.ts';
import type { Steps } from '../table/lists.ts';
import { TermSearch } from '../terms/term-search.ts';
import { IndexChecks } from './index-checks.ts';
import { prefixOf, prefixOfBlocks, type IndexEntries } from './index-entries.ts';
import { endOfTable, lowestKeyFrom } from './key-order.ts';
import { OF_INDEX, type Shared, type StoredIndex } from './layout.ts';
import { UnsortedRun, type LongWork } from './long-entries.ts';
import { merged, rangesBehind, shortened, withAnyItem } from './places.ts';
import { PrefixMerge, type Place } from './prefix-merge.ts';
import type { Rooms } from './rooms.ts';
import { ENTRY, hasAnyItem } from './row-entries.ts';
import type { StoredRow } from './row-format.ts';
import type { Rows } from './rows.ts';
import { IndexDisagrees } from './stale-indexes.ts';

/** A step passes over about so many deleted rows at most. */
const SKIPPED_MAX = 512;
/** And over about so many further entries of rows that lie behind several prefixes. */
const REPEATS_MAX = 8192;
/** To look for items in so many bytes of a row costs as much as a seek. */
const LIST_BYTES_PER_SEEK = 256;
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
  /** The same one for all steps of a scan with prefixes. Without it each step seeks behind all of them. */
  readonly merge?: PrefixMerge | undefined;
  /** Has the effect of the indexing 'cut' on long texts. */
  readonly takesCutKeys?: boolean;
}

interface WalkOptions extends ScanOptions {
  readonly search: TermSearch | undefined;
  /** Of the step so far. */
  readonly work: LongWork & { repeats: number };
}

export interface ScanStep {
  /** If not, more rows may follow, even if this step has none. */
  readonly isAll: boolean;
  /** The `after` of the next step. It may be the index key of a deleted row, so it is not for users. */
  readonly reached: string | undefined;
  /** How many entries were read, with those of deleted rows. */
  readonly scanned: number;
  /** Its other work, in reads: for the place behind a prefix or a term, in empty ranges, and for the items of long lists. */
  readonly seeks: number;
}

export interface IndexedRow {
  readonly indexKey: string;
  readonly row: StoredRow;
  /** If so, this is not the index key of the whole row. */
  readonly isHiddenPlace: boolean;
}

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

  /** As in `ListOptions`. */
  itemsMaxIn(selection: Scanned): number | undefined {
    const index = this.#entries.find(selection);
    return index && this.#entries.traitsOf(index).itemsMax;
  }

  /** The positions of the fields for which the index has hidden places. */
  hideableIn(selection: Scanned): readonly number[] {
    const index = this.#entries.find(selection);
    return index && hasPartialRows(selection.indexing)
      ? this.#entries.traitsOf(index).hideable
      : [];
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

  /** Those rows, in the order of the log behind the offset `after`. There are at most `count`, and none only at the end. */
  newerRows(room: string, selection: Scanned, after: number, count: number): RoomRecord[] {
    const prefix = this.#prefixOf(room, selection) + OF_INDEX.newer;
    const range = keysBetween(prefix, { after, before: Infinity });
    const rows: RoomRecord[] = [];
    let bytes = 0;
    for (const [key] of this.#shared.table.entries(range, BYTES, count)) {
      const row = this.#rows.at(room, numberIn(key.slice(prefix.length)))?.record;
      if (row === undefined) continue;
      bytes += row.value!.length;
      if (rows.push(row) >= count || bytes >= SCAN_BYTES) break;
    }
    return rows;
  }

  /** False without a look at the entries, if no room has had such a row. */
  mayLackNewerRows(selection: Scanned): boolean {
    return selection.fields.length > 0 && this.#entries.find(selection)?.newerFrom !== undefined;
  }

  /** The next rows. It may leave out those that lack a word of the filter, and checks no more of it. */
  scan(
    room: string,
    selection: Scanned,
    options: ScanOptions,
  ): ScanStep & { readonly rows: IndexedRow[] } {
    const step = this.#inOrder(selection, () => this.#read(room, selection, options));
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
    const take = (): boolean => ++count < options.count;
    const step = this.#inOrder(selection, () => this.#walk(room, selection, options, take));
    return { ...step, count };
  }

  #inOrder<Step>(selection: Scanned, read: () => Step): Step {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof UnsortedRun)) throw error;
      this.#shared.staleIndexes.noteUnsorted(selection);
      this.#shared.fail(error);
      throw retired();
    }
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
      ...this.#read(room, all, { count, takesCutKeys: true }).rows.map(({ row }) => row),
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
      const row = this.#rowAt(room, selection, indexKey, keyAt);
      bytes += row.encoded.length;
      return rows.push({ indexKey, row, isHiddenPlace }) < options.count && bytes < bytesMax;
    });
    return { ...step, rows };
  }

  #rowAt(room: string, { table }: Scanned, indexKey: string, keyAt: number): StoredRow {
    const row = this.#rows.get(room, storedKeyOf(table, lowestKeyFrom(indexKey.slice(keyAt))!));
    if (row === undefined) throw new DamagedStore('the row of an entry in an index is missing');
    return row;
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
    const work = { seeks: 0, repeats: 0, characters: 0 };
    const options = { ...scanOptions, search, work };
    const ranges = rangesBehind(selection, after);
    let reached = after;
    let scanned = 0;
    let listBytes = 0;
    let keyCharacters = 0;
    let searchReadsMax: number | undefined;
    const ended = (isAll: boolean): ScanStep => ({
      isAll,
      reached,
      scanned: Math.max(scanned + work.repeats, search?.entries ?? 0),
      seeks: work.seeks + (search?.seeks ?? 0) + Math.ceil(listBytes / LIST_BYTES_PER_SEEK),
    });
    const hasNamedItem = (indexKey: string, keyAt: number): boolean => {
      const { record, encoded } = this.#rowAt(room, selection, indexKey, keyAt);
      listBytes += encoded.length;
      work.seeks++;
      return this.#entries.hasNamedItem(selection, record);
    };
    for (const range of ranges) {
      const places =
        selection.fields.length === 0
          ? this.#byKey(room, selection, range, count)
          : selection.prefixes
            ? this.#behindPrefixes(room, selection, range, options)
            : this.#byFields(room, selection, range, options);
      const scannedBefore = scanned;
      for (const [indexKey, keyAt, isHiddenPlace = false, isOfAnyItem] of places) {
        reached = indexKey;
        scanned++;
        if (work.characters > 0) keyCharacters += indexKey.length;
        const searchReads = search?.seeks ?? 0;
        searchReadsMax ??= searchReads + SEARCH_READS_MAX;
        const hasRow = keyAt !== undefined && (!isOfAnyItem || hasNamedItem(indexKey, keyAt));
        const isFull = hasRow
          ? !take(indexKey, keyAt, isHiddenPlace)
          : scanned >= count + SKIPPED_MAX || searchReads >= searchReadsMax;
        if (isFull || work.repeats >= REPEATS_MAX || listBytes + keyCharacters >= SCAN_BYTES)
          return ended(false);
      }
      // A range with rows is paid for by these, and the first one by the step.
      if (scanned === scannedBefore && range !== ranges[0] && !selection.prefixes) work.seeks++;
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
    range: IndexRange,
    options: WalkOptions,
  ): Iterable<Place> {
    const { search, work, hasHiddenPlaces } = options;
    const prefixes = of.prefixes!;
    const ofRoom = this.#prefixOf(room, of);
    const { hasAnyItems } = this.#entries.find(of)!;
    const listAt = of.fields.findIndex(isList);
    const spaces = this.#spacesOf(of, options).length;
    // The merge needs the head behind the last place that it takes.
    const share = Math.ceil(options.count / prefixes.length) + 1;
    // The changes of a search's blocks are not noted.
    const kept = search ? undefined : options.merge;
    return (kept ?? new PrefixMerge()).places({
      changes: kept && this.#entries.changes,
      ofRoom,
      variant: `${hasHiddenPlaces} ${hasAnyItems}`,
      prefixes: () => (hasAnyItems ? withAnyItem(prefixes, listAt) : prefixes),
      range,
      isDescending: of.isDescending,
      open: (prefix, [from, to], count) => {
        const shared = { ...options, count: Math.max(share, count) };
        work.seeks += spaces;
        const places = this.#byFields(room, of, [prefix + from, prefix + to], shared);
        return shortened(places, prefix.length, !!hasAnyItems && hasAnyItem(of.fields, prefix));
      },
      onRepeat: () => work.repeats++,
    });
  }

  /** The letters of `OF_INDEX` under which the reader's entries lie. */
  #spacesOf(of: Scanned, { hasHiddenPlaces }: ScanOptions): string[] {
    const spaces: string[] = [OF_INDEX.entries];
    if (this.#entries.traitsOf(this.#entries.find(of)!).isConverted)
      spaces.push(of.indexing === 'output' ? OF_INDEX.output : OF_INDEX.stored);
    if (hasHiddenPlaces && this.hideableIn(of).length > 0) spaces.push(OF_INDEX.hidden);
    return spaces;
  }

  #byFields(room: string, of: Scanned, range: IndexRange, options: WalkOptions): Iterable<Place> {
    const prefix = this.#prefixOf(room, of);
    const spaces = this.#spacesOf(of, options);
    const lists = spaces.map((space) => this.#inSpace(prefix, space, of, range, options));
    if (!takesCutKeys(of, options) && this.#entries.find(of)!.hasLongTexts)
      lists.push(...spaces.map((space) => this.#inLongSpace(prefix, space, of, range, options)));
    return lists.reduce((places, more) => merged(places, more, of.isDescending));
  }

  *#inSpace(
    ofRoom: string,
    space: string,
    of: Scanned,
    [from, to]: IndexRange,
    options: WalkOptions,
  ): Generator<Place> {
    const { count, search } = options;
    const { long } = this.#entries;
    const skipsCutKeys = !takesCutKeys(of, options);
    if (skipsCutKeys) long.checkBounds(ofRoom, space, [from, to]);
    const placeOf = (indexKey: string, keyAt: number | undefined, hasWholeKey?: 1): Place => {
      if (keyAt === undefined || !skipsCutKeys || !(hasWholeKey ?? isCut(indexKey)))
        return placeIn(of, space, indexKey, keyAt);
      if (!hasWholeKey) long.checkEntry(ofRoom, [space, indexKey]);
      return [indexKey];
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
    for (const [key, [keyAt, hasWholeKey]] of this.#shared.table.entries(range, ENTRY, count))
      yield placeOf(textIn(key.slice(prefix.length)), keyAt, hasWholeKey);
  }

  /** A search gets all of these rows, whatever their words. */
  *#inLongSpace(
    ofRoom: string,
    space: string,
    of: Scanned,
    range: IndexRange,
    { work }: WalkOptions,
  ): Generator<Place> {
    const places = this.#entries.long.places(ofRoom, space, range, of.isDescending, work);
    for (const [indexKey, keyAt] of places) yield placeIn(of, space, indexKey, keyAt);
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

const takesCutKeys = (of: Scanned, options: ScanOptions): boolean =>
  options.takesCutKeys ?? of.indexing === 'cut';

function placeIn(of: Scanned, space: string, indexKey: string, keyAt: number | undefined): Place {
  const isLeftOut = !hasPartialRows(of.indexing) && lacksField(indexKey);
  return [indexKey, isLeftOut ? undefined : keyAt, space === OF_INDEX.hidden];
}

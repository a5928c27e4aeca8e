/** Reads a room's rows in the order of an index. Each step is bounded, and sees one moment. */
import { partOfKey } from '../../queries/index-key.ts';
import type { IndexRange, Selection } from '../../queries/selection.ts';
import { keyInTable, storedKeyOf, tableOfKey } from '../../queries/tables.ts';
import { DamagedStore, SCAN_BYTES } from '../engine/port.ts';
import { textIn, textKey, type KeyRange } from '../table/keys.ts';
import { ENTRY, prefixOf, type IndexEntries } from './index-entries.ts';
import { endOfTable, lowestKeyFrom } from './key-order.ts';
import { OF_INDEX, type Shared } from './layout.ts';
import type { Rooms } from './rooms.ts';
import type { StoredRow } from './row-format.ts';
import type { Rows } from './rows.ts';

/** A step passes over about so many deleted rows at most. */
const SKIPPED_MAX = 512;

export type Scanned = Omit<Selection, 'limit'>;

export interface ScanOptions {
  /** The step begins behind this index key, in the direction of the selection. */
  readonly after?: string | undefined;
  /** The most rows. At least 1. */
  readonly count: number;
}

export interface ScanStep {
  /** If not, more rows may follow, even if this step has none. */
  readonly isAll: boolean;
  /** The `after` of the next step. It may be the index key of a deleted row, so it is not for users. */
  readonly reached: string | undefined;
  /** How many entries were read, with those of deleted rows. */
  readonly scanned: number;
}

export interface IndexedRow {
  readonly indexKey: string;
  readonly row: StoredRow;
}

/** `keyAt` is where the row's key begins. It is undefined for a place in the order that has no row. */
type Place = readonly [indexKey: string, keyAt?: number | undefined];

export class Indexes {
  readonly #shared: Shared;
  readonly #rooms: Rooms;
  readonly #rows: Rows;
  readonly #entries: IndexEntries;

  constructor(shared: Shared, rooms: Rooms, rows: Rows, entries: IndexEntries) {
    this.#shared = shared;
    this.#rooms = rooms;
    this.#rows = rows;
    this.#entries = entries;
  }

  /** Whether the app declares the index. */
  has(selection: Scanned): boolean {
    return selection.fields.length === 0 || this.#entries.find(selection) !== undefined;
  }

  /** Whether it can be read. That stays so. */
  isBuilt(room: string, selection: Scanned): boolean {
    if (selection.fields.length === 0) return true;
    const index = this.#entries.find(selection);
    return index !== undefined && this.#entries.isBuiltFor(index, this.#rooms.get(room));
  }

  /** Whether the index lacks rows because a later version of the app has written them. */
  lacksNewerRows(room: string, selection: Scanned): boolean {
    return (
      selection.fields.length > 0 &&
      this.#shared.table.hasKeysUnder(this.#prefixOf(room, selection) + OF_INDEX.newer)
    );
  }

  /** The next rows, of about `SCAN_BYTES` at most. */
  scan(
    room: string,
    selection: Scanned,
    options: ScanOptions,
  ): ScanStep & { readonly rows: IndexedRow[] } {
    const rows: IndexedRow[] = [];
    let bytes = 0;
    const step = this.#walk(room, selection, options, (indexKey, keyAt) => {
      const key = storedKeyOf(selection.table, lowestKeyFrom(indexKey.slice(keyAt))!);
      const row = this.#rows.get(room, key);
      if (row === undefined) throw new DamagedStore('the row of an entry in an index is missing');
      bytes += row.encoded.length;
      return rows.push({ indexKey, row }) < options.count && bytes < SCAN_BYTES;
    });
    return { ...step, rows };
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

  /** `take` returns whether it wants more. */
  #walk(
    room: string,
    selection: Scanned,
    { after, count }: ScanOptions,
    take: (indexKey: string, keyAt: number) => boolean,
  ): ScanStep {
    const ranges = rangesBehind(selection, after);
    let [reached, scanned] = [after, 0];
    for (const range of ranges) {
      const places =
        selection.fields.length === 0
          ? this.#byKey(room, selection, range, count)
          : this.#byFields(room, selection, range, count);
      for (const [indexKey, keyAt] of places) {
        reached = indexKey;
        scanned++;
        if (keyAt === undefined ? scanned >= count + SKIPPED_MAX : !take(indexKey, keyAt))
          return { isAll: false, reached, scanned };
      }
    }
    return { isAll: true, reached, scanned };
  }

  *#byFields(room: string, of: Scanned, [from, to]: IndexRange, count: number): Generator<Place> {
    const prefix = this.#prefixOf(room, of) + OF_INDEX.entries;
    const range: KeyRange = {
      from: prefix + textKey(from),
      to: prefix + textKey(to),
      isBackward: of.isDescending,
    };
    for (const [key, [keyAt]] of this.#shared.table.entries(range, ENTRY, count))
      yield [textIn(key.slice(prefix.length)), keyAt];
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
    if (!this.isBuilt(room, selection))
      throw new Error(`the index over ${selection.fields.join(', ')} is not built`);
    return prefixOf(this.#entries.find(selection)!.id, this.#rooms.get(room).key);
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

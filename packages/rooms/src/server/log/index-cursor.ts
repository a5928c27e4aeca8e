/**
 * The one way in which a server reads an index: in bounded steps, each of which has a price in rows. The caller decides
 * when the next step may run, and what to do about rows that change between two steps.
 */
import { versionOf } from '@odradek/client/versions';
import { lacksField, partsOf } from '../../queries/index-key.ts';
import {
  hasPartialRows,
  hiddenPlacesOf,
  hideableIn,
  indexKeyOfJson,
  indexKeyOfRow,
  type RowsDescription,
} from '../../queries/row-keys.ts';
import { wordsTestIn } from '../../queries/search/words.ts';
import { isWithin, type IndexRange, type Selection } from '../../queries/selection.ts';
import { keyInTable } from '../../queries/tables.ts';
import type { Scanned, ScanStep } from '../../store/state/indexes.ts';
import { PrefixMerge } from '../../store/state/prefix-merge.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { FilterCost } from './filter-cost.ts';
import { LogRecord } from './log-record.ts';
import { ParsedRow } from './parsed-row.ts';

/** To pass over so many entries of an index costs as much as to read one row. */
export const KEYS_PER_ROW = 10;

/** With fewer prefixes it costs little to seek behind all of them in each step. */
const KEPT_PREFIXES_MIN = 8;

/** A filter is wasteful if it has refused so many rows, and this many for each one that has passed. */
const REFUSED_MIN = 1000;
const REFUSED_PER_ROW_MIN = 20;

/** Returns the row as a user sees it, or undefined if it is hidden. */
export type RowView = (row: LogRecord) => LogRecord | undefined;

/**
 * A user who reads a table through a view. For that user a row lies at the index key of what the view shows. The index
 * has an entry at each key that this can be, and the cursor takes the one that fits.
 */
export interface Viewer {
  readonly table: RowsDescription;
  readonly view: RowView;
}

export interface PlacedRow {
  readonly indexKey: string;
  readonly row: LogRecord;
}

export interface CursorStep {
  /** The price of the step, in rows. */
  readonly cost: number;
  /** How many entries it has passed, with or without reading their rows. */
  readonly keys: number;
}

export class IndexCursor {
  /** The last index key that it has passed. Undefined before the first step, and at the end. */
  edge: string | undefined;
  isAll = false;
  /** The part of the selection that it has passed. */
  ranges: readonly IndexRange[] = [];
  /** Gets each row that the filter refuses during a step. */
  onRefused: ((row: LogRecord) => void) | undefined;
  /** While it tests a row or asks the view about it: that row's index key. */
  testing: string | undefined;
  readonly #onNewerRow: (() => void) | undefined;
  readonly #room: string;
  readonly #selection: Scanned;
  readonly #needsValues: boolean;
  /** Without the filter. */
  readonly #order: Scanned;
  readonly #table: RowsDescription | undefined;
  readonly #filterCost: FilterCost | undefined;
  /** Holds only while the cursor stays where its last step has ended. */
  #merge: PrefixMerge | undefined;
  #refused = 0;
  #passed = 0;

  /**
   * A selection with a filter or with prefixes needs `table`. `onNewerRow` is called if the index lacks rows of a later
   * version, and with `table` also if it reads one to filter or to group it.
   */
  constructor(
    room: string,
    selection: Scanned & Pick<Selection, 'grouping'>,
    table?: RowsDescription,
    onNewerRow?: () => void,
  ) {
    this.#onNewerRow = onNewerRow;
    this.#needsValues = (selection.filter ?? selection.grouping) !== undefined;
    this.#room = room;
    this.#selection = selection;
    this.#order = selection.filter ? { ...selection, filter: undefined } : selection;
    this.#table = table;
    this.#filterCost = selection.filter && new FilterCost(table!, selection);
  }

  /** What it holds between two steps. */
  get bytes(): number {
    return this.#merge?.bytes ?? 0;
  }

  /** Whether another index would spare it most of its work. */
  get isWasteful(): boolean {
    return this.#refused >= Math.max(REFUSED_MIN, REFUSED_PER_ROW_MIN * this.#passed);
  }

  covers(indexKey: string | undefined): indexKey is string {
    return isWithin(this.ranges, indexKey);
  }

  /** Reads at most `rowsMax` rows. The view is asked as the caller takes them, so a caller that stops early saves work. */
  read(
    { indexes }: RoomStore,
    rowsMax: number,
    viewer?: Viewer,
  ): CursorStep & { readonly rows: Iterable<PlacedRow> } {
    const room = this.#room;
    const count = Math.ceil(rowsMax);
    const bytes = this.#filterCost?.stepBytes;
    const options = { after: this.edge, count, bytes, hasHiddenPlaces: viewer !== undefined };
    const step = indexes.scan(room, this.#selection, { ...options, merge: this.#keptMerge() });
    this.noteUnindexedRows(indexes);
    const place = (
      whole: LogRecord,
      at: string,
      ownKey: string | undefined,
    ): PlacedRow | undefined => this.#tested(whole, at, ownKey, viewer);
    const passes = (placed: PlacedRow): boolean => {
      const isPassed = this.#passes(placed);
      if (isPassed) this.#passed++;
      else this.#refused++;
      if (!isPassed) this.onRefused?.(placed.row);
      return isPassed;
    };
    function* rows(): Generator<PlacedRow> {
      for (const { indexKey, row, isHiddenPlace } of step.rows) {
        const placed = place(
          new LogRecord({ room, row }),
          indexKey,
          isHiddenPlace ? undefined : indexKey,
        );
        if (placed?.indexKey === indexKey && passes(placed)) yield placed;
      }
    }
    const { cost, keys } = this.#pass(step, step.rows.length);
    return { cost: cost + (this.#filterCost?.ofStep(step.rows) ?? 0), keys, rows: rows() };
  }

  /** Counts rows for a price of about `costMax`. Without a view or a filter it need not read them. */
  count(
    store: RoomStore,
    costMax: number,
    viewer?: Viewer,
  ): CursorStep & { readonly count: number } {
    if (viewer || this.#selection.filter) {
      const { rows, ...step } = this.read(store, costMax, viewer);
      return { ...step, count: [...rows].length };
    }
    const options = { after: this.edge, count: costMax * KEYS_PER_ROW, merge: this.#keptMerge() };
    const step = store.indexes.count(this.#room, this.#selection, options);
    this.noteUnindexedRows(store.indexes);
    return { ...this.#pass(step, 0), count: step.count };
  }

  /** Where the steps so far would have found a row, if they would have. `entered` is the whole row's `indexKeyOf`. */
  find(
    whole: LogRecord | undefined,
    entered: string | undefined,
    viewer?: Viewer,
  ): PlacedRow | undefined {
    if (!whole?.value || entered === undefined || this.ranges.length === 0) return undefined;
    const ownKey = this.#selection.prefixes ? this.#keyOfChanged(this.#order, whole) : entered;
    if (ownKey === undefined) return undefined;
    const passed = this.#placesAt(ownKey, viewer).filter((it) => this.covers(it));
    const placed = passed.length > 0 ? this.#tested(whole, ownKey, ownKey, viewer) : undefined;
    if (!placed || !passed.includes(placed.indexKey)) return undefined;
    if (!this.#selection.filter) return placed;
    if (placed.row !== whole) return this.#passes(placed) ? placed : undefined;
    return this.#keyOfChanged(this.#selection, whole) === undefined ? undefined : placed;
  }

  /**
   * Whether the viewer sees the row without one of the indexed fields, at a place that the steps so far have not passed, or
   * without a word of the search. A hidden value may then be the reason why the query has heard of the row.
   */
  missesPartOf(whole: LogRecord, viewer: Viewer): boolean {
    const filter = wordsTestIn(this.#selection.filter);
    if (filter) {
      const shown = viewer.view(whole);
      if (!shown || this.#keyOf({ ...this.#selection, filter }, shown) === undefined) return true;
    }
    const placed = this.#placed(whole, undefined, viewer);
    if (placed === undefined && this.#selection.prefixes) return viewer.view(whole) !== whole;
    return placed !== undefined && lacksField(placed.indexKey) && !this.covers(placed.indexKey);
  }

  /** All index keys at which a step can pass this row. */
  placesOf(table: RowsDescription, whole: LogRecord, viewer: Viewer | undefined): string[] {
    const ownKey = indexKeyOfRow(table, this.#order, keyInTable(whole.key!), whole);
    return ownKey === undefined ? [] : this.#placesAt(ownKey, viewer);
  }

  /** Undefined is the end. */
  moveTo(edge: string | undefined): void {
    const { ranges, isDescending } = this.#selection;
    if (edge === undefined || edge !== this.edge) this.#merge = undefined;
    this.edge = edge;
    this.isAll = edge === undefined;
    this.ranges = ranges;
    if (edge === undefined) return;
    const cut = ([from, to]: IndexRange): IndexRange =>
      isDescending ? [edge > from ? edge : from, to] : [from, edge < to ? `${edge}\u0000` : to];
    this.ranges = ranges.map(cut).filter(([from, to]) => from < to);
  }

  /** Each step does this. A row of a later version has no entry, so it may belong anywhere. */
  noteUnindexedRows(indexes: RoomStore['indexes']): void {
    const selection = this.#selection;
    if (this.#onNewerRow === undefined || selection.ranges.length === 0) return;
    if (indexes.mayLackNewerRows(selection) && indexes.lacksNewerRows(this.#room, selection))
      this.#onNewerRow();
  }

  /** The index keys at which a viewer can find the row that has `ownKey`. */
  #placesAt(ownKey: string, viewer: Viewer | undefined): string[] {
    const { fields, indexing, prefixes } = this.#selection;
    const merged = prefixes ? partsOf(prefixes[0]!).length : 0;
    const hideable = (
      viewer && hasPartialRows(indexing) ? hideableIn(viewer.table.value, fields) : []
    ).flatMap((at) => (at < merged ? [] : at - merged));
    return [ownKey, ...hiddenPlacesOf(ownKey, hideable)];
  }

  /** As `#placed`, for a row that it has found at the index key `at`. */
  #tested(
    whole: LogRecord,
    at: string,
    ownKey: string | undefined,
    viewer: Viewer | undefined,
  ): PlacedRow | undefined {
    this.testing = at;
    if (this.#needsValues && versionOf(whole) > (this.#table?.version ?? 1)) this.#onNewerRow?.();
    const placed = this.#placed(whole, ownKey, viewer);
    this.testing = undefined;
    return placed;
  }

  /** Without `ownKey`, a row that is shown whole has no place. */
  #placed(
    whole: LogRecord,
    ownKey: string | undefined,
    viewer: Viewer | undefined,
  ): PlacedRow | undefined {
    const row = viewer ? viewer.view(whole) : whole;
    if (row === undefined) return undefined;
    const indexKey =
      row === whole
        ? ownKey
        : indexKeyOfRow(viewer!.table, this.#order, keyInTable(whole.key!), row);
    return indexKey === undefined ? undefined : { indexKey, row };
  }

  #keyOf(order: Scanned, row: LogRecord): string | undefined {
    return indexKeyOfRow(this.#table!, order, keyInTable(row.key!), row);
  }

  #keyOfChanged(order: Scanned, whole: LogRecord): string | undefined {
    const { json } = ParsedRow.ofChange(this.#table!, whole);
    return indexKeyOfJson(this.#table!, order, keyInTable(whole.key!), json, whole);
  }

  #keptMerge(): PrefixMerge | undefined {
    const { length = 0 } = this.#selection.prefixes ?? [];
    if (length >= KEPT_PREFIXES_MIN) this.#merge ??= new PrefixMerge();
    return this.#merge;
  }

  /** The filter gets the row as it is shown, so it cannot tell a hidden value. */
  #passes({ row }: PlacedRow): boolean {
    return !this.#selection.filter || this.#keyOf(this.#selection, row) !== undefined;
  }

  #pass({ isAll, reached, scanned, seeks }: ScanStep, rowsRead: number): CursorStep {
    this.edge = reached;
    this.moveTo(isAll ? undefined : reached);
    return {
      cost: rowsRead + seeks + (scanned - rowsRead) / KEYS_PER_ROW,
      keys: scanned + seeks * KEYS_PER_ROW,
    };
  }
}

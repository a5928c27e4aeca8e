/** Answers a query once, in steps. What it has passed is kept current, so the answer is that of its last moment. */
import { indexKeyOfJson, type RowsDescription } from '../../queries/row-keys.ts';
import type { Selection } from '../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../queries/tables.ts';
import { Tally, type PackedGroup } from '../../queries/totals/tally.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { FilterCost } from './filter-cost.ts';
import { IndexCursor, type RowView, type Viewer } from './index-cursor.ts';
import { LogRecord } from './log-record.ts';
import { ParsedRow } from './parsed-row.ts';
import { ROWS_PER_STEP, isUpTo } from './select-rows.ts';

export interface ChangeReceiver {
  onChange(before: LogRecord | undefined, after: LogRecord | undefined): void;
  /** What has been read so far does not hold any more. */
  startAgain(): void;
}

/** Tells a read of changes until `close`. It may hold them back until `settle`, which comes before each step. */
export type ChangeSource = (receiver: ChangeReceiver) => { settle?(): void; close(): void };

export interface ReadRequest {
  readonly room: string;
  readonly table: RowsDescription;
  /** Its limit is finite. */
  readonly selection: Selection;
  /** It must not throw. */
  readonly view: RowView | undefined;
  /** For a view that depends on more than the row. By default the read hears of the store's changes as they come. */
  readonly changes?: ChangeSource | undefined;
  /** As in `IndexCursor`. */
  readonly onNewerRow?: (() => void) | undefined;
}

export interface Selected {
  /** In the order of the selection. A count has none. */
  readonly rows: LogRecord[];
  readonly count: number;
  /** In place of `count`, for a selection with a `grouping`. */
  readonly groups: readonly PackedGroup[] | undefined;
  /** If more rows follow, the index key of the last one. */
  readonly last: string | undefined;
  /** Whether a row of a later version, which this server cannot read, may belong to it. */
  readonly lacksNewerRows: boolean;
}

export const changesOfRows =
  (store: RoomStore, room: string): ChangeSource =>
  ({ onChange }) => ({
    close: store.rows.watchChanges(room, (before, after) =>
      onChange(
        before && new LogRecord({ room, row: before }),
        after && new LogRecord({ room, row: after }),
      ),
    ),
  });

/** Close it. */
export class SelectionRead {
  /** Of the rows that it holds. */
  bytes = 0;
  /** What the last step has cost, in rows. */
  cost = 0;
  readonly close: () => void;
  readonly #store: RoomStore;
  readonly #request: ReadRequest;
  readonly #changes: ReturnType<ChangeSource>;
  readonly #viewer: Viewer | undefined;
  readonly #filterCost: FilterCost | undefined;
  /** What the tests of changed rows have cost since its last step. */
  #owed = 0;
  /** By index key. */
  readonly #rows = new Map<string, LogRecord>();
  /** The index keys of the same rows, by their stored keys. A view may place a row elsewhere the next time. */
  readonly #places = new Map<string, string>();
  #count = 0;
  #tally: Tally | undefined;
  /** What its scans have cost so far. The steps grow by that while a view hides what they find. */
  #spent = 0;
  #cursor: IndexCursor;
  #deletedAt: number;
  /** The first index key at which it could not decide about a row because of a later version. Null stands for any. */
  #undecidedAt: string | null | undefined;

  constructor(store: RoomStore, request: ReadRequest) {
    this.#store = store;
    this.#request = request;
    this.#viewer = request.view && { table: request.table, view: request.view };
    this.#filterCost = FilterCost.of(request.table, request.selection);
    this.#cursor = this.#newCursor();
    this.#tally = this.#newTally();
    this.#deletedAt = store.rooms.get(request.room).deletedAt;
    this.#changes = (request.changes ?? changesOfRows(store, request.room))({
      onChange: (before, after) => {
        this.#changed(before, -1);
        this.#changed(after, 1);
        if (this.#rows.size > 2 * request.selection.limit + 1) this.#trim();
      },
      startAgain: () => this.#startAgain(),
    });
    this.close = this.#changes.close;
  }

  /** As in `Tally`. */
  get excess(): string | undefined {
    return this.#tally?.excess;
  }

  /** As in `IndexCursor`. */
  get isWasteful(): boolean {
    return this.#cursor.isWasteful;
  }

  /** The request's view calls this if it hides a row because of a later version. */
  readonly onNewerRow = (): void => {
    const at = this.#cursor.testing ?? null;
    const before = this.#undecidedAt;
    const { selection, onNewerRow } = this.#request;
    if (before === undefined || at === null || (before !== null && isUpTo(selection, at, before)))
      this.#undecidedAt = at;
    onNewerRow?.();
  };

  /** Returns the answer if it has it at this moment. */
  step(): Selected | undefined {
    const { room, selection } = this.#request;
    const { deletedAt } = this.#store.rooms.get(room);
    this.#changes.settle?.();
    if (deletedAt !== this.#deletedAt) this.#startAgain();
    this.#deletedAt = deletedAt;
    this.cost = 1 + Math.floor(this.#owed);
    this.#owed = 0;
    if (!this.#isDone) this.cost += this.#scan();
    if (!this.#isDone) return undefined;
    const keys = this.#sortedKeys().slice(0, selection.limit);
    this.#cursor.noteUnindexedRows(this.#store.indexes);
    const at = this.#undecidedAt;
    const end = keys[selection.limit - 1];
    return {
      lacksNewerRows: at !== undefined && (at === null || !end || isUpTo(selection, at, end)),
      rows: keys.map((key) => this.#rows.get(key)!),
      count: this.#count,
      groups: this.#tally?.packed,
      last: this.#rows.size > keys.length ? keys.at(-1) : undefined,
    };
  }

  #startAgain(): void {
    this.#rows.clear();
    this.#places.clear();
    this.#count = 0;
    this.#tally = this.#newTally();
    this.bytes = 0;
    this.#undecidedAt = undefined;
    this.#cursor = this.#newCursor();
  }

  #newTally(): Tally | undefined {
    const { selection, table } = this.#request;
    return selection.grouping && new Tally(table, selection.grouping);
  }

  #newCursor(): IndexCursor {
    const { room, selection, table } = this.#request;
    return new IndexCursor(room, selection, table, this.onNewerRow);
  }

  get #isDone(): boolean {
    return this.#cursor.isAll || this.#rows.size > this.#request.selection.limit;
  }

  /** Returns its cost. */
  #scan(): number {
    const { selection } = this.#request;
    const viewer = this.#viewer;
    if (this.#tally) {
      const { rows, cost } = this.#cursor.read(this.#store, ROWS_PER_STEP, viewer);
      for (const { row } of rows) this.#tally.add(row, 1);
      return cost;
    }
    if (selection.limit === 0) {
      const { count, cost } = this.#cursor.count(this.#store, ROWS_PER_STEP, viewer);
      this.#count += count;
      return cost;
    }
    const wanted = selection.limit + 1 - this.#rows.size + this.#spent;
    const { rows, cost } = this.#cursor.read(this.#store, Math.min(ROWS_PER_STEP, wanted), viewer);
    for (const { indexKey, row } of rows) this.#put(indexKey, row);
    this.#spent += cost;
    return cost;
  }

  #changed(row: LogRecord | undefined, sign: 1 | -1): void {
    const { table, selection } = this.#request;
    const key = row?.key ?? '';
    if (!row?.value || tableOfKey(key) !== selection.table || keyInTable(key) === '') return;
    const { fields, indexing } = selection;
    const json = fields.length > 0 ? ParsedRow.ofChange(table, row).json : undefined;
    const ownKey = indexKeyOfJson(table, { fields, indexing }, keyInTable(key), json);
    const placed = this.#cursor.find(row, ownKey, this.#viewer);
    this.#owed += this.#filterCost?.ofChange(row) ?? 0;
    if (placed) this.#tally?.add(placed.row, sign);
    if (selection.limit === 0) this.#count += placed ? sign : 0;
    else if (placed && sign > 0) this.#put(placed.indexKey, placed.row);
    else this.#drop(this.#places.get(key));
  }

  #put(indexKey: string, row: LogRecord): void {
    this.#drop(this.#places.get(row.key!));
    this.#places.set(row.key!, indexKey);
    this.#rows.set(indexKey, row);
    this.bytes += row.sizeBytes;
  }

  #drop(indexKey: string | undefined): void {
    const row = indexKey === undefined ? undefined : this.#rows.get(indexKey);
    if (row === undefined) return;
    this.bytes -= row.sizeBytes;
    this.#rows.delete(indexKey!);
    this.#places.delete(row.key!);
  }

  #trim(): void {
    const keys = this.#sortedKeys();
    for (const key of keys.splice(this.#request.selection.limit + 1)) this.#drop(key);
    this.#cursor.moveTo(keys.at(-1));
  }

  #sortedKeys(): string[] {
    const keys = [...this.#rows.keys()].sort();
    if (this.#request.selection.isDescending) keys.reverse();
    return keys;
  }
}

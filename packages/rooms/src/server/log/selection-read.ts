/** Answers a query once, in steps. What it has passed is kept current, so the answer is that of its last moment. */
import { jsonOf } from '../../queries/index-key.ts';
import { indexKeyOfJson, type RowsDescription } from '../../queries/row-keys.ts';
import type { Selection } from '../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../queries/tables.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { StoredRow } from '../../store/state/row-format.ts';
import { IndexCursor, type RowView, type Viewer } from './index-cursor.ts';
import { LogRecord } from './log-record.ts';
import { ROWS_PER_STEP } from './select-rows.ts';

export interface ReadRequest {
  readonly room: string;
  readonly table: RowsDescription;
  /** Its limit is finite. */
  readonly selection: Selection;
  /** It must not throw. */
  readonly view: RowView | undefined;
}

export interface Selected {
  /** In the order of the selection. A count has none. */
  readonly rows: LogRecord[];
  readonly count: number;
  /** If more rows follow, the index key of the last one. */
  readonly last: string | undefined;
}

/** Close it. */
export class SelectionRead {
  /** Of the rows that it holds. */
  bytes = 0;
  /** What the last step has cost, in rows. */
  cost = 0;
  readonly close: () => void;
  readonly #store: RoomStore;
  readonly #request: ReadRequest;
  readonly #viewer: Viewer | undefined;
  /** By index key. */
  readonly #rows = new Map<string, LogRecord>();
  /** The index keys of the same rows, by their stored keys. A view may place a row elsewhere the next time. */
  readonly #places = new Map<string, string>();
  #count = 0;
  /** What its scans have cost so far. The steps grow by that while a view hides what they find. */
  #spent = 0;
  #cursor: IndexCursor;
  #deletedAt: number;

  constructor(store: RoomStore, request: ReadRequest) {
    this.#store = store;
    this.#request = request;
    this.#viewer = request.view && { table: request.table, view: request.view };
    this.#cursor = new IndexCursor(request.room, request.selection);
    this.#deletedAt = store.rooms.get(request.room).deletedAt;
    this.close = store.rows.watchChanges(request.room, (before, after) => {
      this.#changed(before, -1);
      this.#changed(after, 1);
      if (this.#rows.size > 2 * request.selection.limit + 1) this.#trim();
    });
  }

  /** Returns the answer if it has it at this moment. */
  step(): Selected | undefined {
    const { room, selection } = this.#request;
    const { deletedAt } = this.#store.rooms.get(room);
    if (deletedAt !== this.#deletedAt) {
      this.#rows.clear();
      this.#places.clear();
      [this.#deletedAt, this.#count, this.bytes] = [deletedAt, 0, 0];
      this.#cursor = new IndexCursor(room, selection);
    }
    this.cost = 1;
    if (!this.#isDone) this.cost += this.#scan();
    if (!this.#isDone) return undefined;
    const keys = this.#sortedKeys().slice(0, selection.limit);
    return {
      rows: keys.map((key) => this.#rows.get(key)!),
      count: this.#count,
      last: this.#rows.size > keys.length ? keys.at(-1) : undefined,
    };
  }

  get #isDone(): boolean {
    return this.#cursor.isAll || this.#rows.size > this.#request.selection.limit;
  }

  /** Returns its cost. */
  #scan(): number {
    const { selection } = this.#request;
    const viewer = this.#viewer;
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

  #changed(row: StoredRow | undefined, sign: 1 | -1): void {
    const { room, table, selection } = this.#request;
    const key = row?.record.key ?? '';
    if (!row?.record.value || tableOfKey(key) !== selection.table || keyInTable(key) === '') return;
    const json = selection.fields.length > 0 ? jsonOf(table, row.record) : undefined;
    const ownKey = indexKeyOfJson(table, selection, keyInTable(key), json);
    const placed = this.#cursor.find(new LogRecord({ room, row }), ownKey, this.#viewer);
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

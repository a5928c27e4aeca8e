/** Answers a query once, in steps. What it has passed is kept current, so the answer is that of its last moment. */
import type { Versioned } from '@odradek/client/versions';
import type { Selection } from '../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../queries/tables.ts';
import type { ScanStep } from '../../store/state/indexes.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { StoredRow } from '../../store/state/row-format.ts';
import { LogRecord } from './log-record.ts';
import { KEYS_PER_READ, KEYS_PER_STEP, ROWS_PER_STEP, isUpTo, placeIn } from './select-rows.ts';

export interface ReadRequest {
  readonly room: string;
  readonly table: Versioned;
  /** Its limit is finite. */
  readonly selection: Selection;
  /** It must not throw. */
  readonly view: ((row: LogRecord) => LogRecord | undefined) | undefined;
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
  /** By index key. */
  readonly #rows = new Map<string, LogRecord>();
  #count = 0;
  /** How many rows it has read that the view hides. */
  #hidden = 0;
  #passed: Pick<ScanStep, 'isAll' | 'reached'> = { isAll: false, reached: undefined };
  #deletedAt: number;

  constructor(store: RoomStore, request: ReadRequest) {
    this.#store = store;
    this.#request = request;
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
      [this.#deletedAt, this.#count, this.bytes] = [deletedAt, 0, 0];
      this.#passed = { isAll: false, reached: undefined };
    }
    this.cost = 1;
    if (!this.#isDone) this.#passed = this.#scan();
    if (!this.#isDone) return undefined;
    const keys = this.#sortedKeys().slice(0, selection.limit);
    return {
      rows: keys.map((key) => this.#rows.get(key)!),
      count: this.#count,
      last: this.#rows.size > keys.length ? keys.at(-1) : undefined,
    };
  }

  get #isDone(): boolean {
    return this.#passed.isAll || this.#rows.size > this.#request.selection.limit;
  }

  #scan(): ScanStep {
    const { room, selection, view } = this.#request;
    const after = this.#passed.reached;
    if (selection.limit === 0 && view === undefined) {
      const step = this.#store.indexes.count(room, selection, { after, count: KEYS_PER_STEP });
      this.#count += step.count;
      this.cost += step.scanned / KEYS_PER_READ;
      return step;
    }
    const wanted = selection.limit === 0 ? Infinity : selection.limit + 1 - this.#rows.size;
    const count = Math.min(ROWS_PER_STEP, wanted + this.#hidden);
    const step = this.#store.indexes.scan(room, selection, { after, count });
    for (const { indexKey, row } of step.rows) if (!this.#note(indexKey, row, 1)) this.#hidden++;
    this.cost += step.scanned;
    return step;
  }

  #changed(row: StoredRow | undefined, sign: 1 | -1): void {
    const { table, selection } = this.#request;
    const key = row?.record.key ?? '';
    if (!row?.record.value || tableOfKey(key) !== selection.table || keyInTable(key) === '') return;
    const { isAll, reached } = this.#passed;
    const indexKey = placeIn(table, selection, key, row.record);
    if (indexKey && (isAll || (reached && isUpTo(selection, indexKey, reached))))
      this.#note(indexKey, row, sign);
  }

  /** Returns whether the user has the row in this index. A hidden field is like a missing one. */
  #note(indexKey: string, row: StoredRow, sign: 1 | -1): boolean {
    const { room, table, selection, view } = this.#request;
    const whole = new LogRecord({ room, row });
    const shown = view ? view(whole) : whole;
    this.#drop(indexKey);
    if (!shown || (shown !== whole && !placeIn(table, selection, whole.key!, shown))) return false;
    if (selection.limit === 0) this.#count += sign;
    else if (sign > 0) {
      this.#rows.set(indexKey, shown);
      this.bytes += shown.sizeBytes;
    }
    return true;
  }

  #drop(indexKey: string): void {
    this.bytes -= this.#rows.get(indexKey)?.sizeBytes ?? 0;
    this.#rows.delete(indexKey);
  }

  #trim(): void {
    const keys = this.#sortedKeys();
    for (const key of keys.splice(this.#request.selection.limit + 1)) this.#drop(key);
    this.#passed = { isAll: false, reached: keys.at(-1) };
  }

  #sortedKeys(): string[] {
    const keys = [...this.#rows.keys()].sort();
    if (this.#request.selection.isDescending) keys.reverse();
    return keys;
  }
}

/** Reads one table in the order of the log, which loops, interrupted loads and comparisons need. */
import { wholeTable } from '../../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../../queries/tables.ts';
import { SCAN_BYTES } from '../../../store/engine/port.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import { hasNoRowBehind } from '../../../store/state/rooms.ts';
import type { RowsOptions } from '../../../store/state/rows.ts';
import type { Between } from '../../../store/table/keys.ts';
import { IndexCursor } from '../../log/index-cursor.ts';
import { LogRecord } from '../../log/log-record.ts';
import type { Step } from '../../log/room-rows.ts';
import type { Outlet, Tools } from './answer.ts';

/** Fewer rows are simply passed over. */
const PASSED_ROWS_MAX = 500;
/** A first load of more bytes is long, however few its rows are. */
const SHORT_LOAD_BYTES = 2 ** 20;
/** A table with more rows, or with a larger share of its room, is not listed. */
const LISTED_MAX = 50_000;
const LISTED_SHARE_MAX = 1 / 8;

export interface TableStep extends Step {
  readonly scanned: number;
}

export class TableRows {
  readonly #outlet: Outlet;
  readonly #table: string;
  /** Ascending. The table has no other rows in front of `#listedTo`. */
  #offsets: number[] = [];
  #listedTo = 0;

  constructor(outlet: Outlet, table: string) {
    this.#outlet = outlet;
    this.#table = table;
  }

  get bytes(): number {
    return 8 * this.#offsets.length;
  }

  /**
   * The store has all tables of a room in one order. So before a long read, a small table's offsets are looked up by key.
   * With `wantsTotal`, it resolves with about the number of the rows if they are many.
   */
  async prepare(from: number, wantsTotal: boolean, { step }: Tools): Promise<number | undefined> {
    const { partition, room, isPlain } = this.#outlet;
    if (isPlain) return wantsTotal ? this.#totalOfRoom() : undefined;
    const [end, all] = [partition.nextOffset, wholeTable(this.#table)];
    if (end - from <= PASSED_ROWS_MAX) return undefined;
    const passed = Math.min(end - from, await partition.ask(({ rooms }) => rooms.get(room).rows));
    if (passed <= PASSED_ROWS_MAX) return undefined;
    const most = Math.min(LISTED_MAX, passed * LISTED_SHARE_MAX);
    let total = 0;
    const counted = new IndexCursor(room, all);
    while (!counted.isAll && (wantsTotal || total <= most))
      await step((store, costMax) => {
        const { count, cost } = counted.count(store, costMax);
        total += count;
        return cost;
      });
    const offsets: number[] = [];
    const listed = new IndexCursor(room, all);
    while (!listed.isAll && Math.max(total, offsets.length) <= most)
      await step((store, count) => {
        const { rows, cost } = listed.read(store, count);
        for (const { row } of rows) offsets.push(row.offset);
        if (listed.isAll) offsets.sort((one, other) => one - other);
        this.#offsets = offsets;
        this.#listedTo = listed.isAll ? end : 0;
        return cost;
      });
    return wantsTotal && total > PASSED_ROWS_MAX ? total : undefined;
  }

  release(): void {
    [this.#offsets, this.#listedTo] = [[], 0];
  }

  read(store: RoomStore, range: Between, options: RowsOptions): TableStep {
    if (options.ofTombstones || range.after + 1 >= this.#listedTo)
      return this.#passOver(store, range, options);
    const before = Math.min(range.before, this.#listedTo);
    const records: LogRecord[] = [];
    let [scanned, bytes] = [0, 0];
    for (const offset of this.#offsets) {
      if (offset <= range.after) continue;
      if (offset >= before) break;
      const [row] = this.#passOver(
        store,
        { after: offset - 1, before: offset + 1 },
        { count: 1 },
      ).records;
      if (row) records.push(row);
      bytes += row?.sizeBytes ?? 0;
      if (++scanned >= options.count || bytes >= SCAN_BYTES)
        return { records, reached: offset, scanned };
    }
    return { records, reached: before - 1, scanned };
  }

  #totalOfRoom(): number | undefined {
    const { partition, room } = this.#outlet;
    const { rows = 0, rowBytes = 0 } = partition.peek(({ rooms }) => rooms.get(room)) ?? {};
    return rows > PASSED_ROWS_MAX || rowBytes > SHORT_LOAD_BYTES ? rows : undefined;
  }

  #passOver(store: RoomStore, range: Between, options: RowsOptions): TableStep {
    const { room, isPlain } = this.#outlet;
    if (hasNoRowBehind(store.rooms.get(room), range.after))
      return { records: [], reached: range.before - 1, scanned: 0 };
    const { rows, isAll } = store.rows.between(room, range, options);
    const records: LogRecord[] = [];
    for (const row of rows) {
      const { key } = row.record;
      if (tableOfKey(key) === this.#table && (isPlain || keyInTable(key!) !== ''))
        records.push(new LogRecord({ room, row }));
    }
    const reached = isAll ? range.before - 1 : rows.at(-1)!.record.offset;
    return { records, reached, scanned: rows.length };
  }
}

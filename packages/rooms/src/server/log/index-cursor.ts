/**
 * The one way in which a server reads an index: in bounded steps, each of which has a price in rows. The caller decides
 * when the next step may run, and what to do about rows that change between two steps.
 */
import { isWithin, type IndexRange } from '../../queries/selection.ts';
import type { Scanned, ScanStep } from '../../store/state/indexes.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { LogRecord } from './log-record.ts';

/** To pass over so many entries of an index costs as much as to read one row. */
export const KEYS_PER_ROW = 10;

/** Returns the row as a user sees it, or undefined if it is hidden. */
export type RowView = (row: LogRecord) => LogRecord | undefined;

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
  readonly #room: string;
  readonly #selection: Scanned;

  constructor(room: string, selection: Scanned) {
    this.#room = room;
    this.#selection = selection;
  }

  covers(indexKey: string | undefined): indexKey is string {
    return isWithin(this.ranges, indexKey);
  }

  /** Reads at most `rowsMax` rows. The view is asked as the caller takes them, so a caller that stops early saves work. */
  read(
    { indexes }: RoomStore,
    rowsMax: number,
    view?: RowView,
  ): CursorStep & { readonly rows: Iterable<PlacedRow> } {
    const room = this.#room;
    const count = Math.ceil(rowsMax);
    const step = indexes.scan(room, this.#selection, { after: this.edge, count });
    function* rows(): Generator<PlacedRow> {
      for (const { indexKey, row } of step.rows) {
        const whole = new LogRecord({ room, row });
        const shown = view ? view(whole) : whole;
        if (shown) yield { indexKey, row: shown };
      }
    }
    return { ...this.#pass(step, step.rows.length), rows: rows() };
  }

  /** Counts rows for a price of about `costMax`. Without a view it need not read them. */
  count(
    store: RoomStore,
    costMax: number,
    view?: RowView,
  ): CursorStep & { readonly count: number } {
    if (view) {
      const { rows, ...step } = this.read(store, costMax, view);
      return { ...step, count: [...rows].length };
    }
    const options = { after: this.edge, count: costMax * KEYS_PER_ROW };
    const step = store.indexes.count(this.#room, this.#selection, options);
    return { ...this.#pass(step, 0), count: step.count };
  }

  /** Undefined is the end. */
  moveTo(edge: string | undefined): void {
    const { ranges, isDescending } = this.#selection;
    this.edge = edge;
    this.isAll = edge === undefined;
    this.ranges = ranges;
    if (edge === undefined) return;
    const cut = ([from, to]: IndexRange): IndexRange =>
      isDescending ? [edge > from ? edge : from, to] : [from, edge < to ? `${edge}\u0000` : to];
    this.ranges = ranges.map(cut).filter(([from, to]) => from < to);
  }

  #pass({ isAll, reached, scanned }: ScanStep, rowsRead: number): CursorStep {
    this.moveTo(isAll ? undefined : reached);
    return { cost: rowsRead + (scanned - rowsRead) / KEYS_PER_ROW, keys: scanned };
  }
}

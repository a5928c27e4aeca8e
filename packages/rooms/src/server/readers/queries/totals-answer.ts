import type { IndexRange, Selection } from '../../../queries/selection.ts';
import { Tally } from '../../../queries/totals/tally.ts';
import type { Summary } from '../../../queries/virtual-topic.ts';
import { EMPTY_DIGEST } from '../../../records/digest.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import type { Viewer } from '../../log/index-cursor.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { SavedAnswer } from '../saved-request.ts';
import { viewerOf } from './answer.ts';
import type { Answer, Beginning, Outlet, RowChange, Tools } from './answer.ts';
import { CountingScan } from './counting-scan.ts';

/** An exact sum of ordinary numbers has about 150 bytes. A value is held in the tally and in the summary. */
const BYTES_PER_NUMBER = 200;
const BYTES_PER_CHARACTER = 6;

/** Reads its rows once, and then adds the differences. */
export class TotalsAnswer implements Answer {
  readonly digest: number = EMPTY_DIGEST;
  readonly #outlet: Outlet;
  readonly #selection: Selection;
  readonly #scan: CountingScan;
  #viewer: Viewer | undefined;
  /** Undefined after a suspension, until one of its rows changes. */
  #tally: Tally | undefined;

  constructor(outlet: Outlet, selection: Selection, { saved }: Beginning) {
    this.#outlet = outlet;
    this.#selection = selection;
    this.#scan = new CountingScan(outlet, selection);
    if (saved) this.#scan.cursor.moveTo(undefined);
    else this.doubt();
  }

  get ranges(): readonly IndexRange[] {
    return this.#scan.cursor.ranges;
  }

  get bytes(): number {
    const { size = 0, characters = 0 } = this.#tally ?? {};
    const numbers = size * (1 + this.#selection.grouping!.sums.length);
    return BYTES_PER_NUMBER * numbers + BYTES_PER_CHARACTER * characters + this.#scan.bytes;
  }

  get isWasteful(): boolean {
    return this.#scan.cursor.isWasteful;
  }

  get excess(): string | undefined {
    return this.#tally?.excess;
  }

  get hasWork(): boolean {
    return !this.#scan.cursor.isAll;
  }

  get summary(): Summary | undefined {
    return this.#tally && { groups: this.#tally.packed };
  }

  open(view: View): void {
    this.#viewer = viewerOf(this.#outlet, this.#selection, view);
  }

  hasOnlyHiddenPartOf(row: LogRecord): boolean {
    return this.#viewer !== undefined && this.#scan.cursor.missesPartOf(row, this.#viewer);
  }

  doubt(): void {
    const { table, grouping } = this.#selection;
    this.#scan.beginAgain();
    this.#tally = new Tally(this.#outlet.partition.tableOf(table), grouping!);
  }

  apply({ before, after, from, to }: RowChange): void {
    if (!this.#tally) return this.doubt();
    const removed = this.#scan.cursor.find(before, from, this.#viewer);
    const added = this.#scan.cursor.find(after, to, this.#viewer);
    if (!this.#scan.admits(removed, added)) return this.doubt();
    if (removed) this.#tally.add(removed.row, -1);
    if (added) this.#tally.add(added.row, 1);
  }

  async work({ step }: Tools): Promise<void> {
    while (this.hasWork) await step((store, count) => this.#step(store, count));
  }

  save(): SavedAnswer {
    return {};
  }

  #step(store: RoomStore, count: number): number {
    const price = this.#scan.step(store, this.#viewer, () => {
      const { rows, cost } = this.#scan.cursor.read(store, count, this.#viewer);
      for (const { row } of rows) this.#tally!.add(row, 1);
      return cost;
    });
    if (price === undefined) this.doubt();
    return price ?? 1;
  }
}

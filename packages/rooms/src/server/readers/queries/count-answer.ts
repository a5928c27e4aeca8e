import type { IndexRange, Selection } from '../../../queries/selection.ts';
import type { Summary } from '../../../queries/virtual-topic.ts';
import { EMPTY_DIGEST } from '../../../records/digest.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import type { Viewer } from '../../log/index-cursor.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { SavedAnswer } from '../saved-request.ts';
import {
  viewerOf,
  type Answer,
  type Beginning,
  type Outlet,
  type RowChange,
  type Tools,
} from './answer.ts';
import { CountingScan } from './counting-scan.ts';

/** Counts once, and then adds the differences. */
export class CountAnswer implements Answer {
  readonly digest: number = EMPTY_DIGEST;
  readonly #outlet: Outlet;
  readonly #selection: Selection;
  readonly #scan: CountingScan;
  #viewer: Viewer | undefined;
  #count: number;

  constructor(outlet: Outlet, selection: Selection, { saved }: Beginning) {
    this.#outlet = outlet;
    this.#selection = selection;
    this.#scan = new CountingScan(outlet, selection);
    this.#count = saved?.count ?? 0;
    if (saved) this.#scan.cursor.moveTo(undefined);
  }

  get ranges(): readonly IndexRange[] {
    return this.#scan.cursor.ranges;
  }

  get bytes(): number {
    return this.#scan.bytes;
  }

  get isWasteful(): boolean {
    return this.#scan.cursor.isWasteful;
  }

  get hasWork(): boolean {
    return !this.#scan.cursor.isAll;
  }

  get summary(): Summary {
    // A view that changes during a pass can take away a row that it has not counted.
    return { count: Math.max(0, this.#count) };
  }

  open(view: View): void {
    this.#viewer = viewerOf(this.#outlet, this.#selection, view);
  }

  hasOnlyHiddenPartOf(row: LogRecord): boolean {
    return this.#viewer !== undefined && this.#scan.cursor.missesPartOf(row, this.#viewer);
  }

  doubt(): void {
    this.#scan.beginAgain();
    this.#count = 0;
  }

  apply({ before, after, from, to }: RowChange): void {
    const removed = this.#scan.cursor.find(before, from, this.#viewer);
    const added = this.#scan.cursor.find(after, to, this.#viewer);
    if (!this.#scan.admits(removed, added)) return this.doubt();
    if (removed) this.#count--;
    if (added) this.#count++;
  }

  async work({ step }: Tools): Promise<void> {
    while (this.hasWork) await step((store, count) => this.scan(store, count));
  }

  save(): SavedAnswer {
    return { count: this.#count };
  }

  /** One step of `work`. */
  scan(store: RoomStore, costMax: number): number {
    const price = this.#scan.step(store, this.#viewer, () => {
      const { count, cost } = this.#scan.cursor.count(store, costMax, this.#viewer);
      this.#count += count;
      return cost;
    });
    if (price === undefined) this.doubt();
    return price ?? 1;
  }
}

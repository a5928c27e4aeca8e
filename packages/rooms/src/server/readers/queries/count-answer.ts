import type { IndexRange, Selection } from '../../../queries/selection.ts';
import type { Summary } from '../../../queries/virtual-topic.ts';
import { EMPTY_DIGEST } from '../../../records/digest.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import type { IndexCursor, Viewer } from '../../log/index-cursor.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { SavedAnswer } from '../saved-request.ts';
import {
  cursorOf,
  viewerOf,
  type Answer,
  type Beginning,
  type Outlet,
  type RowChange,
  type Tools,
} from './answer.ts';

/** Counts once, and then adds the differences. */
export class CountAnswer implements Answer {
  readonly digest: number = EMPTY_DIGEST;
  readonly #outlet: Outlet;
  readonly #selection: Selection;
  #cursor: IndexCursor;
  #viewer: Viewer | undefined;
  #count: number;

  constructor(outlet: Outlet, selection: Selection, { saved }: Beginning) {
    this.#outlet = outlet;
    this.#selection = selection;
    this.#cursor = cursorOf(outlet, selection);
    this.#count = saved?.count ?? 0;
    if (saved) this.#cursor.moveTo(undefined);
  }

  get ranges(): readonly IndexRange[] {
    return this.#cursor.ranges;
  }

  get bytes(): number {
    return this.#cursor.bytes;
  }

  get isWasteful(): boolean {
    return this.#cursor.isWasteful;
  }

  get hasWork(): boolean {
    return !this.#cursor.isAll;
  }

  get summary(): Summary {
    // A view that changes during a pass can take away a row that it has not counted.
    return { count: Math.max(0, this.#count) };
  }

  open(view: View): void {
    this.#viewer = viewerOf(this.#outlet, this.#selection, view);
  }

  hasOnlyHiddenPartOf(row: LogRecord): boolean {
    return this.#viewer !== undefined && this.#cursor.missesPartOf(row, this.#viewer);
  }

  doubt(): void {
    this.#cursor = cursorOf(this.#outlet, this.#selection);
    this.#count = 0;
  }

  apply({ before, after, from, to }: RowChange): void {
    if (this.#cursor.find(before, from, this.#viewer)) this.#count--;
    if (this.#cursor.find(after, to, this.#viewer)) this.#count++;
  }

  async work({ step }: Tools): Promise<void> {
    while (this.hasWork) await step((store, count) => this.scan(store, count));
  }

  save(): SavedAnswer {
    return { count: this.#count };
  }

  /** One step of `work`. */
  scan(store: RoomStore, costMax: number): number {
    const { count, cost } = this.#cursor.count(store, costMax, this.#viewer);
    this.#count += count;
    return cost;
  }
}

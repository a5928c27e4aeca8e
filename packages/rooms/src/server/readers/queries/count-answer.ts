import type { IndexRange, Selection } from '../../../queries/selection.ts';
import type { Summary } from '../../../queries/virtual-topic.ts';
import { EMPTY_DIGEST } from '../../../records/digest.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import { IndexCursor } from '../../log/index-cursor.ts';
import type { SavedAnswer } from '../saved-request.ts';
import type { Answer, Beginning, Outlet, RowChange, Tools } from './answer.ts';

/** Counts once, and then adds the differences. */
export class CountAnswer implements Answer {
  readonly bytes = 0;
  readonly digest: number = EMPTY_DIGEST;
  readonly #outlet: Outlet;
  readonly #selection: Selection;
  #cursor: IndexCursor;
  #view: View | undefined;
  #count: number;

  constructor(outlet: Outlet, selection: Selection, { saved }: Beginning) {
    this.#outlet = outlet;
    this.#selection = selection;
    this.#cursor = new IndexCursor(outlet.room, selection);
    this.#count = saved?.count ?? 0;
    if (saved) this.#cursor.moveTo(undefined);
  }

  get ranges(): readonly IndexRange[] {
    return this.#cursor.ranges;
  }

  get hasWork(): boolean {
    return !this.#cursor.isAll;
  }

  get summary(): Summary {
    return { count: this.#count };
  }

  open(view: View): void {
    this.#view = view;
  }

  doubt(): void {
    this.#cursor = new IndexCursor(this.#outlet.room, this.#selection);
    this.#count = 0;
  }

  apply({ before, after, from, to }: RowChange): void {
    if (this.#cursor.covers(from) && this.#view!(before!)) this.#count--;
    if (this.#cursor.covers(to) && this.#view!(after!)) this.#count++;
  }

  async work({ step }: Tools): Promise<void> {
    while (this.hasWork) await step((store, count) => this.#scan(store, count));
  }

  save(): SavedAnswer {
    return { count: this.#count };
  }

  #scan(store: RoomStore, costMax: number): number {
    const view = this.#outlet.isViewed ? this.#view : undefined;
    const { count, cost } = this.#cursor.count(store, costMax, view);
    this.#count += count;
    return cost;
  }
}

import type { IndexRange, Selection } from '../../../queries/selection.ts';
import type { Summary } from '../../../queries/virtual-topic.ts';
import { EMPTY_DIGEST } from '../../../records/digest.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import { LogRecord } from '../../log/log-record.ts';
import type { SavedAnswer } from '../saved-request.ts';
import type { Answer, Beginning, Outlet, RowChange, Tools } from './answer.ts';
import { Frontier } from './frontier.ts';

/** Without a view only keys are read, and so many cost as much as a row. */
export const KEYS_PER_ROW = 10;

/** Counts once, and then adds the differences. */
export class CountAnswer implements Answer {
  readonly bytes = 0;
  readonly digest: number = EMPTY_DIGEST;
  readonly #outlet: Outlet;
  readonly #selection: Selection;
  #frontier: Frontier;
  #view: View | undefined;
  #count: number;

  constructor(outlet: Outlet, selection: Selection, { saved }: Beginning) {
    this.#outlet = outlet;
    this.#selection = selection;
    this.#frontier = new Frontier(selection);
    this.#count = saved?.count ?? 0;
    if (saved) this.#frontier.moveTo(undefined);
  }

  get ranges(): readonly IndexRange[] {
    return this.#frontier.ranges;
  }

  get hasWork(): boolean {
    return !this.#frontier.isAll;
  }

  get summary(): Summary {
    return { count: this.#count };
  }

  open(view: View): void {
    this.#view = view;
  }

  doubt(): void {
    [this.#frontier, this.#count] = [new Frontier(this.#selection), 0];
  }

  apply({ before, after, from, to }: RowChange): void {
    if (this.#frontier.covers(from) && this.#view!(before!)) this.#count--;
    if (this.#frontier.covers(to) && this.#view!(after!)) this.#count++;
  }

  async work({ step }: Tools): Promise<void> {
    while (this.hasWork) await step((store, count) => this.#scan(store, count));
  }

  save(): SavedAnswer {
    return { count: this.#count };
  }

  #scan({ indexes }: RoomStore, count: number): number {
    const { room, isViewed } = this.#outlet;
    const after = this.#frontier.edge;
    if (isViewed) {
      const step = indexes.scan(room, this.#selection, { after, count });
      for (const { row } of step.rows) if (this.#view!(new LogRecord({ room, row }))) this.#count++;
      this.#frontier.pass(step);
      return step.scanned;
    }
    const step = indexes.count(room, this.#selection, { after, count: count * KEYS_PER_ROW });
    this.#count += step.count;
    this.#frontier.pass(step);
    return step.scanned / KEYS_PER_ROW;
  }
}

import type { Want } from '../link.ts';
import { laneKeyOf } from '../storage/format.ts';
import type { Lane } from './lanes.ts';

/** The oldest entry goes first. A router keeps far fewer pages to go back to. */
const LANES_MAX = 1_000;

/** The latest state of all rows of a topic that a tab has shown. The session withholds a stored copy that is behind it. */
export type SeenRows = Pick<Want<'rows'>, 'seenOffset' | 'seenAtMs' | 'restoredAt'>;

function setLatest<Value>(byLane: Map<string, Value>, lane: Lane, value: Value): void {
  const key = laneKeyOf(lane);
  byLane.delete(key);
  byLane.set(key, value);
  if (byLane.size > LANES_MAX) byLane.delete(byLane.keys().next().value!);
}

/** How far the views that have ended had come in each topic of each room. Preloaded records must not go back behind it. */
export class ShownOffsets {
  readonly #byLane = new Map<string, number>();
  /** Unlike those offsets, these go down after a restore. */
  readonly #rows = new Map<string, SeenRows>();

  get(lane: Lane): number {
    return this.#byLane.get(laneKeyOf(lane)) ?? -1;
  }

  raise(lane: Lane, offset: number): void {
    if (offset >= 0) setLatest(this.#byLane, lane, Math.max(offset, this.get(lane)));
  }

  rowsOf(lane: Lane): SeenRows {
    return this.#rows.get(laneKeyOf(lane)) ?? { seenOffset: -1 };
  }

  setRows(lane: Lane, seen: SeenRows): void {
    setLatest(this.#rows, lane, seen);
  }
}

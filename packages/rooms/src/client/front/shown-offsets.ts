import { laneKeyOf } from '../storage/format.ts';
import type { Lane } from './lanes.ts';

/** The oldest entry goes first. A router keeps far fewer pages to go back to. */
const LANES_MAX = 1_000;

/** How far the views that have ended had come in each topic of each room. Preloaded records must not go back behind it. */
export class ShownOffsets {
  readonly #byLane = new Map<string, number>();

  get(lane: Lane): number {
    return this.#byLane.get(laneKeyOf(lane)) ?? -1;
  }

  raise(lane: Lane, offset: number): void {
    if (offset < 0) return;
    const key = laneKeyOf(lane);
    const highest = Math.max(offset, this.get(lane));
    this.#byLane.delete(key);
    this.#byLane.set(key, highest);
    if (this.#byLane.size > LANES_MAX) this.#byLane.delete(this.#byLane.keys().next().value!);
  }
}

/** Tells whether preloaded records are from after a restore that has undone what the tab has shown (client/undone.ts). */
import type { Lane } from '../client/front/lanes.ts';
import type { RoomContext } from '../client/front/lazy-store.ts';
import { isUndone, reachedOf, type Reached } from '../client/undone.ts';
import { STAMPED_MIN } from '../records/room-record.ts';
import type { Preloaded } from './format.ts';

export function reachedBy({ records, atMs }: Preloaded): Reached {
  const [offset = -1, timestampMs = 0] = records.at(-1) ?? [];
  return reachedOf({ offset, timestampMs }, atMs);
}

/** The lowest offset of the undone states. Undefined if there is none, or if the tab has also had a later state than the records. */
export function undoneOffsetOf(
  { shownOffsets }: RoomContext,
  lane: Lane,
  preloaded: Preloaded,
): number | undefined {
  const own = reachedBy(preloaded);
  const states = shownOffsets.reachedIn(lane);
  const undone = states.filter((it) => isUndone(it, own));
  const isLater = (it: Reached): boolean =>
    it.offset === own.offset
      ? own.timestampMs >= STAMPED_MIN && it.atMs > own.atMs
      : it.offset > own.offset && !undone.includes(it);
  if (undone.length === 0 || states.some(isLater)) return undefined;
  return Math.min(...undone.map(({ offset }) => offset));
}

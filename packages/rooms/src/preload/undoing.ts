/** Orders preloaded records and the states that the tab has had, if a restore lies between them (client/undone.ts). */
import type { Lane } from '../client/front/lanes.ts';
import type { RoomContext } from '../client/front/lazy-store.ts';
import { isUndone, reachedOf, secondOf, type Reached } from '../client/undone.ts';
import { STAMPED_MIN } from '../records/room-record.ts';
import { offsetOf, type Preloaded } from './format.ts';

export function reachedBy(preloaded: Preloaded): Reached {
  const position = { offset: offsetOf(preloaded), timestampMs: preloaded.records.at(-1)?.[1] ?? 0 };
  return reachedOf(position, preloaded.atMs, preloaded.highMs);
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

/**
 * Whether the tab has had a state from after a restore, and the records are from before it. Ask only before they are shown. A
 * wrong clock can then make the tab stay with what it has, but cannot make it go back.
 */
export function isFromBeforeRestore(
  { shownOffsets }: RoomContext,
  lane: Lane,
  preloaded: Preloaded,
): boolean {
  const { offset, atMs } = reachedBy(preloaded);
  const isLater = (it: Reached): boolean => it.offset < offset && secondOf(it) * 1000 > atMs;
  return shownOffsets.reachedIn(lane).some(isLater);
}

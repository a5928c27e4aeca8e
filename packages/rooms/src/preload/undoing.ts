/** Orders preloaded records and the states that the tab has had, if a restore lies between them (client/undone.ts). */
import type { Lane } from '../client/front/lanes.ts';
import type { RoomContext } from '../client/front/lazy-store.ts';
import type { Answer } from '../client/front/queries/answer.ts';
import type { HeldRows } from '../client/front/queries/held-rows.ts';
import { isUndone, reachedOf, secondOf, type Reached } from '../client/undone.ts';
import { STAMPED_MIN } from '../records/room-record.ts';
import { offsetOf, type Preloaded, type PreloadedRecord } from './format.ts';

export function reachedBy(preloaded: Preloaded): Reached {
  const position = { offset: offsetOf(preloaded), timestampMs: preloaded.records.at(-1)?.[1] ?? 0 };
  return reachedOf(position, preloaded.atMs, preloaded.boundMs, preloaded.highMs);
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

/** The result tells whether a preloaded answer undoes the tab's. It also ends the floors that those have raised. */
export function undoingOf({ room, lane, answers }: HeldRows, preloaded: Preloaded): () => boolean {
  const lastOffset = offsetOf(preloaded);
  let hasUndone = false;
  return () => {
    const offset = undoneOffsetOf(room, lane, preloaded);
    if (offset === undefined) return false;
    // Online, a floor at its own offset may stand for a row that the server has taken back since.
    const mayBePresent = hasUndone && room.status().connection === 'online';
    answers.floors.endAt(mayBePresent ? lastOffset : Math.min(lastOffset, offset - 1));
    hasUndone = true;
    return true;
  };
}

/** The tab shows this answer. So until the server has answered, no list may show a state that it undoes, also after its store has ended. */
export function watchForRestore({ room, lane, answers }: HeldRows, preloaded: Preloaded): void {
  const { floors } = answers;
  const { shownOffsets } = room;
  const own = reachedBy(preloaded);
  const earlier = floors.undoing?.();
  shownOffsets.reach(lane, own.offset, own);
  floors.undoing = () =>
    shownOffsets.reachedIn(lane).some((it) => it.atMs >= floors.liveAtMs && isUndone(it, own))
      ? own
      : earlier;
  answers.onChange();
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

/**
 * The result tells whether the tab has met a restore since this call, and the server's later answers show that these preloaded
 * records are from before it. Their list must then not wait for its own answer, beside other lists that show the restored rows.
 */
export function lossOf(
  { answers }: HeldRows,
  preloaded: Preloaded,
  records: readonly PreloadedRecord[],
): () => boolean {
  const { restoredAt } = answers.floors;
  const lastOffset = offsetOf(preloaded);
  const contradicts = (answer: Answer): boolean =>
    answer.rank === Infinity &&
    answer.boundMs > (preloaded.boundMs ?? Infinity) &&
    (answers.marks.lastOffset < lastOffset ||
      records.some(({ key, offset }) => {
        const liveOffset = answer.rows.get(key!)?.offset ?? offset;
        return liveOffset !== offset && liveOffset <= lastOffset;
      }));
  // A new query can be answered before the server has reported the restore for the stored ones.
  const isAheadOfServer = ({ rank, wasLive }: Answer): boolean =>
    wasLive && rank < Infinity && rank > answers.marks.lastOffset;
  return () => {
    const all = [...answers.all.values()];
    const isRestored = answers.floors.restoredAt !== restoredAt || all.some(isAheadOfServer);
    return isRestored && all.some(contradicts);
  };
}

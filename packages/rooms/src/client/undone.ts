/**
 * Offsets go down only when the server is restored, or a topic is deleted and created again. So a state of the device is *undone*
 * if preloaded records were read clearly later, and yet have not come as far. All times here are by the server's clock.
 * That is only a guess, because the clock of a server may be wrong. So it may withhold records, but must not delete any.
 */
import { STAMPED_MIN, STAMPS, type Position } from '../records/room-record.ts';

/** For the difference between the clocks of two servers, and for the error in `ServerTime`. */
const MARGIN_MS = 5000;

/** A position, and a time by which the server had reached it. The time is Infinity if it is unknown. */
export interface Reached extends Position {
  readonly atMs: number;
}

/** The second of the record at a position. Under a view, the position has no more exact time. */
export const secondOf = ({ timestampMs }: Position): number =>
  Math.floor(timestampMs < STAMPED_MIN ? timestampMs / 1000 : (timestampMs - STAMPED_MIN) / STAMPS);

export const isClearlyBefore = (state: Reached, preloaded: Reached): boolean =>
  preloaded.atMs < Infinity && state.atMs + MARGIN_MS < preloaded.atMs;

/** With one offset, the preloaded position must be that of a record which was written after the device had its own. */
export const isUndone = (state: Reached, preloaded: Reached): boolean =>
  isClearlyBefore(state, preloaded) &&
  (state.offset === preloaded.offset
    ? secondOf(preloaded) > secondOf(state) && secondOf(preloaded) * 1000 > state.atMs - MARGIN_MS
    : state.offset > preloaded.offset);

export const reachedOf = (position: Position | undefined, atMs = Infinity): Reached => ({
  offset: position?.offset ?? -1,
  timestampMs: position?.timestampMs ?? 0,
  atMs,
});

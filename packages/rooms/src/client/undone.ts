/**
 * Tells a restore of the server from an old page. The *high time* of a state is the latest time at which a server has accepted
 * any record up to its offset. Within one history of the log it can only grow, however wrong the clocks are. So if preloaded records
 * have a later high time than a state of the device, and yet have not come as far, a restore has *undone* that state.
 *
 * A state knows a *time bound*: its high time is in that second or in the second of its position at the latest. The server names
 * the bound (server/log/high-time.ts), so neither the device's clock nor the delay of a connection has a part in the proof.
 */
import { STAMPED_MIN, STAMPS, type Position } from '../records/room-record.ts';

/** A position, and a time by which the server had reached it. The time is Infinity if it is unknown. */
export interface Reached extends Position {
  readonly atMs: number;
  /** Without it, nothing can prove that the state is undone. */
  readonly boundMs?: number | undefined;
  /** Only preloaded records have it. */
  readonly highMs?: number | undefined;
}

/** The second of the record at a position. Under a view, the position has no more exact time. */
export const secondOf = ({ timestampMs }: Position): number =>
  Math.floor(timestampMs < STAMPED_MIN ? timestampMs / 1000 : (timestampMs - STAMPED_MIN) / STAMPS);

/** The start of the last second from which the state can have a record. */
export const boundOf = (state: Position & Pick<Reached, 'boundMs'>): number =>
  Math.max(state.boundMs ?? 0, secondOf(state) * 1000);

export const isClearlyBefore = (state: Reached, { highMs = 0 }: Reached): boolean =>
  Math.max(state.boundMs ?? Infinity, secondOf(state) * 1000) < highMs;

/** With one offset, the room has merely stayed as it was if the two positions are those of one record. */
export const isUndone = (state: Reached, preloaded: Reached): boolean =>
  isClearlyBefore(state, preloaded) &&
  (state.offset === preloaded.offset
    ? secondOf(preloaded) > secondOf(state)
    : state.offset > preloaded.offset);

/** A version of a row that was the present one up to the offset `until`. It has no time under a view, which shifts those of rows. */
export interface Standing {
  readonly offset: number;
  readonly timestampMs: number | undefined;
  readonly until: number;
  /** When it was read. */
  readonly atMs: number;
}

/** Whether a version was written while another one stood. Then a restore lies between them, and the times tell which it has lost. */
export const isOfOtherHistory = (row: Position, standing: Standing | undefined): boolean =>
  standing !== undefined &&
  row.timestampMs < standing.atMs &&
  row.offset <= standing.until &&
  (row.offset === standing.offset
    ? row.timestampMs !== (standing.timestampMs ?? row.timestampMs)
    : row.offset > standing.offset);

export const reachedOf = (
  position: Position | undefined,
  atMs = Infinity,
  boundMs?: number,
  highMs?: number,
): Reached => ({
  offset: position?.offset ?? -1,
  timestampMs: position?.timestampMs ?? 0,
  atMs,
  boundMs,
  highMs,
});

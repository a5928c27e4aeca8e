import { STAMPED_MIN } from '../../records/room-record.ts';
import type { CopyChange, SeenUnread, Want } from '../link.ts';
import { laneKeyOf, type CopiedRecord } from '../storage/format.ts';
import { boundOf, secondOf, type Reached } from '../undone.ts';
import type { Lane } from './lanes.ts';

/** The oldest entry goes first. A router keeps far fewer pages to go back to. */
const LANES_MAX = 1_000;

/** How far a view has come. */
export type Marks = Pick<CopyChange, 'lastOffset' | 'writer' | 'ownSequence'>;

/** The latest state of all rows of a topic that a tab has shown. The session withholds a stored copy that is behind it. */
export type SeenRows = Pick<Want<'rows'>, 'seenOffset' | 'seenAtMs' | 'seenLiveAt' | 'restoredAt'>;

/** The same for the events of a topic, with the marks of that state. */
export type SeenEvents = Marks & Pick<Want<'events'>, 'seenOffset' | 'seenLiveAt' | 'restoredAt'>;

/** A deletion gives the connection a new number. So no copy with the number of an empty state is earlier than that state. */
export const seenLiveAtOf = ({ liveAt, lastOffset }: CopyChange): number | undefined =>
  liveAt && liveAt - Number(lastOffset < 0);

/** What preloaded answers under a view tell about the rows of a topic (preload/claims.ts). */
export interface Corrections {
  /** What the tab may show in place of a row that was right at this offset and time, and is not live. */
  correct(row: CopiedRecord, offset: number, atMs: number): CopiedRecord | undefined;
  /** The server vouches for this row, in an answer with this offset. */
  settle(row: CopiedRecord, offset: number): void;
  /** The server has sent all rows. */
  settleAll(): void;
}

/** Corrections hold rows, so the tab keeps fewer of them. */
const CORRECTED_LANES_MAX = 32;

/** Only restores and servers with different clocks leave more than one or two. */
const REACHED_MAX = 8;

function setLatest<Value>(
  byLane: Map<string, Value>,
  lane: Lane,
  value: Value,
  max = LANES_MAX,
): void {
  const key = laneKeyOf(lane);
  byLane.delete(key);
  byLane.set(key, value);
  if (byLane.size > max) byLane.delete(byLane.keys().next().value!);
}

/** How far the views that have ended had come in each topic of each room. Preloaded records must not go back behind it. */
export class ShownOffsets {
  readonly #byLane = new Map<string, number>();
  /** Unlike those offsets, these go down after a restore. */
  readonly #rows = new Map<string, SeenRows>();
  readonly #events = new Map<string, SeenEvents>();
  readonly #unread = new Map<string, SeenUnread>();
  readonly #corrections = new Map<string, Corrections>();
  readonly #reached = new Map<string, readonly Reached[]>();
  readonly #viewed = new Map<string, Reached>();

  get(lane: Lane): number {
    return this.#byLane.get(laneKeyOf(lane)) ?? -1;
  }

  raise(lane: Lane, offset: number): void {
    if (offset >= 0) setLatest(this.#byLane, lane, Math.max(offset, this.get(lane)));
  }

  /** The states that the tab has had, without those that a later one has passed. */
  reachedIn(lane: Lane): readonly Reached[] {
    return this.#reached.get(laneKeyOf(lane)) ?? [];
  }

  /** For a call (wire/seen.ts). If the tab has shown nothing of the lane, it tells when it has last heard of any other. */
  originIn(lane: Lane): { origin: string } | undefined {
    const own = this.#reached.get(laneKeyOf(lane));
    const states = own ? [...own] : [...this.#reached.values()].flat();
    const [last] = states.sort((a, b) => boundOf(b) - boundOf(a) || b.offset - a.offset);
    return last && { origin: `[${boundOf(last)}${own ? `,${last.offset}` : ''}]` };
  }

  /** The latest state by its time, if the lane has a view. */
  viewedIn(lane: Lane): Reached | undefined {
    return this.#viewed.get(laneKeyOf(lane));
  }

  /** Notes a state for `viewedIn` alone. */
  reachUnderView(lane: Lane, reached: Reached | undefined): void {
    const viewed = this.viewedIn(lane);
    if (reached && (viewed || reached.timestampMs >= STAMPED_MIN)) {
      const isEarlier =
        viewed && (boundOf(reached) - boundOf(viewed) || reached.offset - viewed.offset) < 0;
      setLatest(this.#viewed, lane, isEarlier ? viewed : reached);
    }
  }

  /** A session of an earlier version tells only the offset. */
  reach(lane: Lane, offset: number, reached: Reached | undefined): void {
    this.reachUnderView(lane, reached);
    let state = { timestampMs: 0, atMs: Infinity, ...reached, offset };
    const passes = (one: Reached, other: Reached): boolean =>
      one.atMs >= other.atMs &&
      (one.offset === other.offset ? secondOf(one) === secondOf(other) : one.offset > other.offset);
    const before = this.reachedIn(lane);
    if (offset < 0 || before.some((it) => passes(it, state))) return;
    const others = before.filter((it) => !passes(state, it));
    for (const it of others.splice(REACHED_MAX - 1))
      state = {
        ...state,
        offset: Math.max(offset, it.offset),
        atMs: Math.max(state.atMs, it.atMs),
        boundMs: Math.max(state.boundMs ?? Infinity, it.boundMs ?? Infinity),
      };
    setLatest(this.#reached, lane, [...others, state]);
  }

  rowsOf(lane: Lane): SeenRows {
    return this.#rows.get(laneKeyOf(lane)) ?? { seenOffset: -1 };
  }

  eventsOf(lane: Lane): SeenEvents | undefined {
    return this.#events.get(laneKeyOf(lane));
  }

  unreadOf(lane: Lane): SeenUnread | undefined {
    return this.#unread.get(laneKeyOf(lane));
  }

  correctionsOf(lane: Lane): Corrections | undefined {
    return this.#corrections.size > 0 ? this.#corrections.get(laneKeyOf(lane)) : undefined;
  }

  setCorrections(lane: Lane, corrections: Corrections): void {
    setLatest(this.#corrections, lane, corrections, CORRECTED_LANES_MAX);
  }

  setRows(lane: Lane, seen: SeenRows): void {
    setLatest(this.#rows, lane, seen);
  }

  setEvents(lane: Lane, seen: SeenEvents): void {
    setLatest(this.#events, lane, seen);
  }

  setUnread(lane: Lane, seen: SeenUnread): void {
    setLatest(this.#unread, lane, seen);
  }
}

/**
 * Keeps a tab from going back. The storage can be behind what a tab has shown: it may have been full, or the leading tab may have
 * crashed before it has stored a change. So the tab remembers a *floor* for each row, which is the earliest version that it may
 * still show. Each row that does not come straight from the server must pass it. Floors outlive their stores and their room, and
 * have no values of rows.
 */
import type { CopyChange } from '../../link.ts';
import { laneKeyOf, type CopiedRecord, type StoredWrite } from '../../storage/format.ts';
import type { RoomContext } from '../lazy-store.ts';
import { isOfOtherHistory, type Reached, type Standing } from '../../undone.ts';
import type { AnyTopic } from '../messages.ts';
import type { Known } from './coverage.ts';
import { Proofs, type Ranked } from './proofs.ts';
import { Ties } from './ties.ts';

/** A tab has floors for so many pairs of a room and a topic. Each has so many floors and past answers. */
const LANES_MAX = 32;
const FLOORS_MAX = 10_000;
const PAST_ANSWERS_MAX = 100;
const PREDICTIONS_MAX = 1000;

/** Added to a rank, this outranks all other sources of the same offset. */
const TIE_BREAK = 0.75;

/** The versions in front of `offset` are outdated. The tab has known that as of `rank` (proofs.ts). */
interface Floor {
  readonly offset: number;
  readonly rank: number;
  /** As a preloaded answer has had the row. The tab may have yet to hear of a restore. */
  readonly standing?: Standing | undefined;
}

export class Floors {
  /** As in `CopyChange`. */
  restoredAt: number | undefined;
  /** A preloaded state that follows a restore. The tab ignores the copies from clearly before it (answers.ts). */
  undoneBy: Reached | undefined;
  /** Returns such a state as soon as the tab has got a copy that it undoes (preload/undoing.ts). */
  undoing: (() => Reached | undefined) | undefined;
  /** When the head has last become live, by the server's clock. The server has then told of any earlier restore. */
  liveAtMs = 0;
  /** By sequence number, the keys that calls were last predicted to write. A prediction ends with its store, or with its rows. */
  readonly predicted = new Map<number, readonly string[]>();
  readonly ties: Ties;
  readonly #topic: AnyTopic;
  /** By key, the least recent first. */
  readonly #floors = new Map<string, Floor>();
  /** The highest offset of the floors that had to make room. */
  #forgottenAt = -1;
  /**
   * The ranges that answers have covered before they were closed, or before their windows moved on. They disprove a row that the
   * tab has not had since, which the row's floor tells.
   */
  #past: Ranked[] = [];
  #proofs: Proofs | undefined;
  /** The highest offset at which a preloaded answer has won a tie. The rows that the tab shows after it win against it. */
  #tiedAt = -Infinity;
  /** The latest states that `noteState` has got. */
  readonly #states: Partial<Record<'head' | 'rows', { liveAt: number; lastOffset: number }>> = {};

  constructor(topic: AnyTopic) {
    this.#topic = topic;
    this.ties = new Ties(topic);
  }

  /** Whether a version from a source of this rank is older than what the tab has shown. */
  rejects(row: CopiedRecord, rank: number): boolean {
    const floor = this.#floors.get(row.key!);
    // A later source can have a lower offset, as when a view has revealed the row again.
    if (floor && row.offset >= 0 && row.offset < floor.offset && rank <= floor.rank) return true;
    if (floor && rank <= floor.rank && isOfOtherHistory(row, floor.standing)) return true;
    this.#proofs ??= new Proofs(this.#topic, this.#past);
    return this.#proofs.against(row, Math.max(rank, floor?.rank ?? -1)) !== undefined;
  }

  /** As `rejects`, but also true if the tab may have forgotten a later version. */
  doubts(row: CopiedRecord, rank: number): boolean {
    return this.rejects(row, rank) || (!this.#floors.has(row.key!) && this.#forgottenAt > rank);
  }

  /** Whether the tab has shown a change of this row that lies behind an offset. */
  isAbove(key: string, offset: number): boolean {
    return (this.#floors.get(key)?.offset ?? -1) > offset;
  }

  /** The tab shows this version, which was the present one at this rank. */
  show({ key, offset }: CopiedRecord, rank: number): void {
    if (offset >= 0) this.#set(key!, offset, rank === this.#tiedAt ? rank + TIE_BREAK : rank);
  }

  /** The versions up to this offset have changed or gone. */
  outdate(key: string, offset: number, rank: number): void {
    if (offset >= 0 && !this.isAbove(key, offset + 1)) this.#set(key, offset + 1, rank);
  }

  /** The tab has had all rows of a selection up to the index key `last`. `rows` are those of them that it lets go now. */
  addPast(
    { selection, last }: Pick<Known, 'selection' | 'last'>,
    rank: number,
    rows: Iterable<CopiedRecord> = [],
  ): void {
    const loading = { isReady: true, error: undefined, completeAtMs: 0 };
    const known: Known = { selection, last, loading, span: [rank, rank] };
    this.#setPast([...this.#past.slice(1 - PAST_ANSWERS_MAX), { known, rank }]);
    for (const row of rows) if (!this.isAbove(row.key!, row.offset)) this.show(row, rank);
  }

  /**
   * As `addPast`, for a preloaded answer. With `winsTies` (ties.ts), the rows that it lacks count as hidden, even if they
   * come from a source with the same offset. Returns the rank that it has got.
   */
  addPreloaded(
    known: Known,
    offset: number,
    rows: readonly CopiedRecord[],
    winsTies: boolean,
  ): number {
    const rank = winsTies ? offset + TIE_BREAK : offset;
    if (winsTies) this.#tiedAt = Math.max(this.#tiedAt, offset);
    this.addPast(known, rank, rows);
    return rank;
  }

  /** Follows `addPreloaded` for each of its rows. */
  noteStanding(key: string, standing: Standing): void {
    const floor = this.#floors.get(key);
    if (floor === undefined || floor.rank >= standing.until + 1) return;
    const rank = Math.max(floor.rank, standing.until);
    this.#floors.set(
      key,
      floor.rank < rank ? { offset: standing.offset, rank, standing } : { ...floor, standing },
    );
  }

  notePrediction(sequence: number, keys: readonly string[]): void {
    const { predicted } = this;
    if (keys.length > 0) predicted.set(sequence, keys);
    if (predicted.size > PREDICTIONS_MAX) predicted.delete(predicted.keys().next().value!);
  }

  /** The versions in front of this write are outdated. A call has the offset of its last record. */
  noteAccepted({ key, sequence }: StoredWrite, offset: number): void {
    const keys = key === null ? (this.predicted.get(sequence) ?? []) : [key];
    for (const it of keys) this.outdate(it, offset - keys.length, offset - 1);
  }

  noteLive(atMs: number): void {
    this.undoneBy = undefined;
    this.undoing = undefined;
    this.liveAtMs = atMs;
  }

  /** Takes the field of a `CopyChange`. Returns true if it tells of a further restore, after which offsets repeat. */
  noteRestore(restoredAt: number | undefined): boolean {
    if (restoredAt === undefined || restoredAt <= (this.restoredAt ?? -1)) return false;
    this.restoredAt = restoredAt;
    this.endAt(-2);
    return true;
  }

  /** A copy that was live on a later connection, and yet has a lower offset, shows a restore of which only other tabs have heard. */
  noteState(copy: 'head' | 'rows', { liveAt, lastOffset }: CopyChange): void {
    const before = this.#states[copy];
    if (liveAt === undefined || (before && liveAt < before.liveAt)) return;
    if (before && lastOffset < before.lastOffset) {
      if (liveAt === before.liveAt) return;
      this.endAt(lastOffset);
    }
    this.#states[copy] = { liveAt, lastOffset };
  }

  /** The server's log ends at this offset. So whatever lies behind it is from before a restore. */
  endAt(offset: number): void {
    const isLost = ({ rank }: { readonly rank: number }): boolean => rank >= offset + 1;
    const { size } = this.#floors;
    for (const [key, floor] of this.#floors) if (isLost(floor)) this.#floors.delete(key);
    this.#forgottenAt = Math.min(this.#forgottenAt, offset);
    this.#tiedAt = Math.min(this.#tiedAt, offset);
    this.ties.endAt(offset);
    // A past answer would disprove its own rows without their floors.
    if (this.#floors.size < size || this.#past.some(isLost)) this.#setPast([]);
  }

  #set(key: string, offset: number, rank: number): void {
    const floors = this.#floors;
    const before = floors.get(key);
    rank = Math.max(rank, before?.rank ?? -1);
    floors.delete(key);
    floors.set(key, { offset, rank, standing: before?.standing });
    if (floors.size <= FLOORS_MAX) return;
    this.#setPast([]);
    for (const [oldest, floor] of floors) {
      if (floors.size <= FLOORS_MAX / 2) break;
      floors.delete(oldest);
      this.#forgottenAt = Math.max(this.#forgottenAt, floor.offset);
    }
  }

  #setPast(past: Ranked[]): void {
    this.#past = past;
    this.#proofs = undefined;
  }
}

/** By the `shownOffsets` of a front, and then by lane, the least recently opened first. */
const all = /*@__PURE__*/ new WeakMap<object, Map<string, Floors>>();

export function floorsOf({ name, shownOffsets }: RoomContext, topic: AnyTopic): Floors {
  const byLane = all.get(shownOffsets) ?? new Map<string, Floors>();
  const lane = laneKeyOf({ room: name, topic: topic.name });
  const floors = byLane.get(lane) ?? new Floors(topic);
  all.set(shownOffsets, byLane);
  byLane.delete(lane);
  byLane.set(lane, floors);
  if (byLane.size > LANES_MAX) byLane.delete(byLane.keys().next().value!);
  return floors;
}

/** The answers that a tab follows for one topic in one room: when they open and close, and when a render takes their changes. */
import { mayHaveRowsOf } from '../../../queries/overlap.ts';
import { isWithin, wholeTable, type Selection } from '../../../queries/selection.ts';
import { tableOfKey } from '../../../queries/tables.ts';
import { chainIn, headOf, nameOf } from '../../../queries/virtual-topic.ts';
import type { Seed } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import { Timer } from '../../timer.ts';
import type { RoomContext } from '../lazy-store.ts';
import type { AnyTopic } from '../messages.ts';
import { Answer, type Taken } from './answer.ts';
import { asRanges, coveredBy, covers, isSettled, rangesUpTo, type Known } from './coverage.ts';
import type { Floors } from './floors.ts';
import { hasPlace, placeOf } from './proofs.ts';
import type { Searches } from './searches.ts';
import { datedOf } from './ties.ts';

/** Answers wait so long for each other, so that no mutation shows in part. */
const TOGETHER_MS = 1000;
/** So many answers that nobody uses stay open for others that are loading. */
const PARKED_MAX = 16;

/** Whether an answer tells that its ranges have had no other rows. */
export const isProof = (known: Known): boolean => !known.lacksRow && coveredBy(known).length > 0;

interface Host {
  readonly floors: Floors;
  readonly searches: Searches;
  /** It gets the keys of each answer that ends. */
  readonly released: Set<string>;
  /** The offset of the last render. */
  lastOffset(): number;
  onChange(): void;
}

export class OpenAnswers {
  /** By the name of their virtual topic. */
  readonly all = new Map<string, Answer>();
  readonly #room: RoomContext;
  readonly #topic: AnyTopic;
  readonly #host: Host;
  /** The names of the answers that nobody uses, the oldest first. Their rows may be on the screen for a query that is loading. */
  readonly #parked = new Set<string>();
  readonly #together: Timer;
  #isImpatient = false;

  constructor(room: RoomContext, topic: AnyTopic, host: Host) {
    this.#room = room;
    this.#topic = topic;
    this.#host = host;
    this.#together = new Timer(room.clock);
  }

  get hasParked(): boolean {
    return this.#parked.size > 0;
  }

  /** Without a selection it follows the head. The result ends that, and with `isSuperseded` removes the answer from the device. */
  use(selection?: Selection, seed?: Seed): (isSuperseded?: boolean) => void {
    const name = selection ? nameOf(this.#topic.name, selection) : headOf(this.#topic.name);
    const answer =
      this.all.get(name) ??
      new Answer(
        this.#room,
        this.#topic,
        name,
        selection ?? { ...wholeTable(''), limit: 0 },
        this.#host.floors,
        this.#host.onChange,
        seed,
      );
    this.all.set(name, answer);
    this.#parked.delete(name);
    if (seed) answer.isAskedAnew = false;
    answer.users++;
    this.#host.onChange();
    return (isSuperseded) => {
      if (--answer.users > 0) return;
      if (!isSuperseded && this.#hasAwaitedRows(answer)) this.#parked.add(name);
      else this.#close(name);
      if (isSuperseded)
        this.#room.wants.send({ type: 'superseded', room: this.#room.name, topic: name });
      this.closeParked();
      this.#host.onChange();
    };
  }

  get isOnline(): boolean {
    return this.#room.status().connection === 'online';
  }

  get head(): Answer {
    return this.all.get(headOf(this.#topic.name))!;
  }

  /**
   * Whether the connection has yet to bring the changes up to this offset. Live answers pass no floors, so they would take a list
   * back that has shown those changes from another source.
   */
  isLiveBefore(offset: number): boolean {
    const head = this.head as Answer | undefined;
    return !!head?.isLive && head.arrivedOffset < offset;
  }

  /** As `isLiveBefore`, but also while the first answers are on their way. */
  awaits(offset: number): boolean {
    const { latest, arrivedOffset = -1 } = (this.head as Answer | undefined) ?? {};
    return this.isOnline && !!latest && !latest.failure && arrivedOffset < offset;
  }

  /** Whether rows have arrived for an answer that is not live, and are too new to be shown yet. */
  #isAhead({ wasLive, latest, newestOffset, marks, rank }: Answer): boolean {
    // An answer that shows rows must not miss a change that takes them back.
    const isShown = rank === Infinity || marks.lastOffset >= 0;
    // A slow page gets past states from the server, which the head may never reach.
    if (wasLive || isShown || latest?.failure) return false;
    // Only preloaded rows have an offset without having been complete. Another store shows those meanwhile.
    return latest?.completeAtMs ? this.isLiveBefore(newestOffset) : this.awaits(newestOffset);
  }

  /** Returns the answers that have changed. `lastOffset` is that of the last render. */
  take(taken: Taken, lastOffset: number): Answer[] {
    const answers = [...this.all.values()];
    const isOneBehind = answers.some((it) => it.isBehind);
    // The head is the last to arrive of each change. An earlier server has none.
    // One that has been emptied will never reach the changes that wait for it.
    const { latest, arrivedOffset, marks } = this.head;
    const isHeadless = latest?.failure !== undefined || arrivedOffset < marks.lastOffset;
    const headOffset = isHeadless ? Infinity : arrivedOffset;
    const news: Answer[] = [];
    let isWaiting = false;
    for (const answer of answers) {
      if (answer.isChecking) {
        answer.endLive(taken.changed);
        continue;
      }
      if (this.#isAhead(answer)) continue;
      const followsHead = answer.rank === Infinity || (answer.isLive && this.head.isLive);
      const upTo =
        isOneBehind && answer.hasCaughtUp ? -Infinity : followsHead ? headOffset : Infinity;
      const before = answer.known;
      const rank = answer.rank < Infinity ? answer.rank : lastOffset;
      // After a restore, the updates in front of the last one can have offsets that the head will not reach.
      const takesAll = this.#isImpatient || answer.arrivedOffset <= upTo;
      if (!answer.take(taken, takesAll ? Infinity : upTo)) isWaiting = true;
      if (answer.known === before) continue;
      const hasMoved = before.last !== answer.known.last;
      if (
        hasMoved &&
        !taken.isRestored &&
        isProof(before) &&
        !covers([answer.known], before.selection, before.last)
      )
        this.#host.floors.addPast(before, rank);
      if (this.#isForeign(answer)) answer.known = { ...answer.known, isForeign: true };
      news.push(answer);
    }
    this.#isImpatient = false;
    if (!isWaiting) this.#together.clear();
    else if (!this.#together.isSet)
      this.#together.set(TOGETHER_MS, () => {
        this.#isImpatient = true;
        this.#host.onChange();
      });
    return news;
  }

  #hasAwaitedRows({ known, rows, rank, marks }: Answer): boolean {
    const head = this.head;
    // The other live answers have yet to get the change that this one has brought into their lists.
    const isAhead =
      rank === Infinity && head?.rank === rank && marks.lastOffset > head.marks.lastOffset;
    return rows.size > 0 && (isAhead || this.#isAwaited(known.selection));
  }

  /** Whether a query that is loading may show rows of this selection. */
  #isAwaited(selection: Selection): boolean {
    return [...this.all].some(([name, { users, rank, known: other }]) => {
      const isLoading = !isSettled(other) || this.#host.searches.isSearching(name);
      const isBehind = rank < Infinity && this.isOnline && !other.loading.error;
      return (
        users > 0 &&
        (isLoading || isBehind) &&
        other.selection.limit > 0 &&
        mayHaveRowsOf(other.selection, selection)
      );
    });
  }

  /** Whether a query that is not live may show this row. */
  isRowAwaited(row: CopiedRecord): boolean {
    return [...this.all.values()].some(
      ({ users, rank, known: { selection, loading } }) =>
        users > 0 &&
        rank < Infinity &&
        selection.limit > 0 &&
        !loading.error &&
        (chainIn(selection)
          ? tableOfKey(row.key) === selection.table
          : isWithin(selection.ranges, placeOf(this.#topic, selection, row))),
    );
  }

  closeParked(): void {
    for (const name of this.#parked)
      if (this.#parked.size > PARKED_MAX || !this.#hasAwaitedRows(this.all.get(name)!))
        this.#close(name);
    // The search of a count has rows, too.
    this.#host.searches.closeUnused(PARKED_MAX, (it) =>
      this.#isAwaited({ ...it, limit: Infinity }),
    );
  }

  #close(name: string): void {
    const answer = this.all.get(name)!;
    const { known, rank, rows } = answer;
    answer.close();
    if (isProof(known))
      this.#host.floors.addPast(
        known,
        rank < Infinity ? rank : this.#host.lastOffset(),
        rows.values(),
      );
    if (isProof(known) && answer.hasView) {
      const dated = datedOf(answer);
      const atMs = rank === Infinity ? answer.nowMs : dated.atMs;
      const offset = rank === Infinity ? this.#host.lastOffset() : dated.offset;
      this.#host.floors.ties.add({ ...dated, offset, atMs });
    }
    this.all.delete(name);
    this.#parked.delete(name);
    for (const key of answer.rows.keys()) this.#host.released.add(key);
    if (this.all.size === 0) this.#together.clear();
  }

  #isForeign({ known, rows, places, marks }: Answer): boolean {
    const { selection, last } = asRanges(known);
    if (selection.indexing !== 'output') return false;
    const ranges = rangesUpTo(selection, last);
    return [...rows.values()].some((row) => {
      // A later version from the device may well lie elsewhere.
      if (row.offset > marks.lastOffset || !hasPlace(this.#topic, selection, row)) return false;
      if (!places.has(row)) places.set(row, placeOf(this.#topic, selection, row));
      return !isWithin(ranges, places.get(row));
    });
  }
}

/** The answers that a tab follows for one topic in one room, and what it has found on the device, merged into one set of rows. */
import { mayHaveRowsOf } from '../../../queries/overlap.ts';
import { isWithin, wholeTable, type Selection } from '../../../queries/selection.ts';
import { SUMMARY_KEY, headOf, nameOf } from '../../../queries/virtual-topic.ts';
import type { Seed } from '../../link.ts';
import { laneKeyOf, type CopiedRecord, type StoredWrite } from '../../storage/format.ts';
import type { Layer, Records } from '../../store/overlay.ts';
import type { RecordStore } from '../../store/record-store.ts';
import { isSameRecord } from '../../store/same-record.ts';
import { Timer } from '../../timer.ts';
import type { RoomContext } from '../lazy-store.ts';
import type { AnyTopic } from '../messages.ts';
import { Answer, type Taken } from './answer.ts';
import { coveredBy, covers, isSettled, rangesUpTo, type Known, type Span } from './coverage.ts';
import { floorsOf, type Floors } from './floors.ts';
import { MergedRows, type Merged, type Sources } from './merged-rows.ts';
import { Proofs, hasPlace, placeOf, type Disprover } from './proofs.ts';
import type { Found } from './search.ts';
import { Searches } from './searches.ts';

/** Answers wait so long for each other, so that no mutation shows in part. */
const TOGETHER_MS = 1000;
/** So many answers that nobody uses stay open for others that are loading. */
const PARKED_MAX = 16;

type RowVersion = Pick<CopiedRecord, 'key' | 'offset'>;

/** A write whose prediction the store has dropped, because the server has dealt with it. */
interface Left extends Pick<Layer, 'written' | 'write'> {
  /** It lies behind the first of these offsets, and not behind the second. */
  readonly between: Span;
}

/** Whether an answer tells that its ranges have had no other rows. */
const isProof = (known: Known): boolean => !known.lacksRow && coveredBy(known).length > 0;

export class Answers {
  /** By the name of their virtual topic. */
  readonly all = new Map<string, Answer>();
  readonly searches: Searches;
  readonly floors: Floors;
  /** The keys of the rows that show the prediction of a write in `#unsettled`. */
  readonly inDoubt = new Set<string>();
  /** As of the last `merge`, with what the searches know. It is the same map until something changes. */
  known: ReadonlyMap<string, Known> = new Map();
  /** Those of the latest answer, so that no write is applied twice. */
  marks!: Answer['marks'];
  readonly #room: RoomContext;
  readonly #topic: AnyTopic;
  readonly onChange: () => void;
  /** The keys of the answers and searches that have ended since the last `merge`. */
  readonly #released = new Set<string>();
  /** The names of the answers that nobody uses, the oldest first. Their rows may be on the screen for a query that is loading. */
  readonly #parked = new Set<string>();
  readonly #merged: MergedRows;
  /** Of the preloaded answers since the last `merge`. Afterwards the floors stand for them. */
  readonly #preloaded: Disprover[] = [];
  /** The writes that the server has dealt with, while the tab has yet to hear whether it has accepted them. */
  #unsettled: Left[] = [];
  /** The rank of the rows that the live answers have had in the last render. */
  #liveRank = -1;
  #hadView: boolean | undefined;
  /** How far the tab had come at the last restore or deletion of the room. No row up to that offset is kept. */
  #emptiedAt = -1;
  readonly #together: Timer;
  #isDirty = true;
  #isImpatient = false;

  constructor(room: RoomContext, topic: AnyTopic, onChange: () => void) {
    this.#room = room;
    this.#topic = topic;
    this.floors = floorsOf(room, topic);
    this.#merged = new MergedRows(this.floors);
    this.#together = new Timer(room.clock);
    this.onChange = () => {
      this.#isDirty = true;
      onChange();
    };
    this.searches = new Searches(room, topic, this.#released, this.onChange);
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
        this.floors,
        this.onChange,
        seed,
      );
    this.all.set(name, answer);
    this.#parked.delete(name);
    answer.users++;
    this.onChange();
    return (isSuperseded) => {
      if (--answer.users > 0) return;
      if (!isSuperseded && this.#hasAwaitedRows(answer)) this.#parked.add(name);
      else this.#close(name);
      if (isSuperseded)
        this.#room.wants.send({ type: 'superseded', room: this.#room.name, topic: name });
      this.#closeParked();
      this.onChange();
    };
  }

  /**
   * Another store shows this preloaded answer. So from now on no list may show the earlier rows that it lacks, nor earlier versions
   * of its own rows. The latter holds even after a reload.
   */
  notePreloaded(known: Known, rows: readonly CopiedRecord[], hasView: boolean): void {
    // Only the clocks can order two answers with one offset.
    const hasLater = [...this.all.values()].some(
      ({ rank, known: { loading } }) =>
        rank === Infinity || (loading.completeAtMs ?? 0) > known.loading.completeAtMs!,
    );
    const rank = this.floors.addPreloaded(known, known.span[0], rows, hasView && !hasLater);
    const keys = new Set(rows.map(({ key }) => key!));
    const proofs = new Proofs(this.#topic, [{ known, rank }]);
    for (const key of keys) this.#released.add(key);
    this.#preloaded.push({
      against: (row, other) => (keys.has(row.key!) ? undefined : proofs.against(row, other)),
    });
    this.#report(rows.map(({ key, offset }) => ({ key, offset: offset - 1 })));
    this.onChange();
  }

  /** Adds the rows of a preloaded answer, until the result is called. */
  give(found: Found, hasView: boolean): () => void {
    this.#hadView = hasView;
    return this.searches.give(found);
  }

  /** The store has let go of its rows. */
  clear(): void {
    this.searches.closeUnused(0, () => false);
    this.#merged.clear();
    this.#unsettled = [];
    this.inDoubt.clear();
  }

  /** Takes what has arrived, and gives the store each row that may have changed. */
  merge(store: RecordStore<unknown>): void {
    this.#outdateUnderStripped(store);
    if (!this.#isDirty && this.#unsettled.length + this.#leaving(store).length === 0) return;
    this.#isDirty = false;
    const taken: Taken = { changed: new Set(), takenBack: [], outdated: [], isRestored: false };
    const { changed } = taken;
    const { floors } = this;
    const { lastOffset = -1, ownSequence = 0 } = this.marks ?? {};
    const { rank: headRank, marks: headMarks } = this.#head;
    const news = this.#take(taken, lastOffset);
    const headOffset = this.#head.marks.lastOffset;
    const isEmptied = taken.isRestored || headOffset < headMarks.lastOffset;
    if (isEmptied) this.#emptiedAt = lastOffset;
    const outdated = taken.outdated.concat(this.searches.take(changed));
    // A query begins its search when it has seen the news, and awaits rows from then on.
    if (news.length === 0) this.#closeParked();
    else if (this.#parked.size > 0 || this.searches.hasUnused) this.onChange();
    const answers = [...this.all.values()];
    const found = this.searches.found;
    const { writer = '' } = this.#room.mirror;
    const all = [...answers, ...found];
    const ownSequenceOf = (some: typeof all): number =>
      Math.max(...some.map(({ marks }) => (marks.writer === writer ? marks.ownSequence : 0)));
    // A search can be ahead of the live answers. After a restore, stored rows can even be ahead of the server.
    const live = answers.filter((it) => it.rank === Infinity);
    const present = live.length > 0 ? live : all;
    this.marks = {
      writer,
      lastOffset: Math.max(...present.map((it) => it.marks.lastOffset)),
      ownSequence: ownSequenceOf(present),
    };
    const late = answers.filter((it) => it.rank < Infinity && it.known.loading.completeAtMs);
    if (live.length > 0) for (const it of late) it.known = { ...it.known, isLate: true };
    if (this.#head.rank === Infinity && headRank < Infinity) floors.endAt(this.marks.lastOffset);
    const replaced = this.#keepAccepted(store, late, changed, lastOffset);
    const isServed = ({ key }: RowVersion): boolean =>
      answers.some(({ rank, rows }) => rank === Infinity && rows.has(key!));
    // Stored answers may have these rows as they were before.
    this.#report(
      replaced.filter((it) => !isServed(it)),
      true,
    );
    // Under a view, other sources must not bring back what the server has taken back.
    const hasView = this.#hasView;
    for (const { key, offset } of hasView && !taken.isRestored ? taken.takenBack : [])
      floors.outdate(key!, offset, Math.max(lastOffset, this.marks.lastOffset));
    const takenBack = new Set(taken.takenBack.map(({ key }) => key));
    const isOnline = this.#isOnline;
    const lastLiveRank = this.#liveRank;
    // After a restore, the live rows also have to outrank the sources that are from before it.
    this.#liveRank = Math.max(...all.map((it) => it.marks.lastOffset)) + 0.5;
    const preloaded = this.#preloaded.splice(0);
    let proofs: Disprover[] | undefined;
    const sources: Sources = {
      answers,
      found,
      proofs: () =>
        (proofs ??= [
          new Proofs(this.#topic, answers),
          ...found.map((it) => it.proofs),
          ...preloaded,
        ]),
      lastOffset: this.marks.lastOffset,
      liveRank: this.#liveRank,
      pending: this.#pendingUpTo(store, ownSequenceOf(all)),
      lastLive(key) {
        const row = store.confirmed(key);
        return row && row.offset >= 0 ? { row, rank: lastLiveRank, ownSequence } : undefined;
      },
      // No view can take back a kept row. The device's own writes tell it nothing new.
      mayKeep: ({ key, offset }) =>
        !takenBack.has(key) &&
        (offset < 0 ? !isEmptied : offset > this.#emptiedAt && !(hasView && isOnline)),
      isAwaited: (row) => this.#isRowAwaited(row),
    };
    for (const key of this.#merged.keysToDrop(sources)) changed.add(key);
    if (!this.#merged.isEmpty)
      for (const each of [
        new Proofs(this.#topic, news),
        ...this.searches.newProofs(),
        ...preloaded,
      ])
        for (const key of this.#merged.keysAgainst(each)) changed.add(key);
    this.#confirm(store, sources, changed, outdated);
    this.#report(outdated);
    // Sources from before a restore must leave no floors.
    if (floors.restoredAt && live.length > 0 && this.#liveRank > this.marks.lastOffset + 1)
      floors.endAt(this.marks.lastOffset);
    this.known = new Map([...this.all].map(([name, { known }]) => [name, known]));
    this.searches.addKnownTo(this.known as Map<string, Known>);
  }

  /** When the server is known to have had this version of a row. */
  spanOf(row: CopiedRecord): Span {
    let until = row.offset;
    for (const { rows, known } of this.all.values())
      if (isSameRecord(rows.get(row.key!), row)) until = Math.max(until, known.span[1]);
    for (const { rows } of this.searches.found) {
      const found = rows.get(row.key!);
      if (isSameRecord(found?.row, row)) until = Math.max(until, found!.until);
    }
    return [row.offset, until];
  }

  get #isOnline(): boolean {
    return this.#room.status().connection === 'online';
  }

  /** Without any sign of it, the tab assumes that there is one. */
  get #hasView(): boolean {
    const signs = [...this.all.values()].flatMap(({ known, hasView }) =>
      known.selection.limit > 0 ? (hasView ?? []) : [],
    );
    if (signs.length > 0) this.#hadView = signs.includes(true);
    // Until an answer has had a state, only the searched copies tell. One without a view may be of another table.
    else for (const { hasView } of this.searches.found) this.#hadView ||= hasView ?? this.#hadView;
    return this.#hadView ?? true;
  }

  get #head(): Answer {
    return this.all.get(headOf(this.#topic.name))!;
  }

  /** Returns the answers that have changed. `lastOffset` is that of the last render. */
  #take(taken: Taken, lastOffset: number): Answer[] {
    const answers = [...this.all.values()];
    const isOneBehind = answers.some((it) => it.isBehind);
    // The head is the last to arrive of each change. An earlier server has none.
    // One that has been emptied will never reach the changes that wait for it.
    const { latest, arrivedOffset, marks } = this.#head;
    const isHeadless = latest?.failure !== undefined || arrivedOffset < marks.lastOffset;
    const headOffset = isHeadless ? Infinity : arrivedOffset;
    const news: Answer[] = [];
    let isWaiting = false;
    for (const answer of answers) {
      if (answer.isChecking) {
        answer.endLive(taken.changed);
        continue;
      }
      const followsHead = answer.rank === Infinity || (answer.isLive && this.#head.isLive);
      const upTo =
        isOneBehind && answer.hasCaughtUp ? -Infinity : followsHead ? headOffset : Infinity;
      const before = answer.known;
      const rank = answer.rank < Infinity ? answer.rank : lastOffset;
      if (!answer.take(taken, this.#isImpatient ? Infinity : upTo)) isWaiting = true;
      if (answer.known === before) continue;
      const hasMoved = before.last !== answer.known.last;
      if (
        hasMoved &&
        !taken.isRestored &&
        isProof(before) &&
        !covers([answer.known], before.selection, before.last)
      )
        this.floors.addPast(before, rank);
      if (this.#isForeign(answer)) answer.known = { ...answer.known, isForeign: true };
      news.push(answer);
    }
    this.#isImpatient = false;
    if (!isWaiting) this.#together.clear();
    else if (!this.#together.isSet)
      this.#together.set(TOGETHER_MS, () => {
        this.#isImpatient = true;
        this.onChange();
      });
    return news;
  }

  /** Adds the versions that turn out to be outdated. */
  #confirm(
    store: RecordStore<unknown>,
    sources: Sources,
    changed: Set<string>,
    outdated: CopiedRecord[],
  ): void {
    const onOutdated = (row: CopiedRecord): void => {
      outdated.push(row);
      this.floors.outdate(row.key!, row.offset, sources.lastOffset);
    };
    const predictions = new Map<string, Merged>();
    for (const { written, write, between } of this.#unsettled)
      for (const [key, row] of written)
        predictions.set(key, { row, rank: between[1], ownSequence: write.sequence });
    for (const key of new Set([...changed, ...this.#released])) {
      if (key === SUMMARY_KEY) continue;
      let version = this.#merged.rowOf(key, sources, onOutdated);
      const prediction = predictions.get(key);
      this.inDoubt.delete(key);
      if (
        prediction &&
        version?.rank !== Infinity &&
        (version?.ownSequence ?? -1) < prediction.ownSequence
      ) {
        const { row, rank } = prediction;
        const isShown = row && sources.isAwaited(row) && !sources.proofs()[0]!.against(row, rank);
        if (isShown || version?.row) this.inDoubt.add(key);
        version = { ...prediction, row: isShown ? row : undefined };
      }
      // The sources that have this row are not complete with a prediction in its place, either.
      if (version && (version.row?.offset ?? -1) < 0) {
        for (const it of sources.answers)
          if (it.rows.has(key)) it.known = { ...it.known, lacksRow: true };
        this.searches.onLacking(key);
      }
      store.confirm(key, version?.row);
    }
    this.#released.clear();
  }

  #report(outdated: readonly RowVersion[], areOwn = false): void {
    const rows = outdated.flatMap(({ key, offset }) =>
      offset < 0 ? [] : [[key!, offset] as const],
    );
    const { name: room, wants } = this.#room;
    if (rows.length > 0)
      wants.send({ type: 'outdated', room, topic: this.#topic.name, rows, areOwn });
  }

  #hasAwaitedRows({ known, rows, rank, marks }: Answer): boolean {
    const head = this.#head;
    // The other live answers have yet to get the change that this one has brought into their lists.
    const isAhead =
      rank === Infinity && head?.rank === rank && marks.lastOffset > head.marks.lastOffset;
    return rows.size > 0 && (isAhead || this.#isAwaited(known.selection));
  }

  /** Whether a query that is loading may show rows of this selection. */
  #isAwaited(selection: Selection): boolean {
    return [...this.all].some(([name, { users, rank, known: other }]) => {
      const isLoading = !isSettled(other) || this.searches.isSearching(name);
      const isBehind = rank < Infinity && this.#isOnline && !other.loading.error;
      return (
        users > 0 &&
        (isLoading || isBehind) &&
        other.selection.limit > 0 &&
        mayHaveRowsOf(other.selection, selection)
      );
    });
  }

  /** Whether a query that is not live may show this row. */
  #isRowAwaited(row: CopiedRecord): boolean {
    return [...this.all.values()].some(
      ({ users, rank, known: { selection, loading } }) =>
        users > 0 &&
        rank < Infinity &&
        selection.limit > 0 &&
        !loading.error &&
        isWithin(selection.ranges, placeOf(this.#topic, selection, row)),
    );
  }

  #closeParked(): void {
    for (const name of this.#parked)
      if (this.#parked.size > PARKED_MAX || !this.#hasAwaitedRows(this.all.get(name)!))
        this.#close(name);
    // The search of a count has rows, too.
    this.searches.closeUnused(PARKED_MAX, (it) => this.#isAwaited({ ...it, limit: Infinity }));
  }

  #close(name: string): void {
    const answer = this.all.get(name)!;
    const { known, rank, rows } = answer;
    answer.close();
    if (isProof(known))
      this.floors.addPast(known, rank < Infinity ? rank : this.marks.lastOffset, rows.values());
    this.all.delete(name);
    this.#parked.delete(name);
    for (const key of answer.rows.keys()) this.#released.add(key);
    if (this.all.size === 0) this.#together.clear();
  }

  /**
   * The store is about to drop the predictions of some writes, which would undo them in the sources that are not live. Returns the
   * keys of those that were accepted, each with an offset in front of its write. `lastOffset` is that of the last render.
   */
  #keepAccepted(
    store: RecordStore<unknown>,
    late: readonly Answer[],
    changed: Set<string>,
    lastOffset: number,
  ): RowVersion[] {
    const rows: Records = new Map();
    for (const { written, write } of this.#leaving(store)) {
      this.#unsettled.push({ written, write, between: [lastOffset, this.marks.lastOffset] });
      for (const [key, row] of written) {
        const before = rows.has(key) ? rows.get(key) : store.confirmed(key);
        rows.set(key, row);
        changed.add(key);
        for (const answer of late) {
          const { selection } = answer.known;
          const isIn = (it: typeof row): number =>
            +isWithin(selection.ranges, placeOf(this.#topic, selection, it));
          if (selection.limit === 0 && answer.marks.ownSequence < write.sequence)
            answer.addToCount(isIn(row) - isIn(before));
        }
      }
    }
    const replaced: RowVersion[] = [];
    this.#unsettled = this.#unsettled.filter(({ written, write, between }) => {
      const present = this.#inOutbox(write);
      if (present && !present.outcome) return true;
      const { sequence, outcome } = present ?? write;
      const rank = outcome?.state === 'sent' ? outcome.offset : between[1];
      const keys = this.#keysOf({ written, write });
      // A mutation has the offset of its last record.
      const inFront = outcome?.state === 'sent' ? rank - keys.length : -1;
      const offset = Math.min(Math.max(between[0], inFront), rank - 1);
      for (const key of keys) {
        const row = written.get(key);
        changed.add(key);
        if (this.#room.mirror.refused.has(sequence) || this.floors.isAbove(key, rank)) continue;
        replaced.push({ key, offset });
        this.floors.outdate(key, offset, rank - 1);
        // It is a new record, so that its readers render when it is no longer in doubt.
        if (written.has(key))
          this.#merged.accept(key, { row: row && { ...row }, rank, ownSequence: sequence });
      }
      return false;
    });
    return replaced;
  }

  /**
   * After a deletion of the room or a restore, the outbox strips accepted writes of their content, which ends their predictions.
   * The rows that they have replaced must not show again, unless a live answer has them.
   */
  #outdateUnderStripped(store: RecordStore<unknown>): void {
    for (let layer, after = -Infinity; (layer = store.layers.scan({ after }, 1)[0]);) {
      after = layer.write.sequence;
      const write = this.#inOutbox(layer.write);
      if (write && !write.outcome) return;
      const { outcome } = write ?? layer.write;
      if (outcome?.state !== 'sent' || write?.body || this.#ifConfirmed(layer.write)) continue;
      for (const key of layer.written.keys()) {
        const row = store.confirmed(key);
        if (!row || row.offset >= outcome.offset) continue;
        this.floors.outdate(key, row.offset, this.marks.lastOffset + 0.5);
        this.#released.add(key);
        this.#isDirty = true;
      }
    }
  }

  /** The writes whose predictions this render drops. The server takes writes in their order, so these are the first. */
  #leaving({ layers }: RecordStore<unknown>): Pick<Layer, 'written' | 'write'>[] {
    const leaving: Pick<Layer, 'written' | 'write'>[] = [];
    for (let layer, after = -Infinity; (layer = layers.scan({ after }, 1)[0]);) {
      after = layer.write.sequence;
      if (this.#room.mirror.refused.has(after)) continue;
      const write = this.#ifConfirmed(layer.write);
      if (write) leaving.push({ written: layer.written, write });
      // A cancelled write has left the outbox, and later ones can pass it.
      else if (this.#inOutbox(layer.write)) break;
    }
    return leaving;
  }

  /** As in `Sources`. Only a source that is ahead of the live answers can contain a write that is still predicted. */
  #pendingUpTo({ layers }: RecordStore<unknown>, sequence: number): Map<string, number> {
    const pending = new Map<string, number>();
    const range = { after: this.marks.ownSequence, before: sequence + 1, isReversed: true };
    for (const { write, written } of sequence > range.after ? layers.scan(range) : [])
      if (!this.#ifConfirmed(write))
        for (const key of written.keys()) pending.set(key, write.sequence);
    return pending;
  }

  /** A call that has no prediction now may have had one before. */
  #keysOf({ written, write }: Pick<Layer, 'written' | 'write'>): readonly string[] {
    if (write.key !== null) return [write.key];
    return written.size > 0
      ? [...written.keys()]
      : (this.floors.predicted.get(write.sequence) ?? []);
  }

  #inOutbox(write: StoredWrite): StoredWrite | undefined {
    return this.#room.mirror.lanes.all.get(laneKeyOf(write))?.get(write.sequence);
  }

  /** Returns the write as the outbox has it now, if the tab takes it for confirmed. */
  #ifConfirmed(known: StoredWrite): StoredWrite | undefined {
    const present = this.#inOutbox(known);
    const { sequence, outcome } = present ?? known;
    // The outbox lets go of a write when the head has it, although the head may still wait here for other answers.
    const offset = Math.max(this.marks.lastOffset, present ? -1 : this.#head.arrivedOffset);
    const isConfirmed =
      sequence <= this.marks.ownSequence || (outcome?.state === 'sent' && outcome.offset <= offset);
    return isConfirmed ? (present ?? known) : undefined;
  }

  #isForeign({ known: { selection, last }, rows, places, marks }: Answer): boolean {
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

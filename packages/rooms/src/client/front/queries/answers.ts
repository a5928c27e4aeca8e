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
import { BorrowedRows } from './borrowed-rows.ts';
import { isSettled, rangesUpTo, type Known, type Span } from './coverage.ts';
import { MergedRows } from './merged-rows.ts';
import { Proofs, hasPlace, placeOf, type Disprover } from './proofs.ts';
import type { Found } from './search.ts';
import { Searches } from './searches.ts';

/** Answers wait so long for each other, so that no mutation shows in part. */
const TOGETHER_MS = 1000;
/** So many answers that nobody uses stay open for others that are loading. */
const PARKED_MAX = 16;
/** Of so many rows the tab remembers the last change, also when no answer has them any more. */
const CHANGES_MAX = 10_000;

type RowVersion = Pick<CopiedRecord, 'key' | 'offset'>;

export class Answers {
  /** By the name of their virtual topic. */
  readonly all = new Map<string, Answer>();
  readonly searches: Searches;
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
  readonly #merged = new MergedRows();
  readonly #borrowed = new BorrowedRows();
  /** By key, the least recent first: the versions in front of this offset are older than what the tab has shown. */
  readonly #changedAt = new Map<string, number>();
  /** The highest offset that `#changedAt` has forgotten. */
  #forgottenAt = -1;
  readonly #together: Timer;
  #isDirty = true;
  #isImpatient = false;

  constructor(room: RoomContext, topic: AnyTopic, onChange: () => void) {
    this.#room = room;
    this.#topic = topic;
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

  /** Adds the rows of a preloaded answer, until the result is called. */
  give(selection: Selection, found: Found, hasView: boolean): () => void {
    const end = this.searches.give(selection, found);
    return () => {
      for (const [key, version] of found.rows) this.#borrowed.add(key, { ...version, hasView });
      end();
    };
  }

  /** Takes what has arrived, and gives the store each row that may have changed. */
  merge(store: RecordStore<unknown>): void {
    if (!this.#isDirty && this.#leaving(store).length === 0) return;
    this.#isDirty = false;
    const taken: Taken = { changed: new Set(), replaced: new Set(), outdated: [], left: new Map() };
    const { changed } = taken;
    const lastOffset = this.marks?.lastOffset ?? -1;
    const headOffset = this.#head.marks.lastOffset;
    const news = this.#take(taken);
    const isTakenBack = taken.replaced.size > 0 || this.#head.marks.lastOffset < headOffset;
    if (isTakenBack) this.searches.forgetAccepted();
    for (const [key, version] of taken.left)
      this.#borrowed.add(key, {
        ...version,
        rank: version.rank < Infinity ? version.rank : lastOffset + 0.5,
      });
    const outdated = taken.outdated.concat(this.searches.take(changed));
    // A query begins its search when it has seen the news, and awaits rows from then on.
    if (news.length === 0) this.#closeParked();
    else if (this.#parked.size > 0 || this.searches.hasUnused) this.onChange();
    const answers = [...this.all.values()];
    const found = this.searches.found;
    const { writer = '' } = this.#room.mirror;
    const allMarks = [...answers, ...found].map(({ marks }) => marks);
    // After a restore, stored rows can have higher offsets than the writes that are still to come back.
    const present =
      this.#head.rank === Infinity
        ? answers.filter((it) => it.rank === Infinity)
        : [...answers, ...found];
    this.marks = {
      writer,
      lastOffset: Math.max(...present.map((it) => it.marks.lastOffset)),
      ownSequence: Math.max(...allMarks.map((it) => (it.writer === writer ? it.ownSequence : 0))),
    };
    const late = answers.filter((it) => it.rank < Infinity && it.known.loading.completeAtMs);
    if (this.#head.rank === Infinity)
      for (const it of late) it.known = { ...it.known, isLate: true };
    const replaced = this.#keepAccepted(store, late, changed, lastOffset);
    const isServed = ({ key }: RowVersion): boolean =>
      answers.some(({ rank, rows }) => rank === Infinity && rows.has(key!));
    // Stored answers may have these rows as they were before.
    this.#report(
      replaced.filter((it) => !isServed(it)),
      true,
    );
    if (isTakenBack) this.#merged.forgetOffsets();
    const isAwaited = (row: CopiedRecord): boolean => !isTakenBack && this.#isRowAwaited(row);
    this.#borrowed.prune(this.#isOnline, isAwaited, this.#released);
    if (this.#isOnline) for (const key of this.#merged.unchecked) this.#released.add(key);
    for (const key of taken.replaced) this.#merged.forget(key);
    if (!this.#merged.isEmpty)
      for (const proofs of [new Proofs(this.#topic, news), ...this.searches.newProofs()])
        for (const key of this.#merged.keysAgainst(proofs)) changed.add(key);
    this.#confirm(store, changed, outdated);
    this.#report(outdated);
    this.known = new Map([...this.all].map(([name, { known }]) => [name, known]));
    this.searches.addKnownTo(this.known as Map<string, Known>);
  }

  /** Whether the tab has shown that a row of an answer with this offset has changed since, or may have. */
  hasSeenLater({ key, offset }: CopiedRecord, lastOffset: number): boolean {
    const changedAt = this.#changedAt.get(key!);
    return changedAt === undefined ? this.#forgottenAt > lastOffset : changedAt > offset;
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

  get #head(): Answer {
    return this.all.get(headOf(this.#topic.name))!;
  }

  /** Returns the answers that have changed. */
  #take(taken: Taken): Answer[] {
    const answers = [...this.all.values()];
    const isOneBehind = answers.some((it) => it.isBehind);
    // The head is the last to arrive of each change. An earlier server has none.
    const headOffset = this.#head.latest?.failure ? Infinity : this.#head.arrivedOffset;
    const news: Answer[] = [];
    let isWaiting = false;
    for (const answer of answers) {
      if (answer.isChecking) continue;
      const upTo =
        answer.rank === Infinity
          ? headOffset
          : isOneBehind && answer.hasCaughtUp
            ? -Infinity
            : Infinity;
      const before = answer.known;
      if (!answer.take(taken, this.#isImpatient ? Infinity : upTo)) isWaiting = true;
      if (answer.known === before) continue;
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
  #confirm(store: RecordStore<unknown>, changed: Set<string>, outdated: CopiedRecord[]): void {
    const answers = [...this.all.values()];
    const { found } = this.searches;
    let all: Disprover[] | undefined;
    const proofs = (): Disprover[] =>
      (all ??= [new Proofs(this.#topic, answers), ...found.map((it) => it.proofs)]);
    const sources = {
      answers,
      found,
      borrowed: this.#borrowed.all,
      proofs,
      liveRank: Math.max(...[...answers, ...found].map((it) => it.marks.lastOffset)) + 0.5,
      isOnline: this.#isOnline,
    };
    const onOutdated = (row: CopiedRecord): void => {
      outdated.push(row);
      this.#noteChange(row.key!, row.offset + 1);
      if (row.offset >= 0) this.#merged.raiseFloor(row.key!, row.offset + 1, this.marks.lastOffset);
    };
    for (const key of new Set([...changed, ...this.#released])) {
      if (key === SUMMARY_KEY) continue;
      const version = this.#merged.rowOf(key, sources, onOutdated);
      const before = version || !changed.has(key) ? undefined : store.confirmed(key);
      // Answers that are only stored may have it, too.
      if (before && proofs()[0]!.against(before, Number.MAX_VALUE) !== undefined)
        onOutdated(before);
      if (version?.row) this.#noteChange(key, version.row.offset);
      for (const it of version && !version.row ? answers : [])
        if (it.rows.has(key)) it.known = { ...it.known, lacksRow: true };
      if (version && !version.row) this.searches.onLacking(key);
      store.confirm(key, version?.row);
    }
    this.#released.clear();
  }

  #noteChange(key: string, offset: number): void {
    const changes = this.#changedAt;
    if (offset <= (changes.get(key) ?? -1)) return;
    changes.delete(key);
    changes.set(key, offset);
    if (changes.size <= CHANGES_MAX) return;
    for (const [oldest, at] of changes) {
      if (changes.size <= CHANGES_MAX / 2) break;
      changes.delete(oldest);
      this.#forgottenAt = Math.max(this.#forgottenAt, at);
    }
  }

  #report(outdated: readonly RowVersion[], areOwn = false): void {
    const rows = outdated.flatMap(({ key, offset }) =>
      offset < 0 ? [] : [[key!, offset] as const],
    );
    const { name: room, wants } = this.#room;
    if (rows.length > 0)
      wants.send({ type: 'outdated', room, topic: this.#topic.name, rows, areOwn });
  }

  #hasAwaitedRows({ known, rows }: Answer): boolean {
    return rows.size > 0 && this.#isAwaited(known.selection);
  }

  /** Whether a query that is loading may show rows of this selection. */
  #isAwaited(selection: Selection): boolean {
    return [...this.all].some(([name, { users, rank, known: other }]) => {
      const isLoading = !isSettled(other) || this.searches.isSearching(name);
      const isBehind = rank < Infinity && this.#isOnline && !other.loading.error;
      const isWaiting = isLoading || (isBehind && other.loading.completeAtMs !== undefined);
      return (
        users > 0 &&
        isWaiting &&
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
    answer.close();
    this.all.delete(name);
    this.#parked.delete(name);
    for (const key of answer.rows.keys()) this.#released.add(key);
    if (this.all.size === 0) this.#together.clear();
  }

  /**
   * The store is about to drop the predictions of these writes, which would undo them in the late answers and the found rows.
   * Returns their keys, each with an offset in front of its write. `lastOffset` is that of the last render.
   */
  #keepAccepted(
    store: RecordStore<unknown>,
    late: readonly Answer[],
    changed: Set<string>,
    lastOffset: number,
  ): RowVersion[] {
    const replaced: RowVersion[] = [];
    const rows: Records = new Map();
    for (const { written, write } of this.#leaving(store))
      for (const [key, row] of written) {
        const before = rows.has(key) ? rows.get(key) : store.confirmed(key);
        const { sequence, outcome } = write;
        rows.set(key, row);
        changed.add(key);
        for (const answer of late) {
          const { selection } = answer.known;
          const isIn = (it: typeof row): boolean =>
            isWithin(selection.ranges, placeOf(this.#topic, selection, it));
          if (answer.marks.ownSequence < sequence) answer.patch(key, row, isIn(before), isIn(row));
        }
        const rank = outcome?.state === 'sent' ? outcome.offset : this.marks.lastOffset;
        // A mutation has the offset of its last record.
        const inFront = outcome?.state === 'sent' ? outcome.offset - written.size : -1;
        replaced.push({ key, offset: Math.max(lastOffset, inFront) });
        this.searches.patch(key, { row, rank, until: rank, ownSequence: sequence });
        this.#borrowed.patch(key, { row, rank });
      }
    return replaced;
  }

  /** The accepted writes whose predictions this render drops. The server takes writes in their order, so these are the first. */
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

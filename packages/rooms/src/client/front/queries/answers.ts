/** The answers that a tab follows for one topic in one room, and what it has found on the device, merged into one set of rows. */
import type { Selection } from '../../../queries/selection.ts';
import { SUMMARY_KEY } from '../../../queries/virtual-topic.ts';
import type { Seed } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { RecordStore } from '../../store/record-store.ts';
import { isSameRecord } from '../../store/same-record.ts';
import type { Standing } from '../../undone.ts';
import type { RoomContext } from '../lazy-store.ts';
import type { AnyTopic } from '../messages.ts';
import type { Corrections } from '../shown-offsets.ts';
import { AcceptedWrites, type RowVersion } from './accepted-writes.ts';
import type { Answer, Taken } from './answer.ts';
import type { Known, Span } from './coverage.ts';
import { floorsOf, type Floors } from './floors.ts';
import { MergedRows, type Merged, type Sources } from './merged-rows.ts';
import { OpenAnswers, isProof } from './open-answers.ts';
import { Proofs, type Disprover } from './proofs.ts';
import type { Found } from './search.ts';
import { Searches } from './searches.ts';
import { datedOf, lacks, type PreloadedAnswer } from './ties.ts';

/** At most so many preloaded answers wait for the live ones. Those from before a restore would wait for ever. */
const UNNOTED_MAX = 16;

export class Answers {
  /** By the name of their virtual topic. */
  readonly all: ReadonlyMap<string, Answer>;
  readonly searches: Searches;
  readonly floors: Floors;
  /** The keys of the rows that show the prediction of a write whose outcome has yet to arrive. */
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
  readonly #open: OpenAnswers;
  readonly #merged: MergedRows;
  readonly #accepted: AcceptedWrites;
  /** Of the preloaded answers since the last `merge`. Afterwards the floors stand for them. */
  readonly #preloaded: Disprover[] = [];
  /** The preloaded answers that wait until the live answers have caught up with them, or the page is offline. */
  readonly #unnoted: (readonly [PreloadedAnswer, hasView: boolean])[] = [];
  /** The rank of the rows that the live answers have had in the last render. */
  #liveRank = -1;
  #hadView: boolean | undefined;
  /** How far the tab had come at the last restore or deletion of the room. No row up to that offset is kept. */
  #emptiedAt = -1;
  /** The `rows` of the sources that it had then. */
  readonly #suspects = new WeakSet<object>();
  #isDirty = true;

  constructor(room: RoomContext, topic: AnyTopic, onChange: () => void) {
    this.#room = room;
    this.#topic = topic;
    this.floors = floorsOf(room, topic);
    this.#merged = new MergedRows(this.floors);
    this.onChange = () => {
      this.#isDirty = true;
      onChange();
    };
    this.searches = new Searches(room, topic, this.#released, this.onChange);
    this.#open = new OpenAnswers(room, topic, {
      floors: this.floors,
      searches: this.searches,
      released: this.#released,
      lastOffset: () => this.marks.lastOffset,
      onChange: this.onChange,
    });
    this.all = this.#open.all;
    this.#accepted = new AcceptedWrites(room, topic, {
      floors: this.floors,
      merged: this.#merged,
      marks: () => this.marks,
      headOffset: () => this.#open.head.arrivedOffset,
    });
  }

  /** As in `OpenAnswers`. */
  use(selection?: Selection, seed?: Seed): (isSuperseded?: boolean) => void {
    return this.#open.use(selection, seed);
  }

  /**
   * Another store shows this preloaded answer. So from now on no list may show the earlier rows that it lacks, nor earlier versions
   * of its own rows. The latter holds even after a reload.
   */
  notePreloaded(preloaded: PreloadedAnswer, hasView: boolean): void {
    this.#unnoted.push([preloaded, hasView]);
    this.#noteUnlessAhead();
    this.onChange();
  }

  /** As in `OpenAnswers`. */
  awaits(offset: number): boolean {
    return this.#open.awaits(offset);
  }

  #noteUnlessAhead(): void {
    for (const [at, each] of this.#unnoted.splice(0).reverse().entries()) {
      const [preloaded, hasView] = each;
      if (at < UNNOTED_MAX && this.awaits(preloaded.offset)) this.#unnoted.unshift(each);
      else this.#note(preloaded, hasView);
    }
  }

  #note(preloaded: PreloadedAnswer, hasView: boolean): void {
    const { known, offset, atMs, rows, keys } = preloaded;
    const rank = this.floors.addPreloaded(known, offset, rows, hasView);
    if (hasView) this.floors.ties.add(preloaded);
    const proofs = new Proofs(this.#topic, [{ known, rank }]);
    for (const key of keys.keys()) this.#released.add(key);
    this.#preloaded.push({
      against: (row, other) => (keys.has(row.key!) ? undefined : proofs.against(row, other)),
    });
    const outdated = rows.map((row) => {
      const timestampMs = hasView ? undefined : row.timestampMs;
      const standing = { offset: row.offset, timestampMs, until: offset, atMs };
      this.floors.noteStanding(row.key!, standing);
      return { key: row.key, offset: row.offset - 1, standing };
    });
    this.#report(outdated);
  }

  /** As in `RowsStore`. */
  review(): void {
    for (const { rows } of [...this.all.values(), ...this.searches.found])
      for (const key of rows.keys()) this.#released.add(key);
    for (const key of this.#merged.keys()) this.#released.add(key);
    this.onChange();
  }

  /** Adds the rows of a preloaded answer, until the result is called. */
  give(found: Found, hasView: boolean): () => void {
    this.#hadView = hasView;
    const end = this.searches.give(found);
    if (this.floors.undoneBy) this.searches.setAside(this.floors.undoneBy);
    return end;
  }

  /**
   * If a preloaded answer is from after a restore, the tab's rows would outrank its own. So the tab does without the earlier ones
   * until the server has answered. Returns whether that begins now.
   */
  #setAside(): boolean {
    const { floors } = this;
    const preloaded = floors.undoneBy ? undefined : floors.undoing?.();
    if (preloaded === undefined) return false;
    floors.undoneBy = preloaded;
    floors.endAt(-2);
    for (const source of [...this.all.values(), this.searches]) source.setAside(preloaded);
    return true;
  }

  #forgetMerged(changed: Set<string>): void {
    for (const key of this.#merged.keys()) changed.add(key);
    this.#merged.clear();
    this.searches.repeat();
  }

  /** The store has let go of its rows. */
  clear(): void {
    this.#noteUnlessAhead();
    this.searches.closeUnused(0, () => false);
    this.#merged.clear();
    this.#accepted.clear();
    this.inDoubt.clear();
  }

  /** Takes what has arrived, and gives the store each row that may have changed. */
  merge(store: RecordStore<unknown>): void {
    const stripped = this.#accepted.outdateUnderStripped(store);
    for (const key of stripped) this.#released.add(key);
    if (!this.#isDirty && stripped.length === 0 && !this.#accepted.hasWork(store)) return;
    const isUndone = this.#setAside();
    this.#isDirty = false;
    this.#noteUnlessAhead();
    const taken: Taken = { changed: new Set(), takenBack: [], outdated: [], isRestored: isUndone };
    const { changed } = taken;
    const { floors } = this;
    const { lastOffset = -1, ownSequence = 0 } = this.marks ?? {};
    const { rank: headRank, marks: headMarks } = this.#open.head;
    const news = this.#open.take(taken, lastOffset);
    const headOffset = this.#open.head.marks.lastOffset;
    store.erasedAt = this.#open.head.erasedAt;
    const isEmptied = taken.isRestored || headOffset < headMarks.lastOffset;
    if (isEmptied) this.#emptiedAt = lastOffset;
    if (isUndone) this.#forgetMerged(changed);
    const isAhead = (offset: number): boolean => this.#open.isLiveBefore(offset);
    const outdated = taken.outdated.concat(this.searches.take(changed, isAhead));
    // A query begins its search when it has seen the news, and awaits rows from then on.
    if (news.length === 0) this.#open.closeParked();
    else if (this.#open.hasParked || this.searches.hasUnused) this.onChange();
    const answers = [...this.all.values()];
    const found = this.searches.found;
    const { writer = '' } = this.#room.mirror;
    const all = [...answers, ...found];
    for (const { rows } of isEmptied ? all : []) this.#suspects.add(rows);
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
    if (this.#open.head.rank === Infinity && headRank < Infinity) {
      floors.endAt(this.marks.lastOffset);
      floors.noteLive(this.#open.head.knownAtMs);
    }
    const replaced = this.#accepted.keep(store, late, changed, lastOffset);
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
    if (hasView) this.#settleTies(answers, found, changed);
    // An answer from before a deletion takes back only its own versions. A view hides the later ones, too.
    const takenBack = new Map<string | null, number>();
    for (const { key, offset } of taken.takenBack)
      takenBack.set(key, hasView ? Infinity : Math.max(offset, takenBack.get(key) ?? -1));
    const isOnline = this.#open.isOnline;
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
      pending: this.#accepted.pendingUpTo(store, ownSequenceOf(all)),
      lastLive(key) {
        const row = isUndone ? undefined : store.confirmed(key);
        return row && row.offset >= 0 ? { row, rank: lastLiveRank, ownSequence } : undefined;
      },
      // No view can take back a kept row. The device's own writes tell it nothing new.
      mayKeep: ({ key, offset }) =>
        offset > (takenBack.get(key) ?? -Infinity) &&
        (offset < 0 ? !isEmptied : offset > this.#emptiedAt && !(hasView && isOnline)),
      isAwaited: (row) => this.#open.isRowAwaited(row),
      onDropped: (row) => this.#doubtWithout(row, hasView && isOnline ? late : []),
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
    if (this.#emptiedAt >= 0) this.#reviewSuspects(answers, found);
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

  /** Leaves out the preloaded rows that later answers lack, and marks the answers that may lack a revealed row (ties.ts). */
  #settleTies(answers: readonly Answer[], found: readonly Found[], changed: Set<string>): void {
    const { floors } = this;
    const given = found.flatMap(({ preloaded }) => preloaded ?? []);
    for (const preloaded of given) {
      const { offset, atMs, rows } = preloaded;
      const isLackedLater = (row: CopiedRecord): boolean =>
        found.some((it) => (it.lackedAtMs?.(row, offset) ?? 0) > atMs);
      const hidden = floors.ties.hiddenSince(preloaded, answers);
      for (const row of [...hidden, ...rows.filter(isLackedLater)]) {
        if (floors.rejects(row, offset)) continue;
        floors.outdate(row.key!, row.offset, offset);
        changed.add(row.key!);
      }
      this.searches.doubt((it) => rows.some((row) => it.lackedAtMs?.(row, offset) !== undefined));
    }
    for (const answer of answers) {
      if (answer.rank === Infinity || !isProof(answer.known)) continue;
      const stored = datedOf(answer);
      const lacksRowOf = ({ offset, rows }: PreloadedAnswer): boolean =>
        offset === stored.offset && rows.some((row) => lacks(this.#topic, stored, row));
      if (!answer.wasLive && (floors.ties.hasMoreThan(stored) || given.some(lacksRowOf)))
        answer.known = { ...answer.known, lacksRow: true };
    }
  }

  /** The view may have revealed the row since an answer that lacks it, whatever their offsets (ties.ts). */
  #doubtWithout(row: CopiedRecord, answers: readonly Answer[]): void {
    for (const it of answers)
      if (lacks(this.#topic, datedOf(it), row)) it.known = { ...it.known, lacksRow: true };
  }

  /** Sources from before a restore or a deletion end sooner or later. From then on, rows with earlier offsets may be kept again. */
  #reviewSuspects(answers: readonly Answer[], found: readonly Found[]): void {
    const isHeadLive = this.#open.head.rank === Infinity;
    const behind = answers.filter(({ rank }) => rank < Infinity || !isHeadLive);
    if (![...behind, ...found].some(({ rows }) => rows.size > 0 && this.#suspects.has(rows)))
      this.#emptiedAt = -1;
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
    const predictions = this.#accepted.predictions();
    const lane = { room: this.#room.name, topic: this.#topic.name };
    const corrections = this.#room.shownOffsets.correctionsOf(lane);
    for (const key of new Set([...changed, ...this.#released])) {
      if (key === SUMMARY_KEY) continue;
      const mayBeErased = this.#merged.rankOf(key) < store.erasedAt;
      let version = this.#merged.rowOf(key, sources, onOutdated);
      if (corrections && version?.row) version = this.#corrected(version, corrections, sources);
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
      // The head has told of that erasure already, so the store would keep the row in place of a newer one.
      if (mayBeErased && !isSameRecord(store.confirmed(key), version?.row))
        store.confirm(key, undefined);
      store.confirm(key, version?.row);
    }
    this.#released.clear();
  }

  /** A source whose row has to be corrected is not complete. */
  #corrected(version: Merged, corrections: Corrections, sources: Sources): Merged {
    const row = version.row!;
    const key = row.key!;
    if (version.rank === Infinity) {
      corrections.settle(row, sources.lastOffset);
      return version;
    }
    const holders = sources.answers.filter(({ rows }) => isSameRecord(rows.get(key), row));
    const found = sources.found.flatMap(({ rows }) => rows.get(key) ?? []);
    const atMs = Math.max(
      ...holders.map(({ viewedAtMs }) => viewedAtMs ?? Infinity),
      ...found.map((it) => (isSameRecord(it.row, row) ? it.atMs : 0)),
    );
    const corrected = corrections.correct(row, Math.floor(version.rank), atMs);
    if (corrected === row) return version;
    for (const it of holders) it.known = { ...it.known, isLate: true };
    this.searches.onLacking(key);
    return { ...version, row: corrected };
  }

  #report(outdated: readonly (RowVersion & { standing?: Standing })[], areOwn = false): void {
    const rows = outdated.flatMap(({ key, offset, standing }) =>
      offset < 0 && !standing ? [] : [[key!, offset, standing] as const],
    );
    const { name: room, wants } = this.#room;
    if (rows.length > 0)
      wants.send({ type: 'outdated', room, topic: this.#topic.name, rows, areOwn });
  }
}

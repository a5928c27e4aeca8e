/** The answers that a tab follows for one topic in one room, merged into one set of rows. */
import { placeIn } from '../../../queries/selected-rows.ts';
import { isWithin, wholeTable, type Selection } from '../../../queries/selection.ts';
import { SUMMARY_KEY, headOf, nameOf } from '../../../queries/virtual-topic.ts';
import type { Seed } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { RoomStorage } from '../../storage/storage.ts';
import { Timer } from '../../timer.ts';
import type { RoomContext } from '../lazy-store.ts';
import type { AnyTopic } from '../messages.ts';
import { Answer } from './answer.ts';
import { coveredBy, isSameIndex, isSettled, type Known } from './coverage.ts';
import { mayHaveRowsOf, storedSelections } from './stored-answers.ts';

/** Answers wait so long for each other, so that no mutation shows in part. */
const TOGETHER_MS = 1000;
/** For one selection, and in all. Each becomes a request when the connection returns. */
const BORROWED_AT_ONCE_MAX = 16;
const BORROWED_MAX = 64;

export class Answers {
  /** By the name of their virtual topic. */
  readonly all = new Map<string, Answer>();
  /** As of the last `merge`. It is the same map until an answer changes. */
  known: ReadonlyMap<string, Known> = new Map();
  readonly #room: RoomContext;
  readonly #storage: RoomStorage;
  readonly #topic: AnyTopic;
  readonly #onChange: () => void;
  readonly #changed = new Set<string>();
  readonly #together: Timer;
  /** The stored answers that are open only because others lack rows, each with its release. */
  readonly #borrowed = new Map<string, () => void>();
  /** The selections for which the storage is being searched, and the names of all for which it was. */
  readonly #sought: Selection[] = [];
  readonly #searched = new Set<string>();
  #isDirty = true;
  #isImpatient = false;

  constructor(room: RoomContext, storage: RoomStorage, topic: AnyTopic, onChange: () => void) {
    this.#room = room;
    this.#storage = storage;
    this.#topic = topic;
    this.#together = new Timer(room.clock);
    this.#onChange = () => {
      this.#isDirty = true;
      onChange();
    };
  }

  /** Whether more is about to come from the storage. */
  get isSearching(): boolean {
    return (
      this.#sought.length > 0 ||
      [...this.#borrowed.keys()].some((name) => !isSettled(this.known.get(name)))
    );
  }

  /** Without a selection it follows the head. The result ends that. */
  use(selection?: Selection, seed?: Seed): () => void {
    const name = selection ? nameOf(this.#topic.name, selection) : headOf(this.#topic.name);
    const answer =
      this.all.get(name) ??
      new Answer(
        this.#room,
        name,
        selection ?? { ...wholeTable(''), limit: 0 },
        this.#onChange,
        seed,
      );
    this.all.set(name, answer);
    answer.users++;
    this.#onChange();
    return () => {
      if (--answer.users > 0) return;
      answer.wanted.release();
      this.all.delete(name);
      for (const key of answer.rows.keys()) this.#changed.add(key);
      if (this.all.size === 0) this.#together.clear();
      this.#onChange();
    };
  }

  /** Without a connection, it opens the stored answers that may have rows of a selection. */
  borrowFor(selection: Selection): void {
    const [room, searched, { name: topic }] = [this.#room, this.#searched, this.#topic];
    if (room.status().connection === 'online' || searched.has(nameOf(topic, selection))) return;
    searched.add(nameOf(topic, selection));
    if (this.#sought.push(selection) > 1) return;
    void storedSelections(this.#storage, { room: room.name, topic })
      .catch((error: unknown) => (this.all.size > 0 && room.report(error), []))
      .then((stored) => {
        const found = this.#sought
          .splice(0)
          .flatMap((wanted) =>
            stored.filter((it) => mayHaveRowsOf(wanted, it)).slice(0, BORROWED_AT_ONCE_MAX),
          );
        for (const it of this.#searched.size > 0 ? new Set(found) : []) this.#borrow(it);
        this.#onChange();
      });
  }

  returnBorrowed(): void {
    this.#searched.clear();
    for (const name of this.#borrowed.keys()) this.#return(name);
  }

  /** Takes what has arrived, and calls `confirm` for each row that may have changed. */
  merge(confirm: (key: string, row: CopiedRecord | undefined) => void): void {
    if (!this.#isDirty) return;
    this.#isDirty = false;
    const [answers, changed] = [[...this.all.values()], this.#changed];
    const isOneBehind = answers.some((it) => it.isBehind);
    // The head is the last to arrive of each change. An earlier server has none.
    const head = this.all.get(headOf(this.#topic.name))!;
    const headOffset = head.latest?.failure ? Infinity : head.arrivedOffset;
    const news: Answer[] = [];
    let isWaiting = false;
    for (const answer of answers) {
      const upTo =
        answer.rank === Infinity
          ? headOffset
          : isOneBehind && answer.hasCaughtUp
            ? -Infinity
            : Infinity;
      const before = answer.known;
      if (!answer.take(changed, this.#isImpatient ? Infinity : upTo)) isWaiting = true;
      if (answer.known !== before) news.push(answer);
    }
    this.#isImpatient = false;
    if (!isWaiting) this.#together.clear();
    else if (!this.#together.isSet)
      this.#together.set(TOGETHER_MS, () => {
        this.#isImpatient = true;
        this.#onChange();
      });
    for (const { rank, rows } of answers)
      for (const [key, row] of rank < Infinity ? rows : [])
        if (this.#isDisproved(row, rank, news)) changed.add(key);
    answers.sort((one, other) => other.rank - one.rank);
    changed.delete(SUMMARY_KEY);
    for (const key of changed) confirm(key, this.#rowOf(answers, key));
    changed.clear();
    this.known = new Map([...this.all].map(([name, { known }]) => [name, known]));
  }

  /** From the latest answer that has it, unless a later one would have to have it, too. */
  #rowOf(answers: readonly Answer[], key: string): CopiedRecord | undefined {
    const holder = answers.find(({ rows }) => rows.has(key));
    const row = holder?.rows.get(key);
    if (!row || !this.#isDisproved(row, holder!.rank, answers)) return row;
    for (const it of answers) if (it.rows.has(key)) it.known = { ...it.known, lacksRow: true };
    return undefined;
  }

  /** Whether an answer of a higher rank knows all that is at the row's place. */
  #isDisproved(row: CopiedRecord, ownRank: number, answers: readonly Answer[]): boolean {
    let placedIn: Selection | undefined;
    let place: string | undefined;
    return answers.some(({ rank, known }) => {
      const { selection } = known;
      if (rank <= ownRank) return false;
      if (!placedIn || !isSameIndex(placedIn, selection))
        place = placeIn(
          this.#topic.tables?.get(selection.table) ?? this.#topic,
          (placedIn = selection),
          row.key!,
          row,
        );
      return isWithin(coveredBy(known), place);
    });
  }

  #borrow(selection: Selection): void {
    const name = nameOf(this.#topic.name, selection);
    const release = this.use(selection);
    this.#return(name);
    const [oldest] = this.#borrowed.set(name, release).keys();
    if (this.#borrowed.size > BORROWED_MAX) this.#return(oldest!);
  }

  #return(name: string): void {
    this.#borrowed.get(name)?.();
    this.#borrowed.delete(name);
  }
}

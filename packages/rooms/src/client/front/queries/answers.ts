/** The answers that a tab follows for one topic in one room, merged into one set of rows. */
import { placeIn } from '../../../queries/selected-rows.ts';
import { isWithin, wholeTable, type Selection } from '../../../queries/selection.ts';
import { SUMMARY_KEY, headOf, nameOf } from '../../../queries/virtual-topic.ts';
import type { Seed } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { Records } from '../../store/overlay.ts';
import type { RecordStore } from '../../store/record-store.ts';
import { Timer } from '../../timer.ts';
import type { RoomContext } from '../lazy-store.ts';
import { isNewer, type AnyTopic } from '../messages.ts';
import { Answer } from './answer.ts';
import { coveredBy, isSameIndex, rangesUpTo, type Known } from './coverage.ts';

/** Answers wait so long for each other, so that no mutation shows in part. */
const TOGETHER_MS = 1000;

export class Answers {
  /** By the name of their virtual topic. */
  readonly all = new Map<string, Answer>();
  /** As of the last `merge`. It is the same map until an answer changes. */
  known: ReadonlyMap<string, Known> = new Map();
  /** Those of the latest answer, so that no write is applied twice. */
  marks!: Answer['marks'];
  readonly #room: RoomContext;
  readonly #topic: AnyTopic;
  readonly onChange: () => void;
  readonly #changed = new Set<string>();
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
        this.onChange,
        seed,
      );
    this.all.set(name, answer);
    answer.users++;
    this.onChange();
    return () => {
      if (--answer.users > 0) return;
      answer.wanted.release();
      this.all.delete(name);
      for (const key of answer.rows.keys()) this.#changed.add(key);
      if (this.all.size === 0) this.#together.clear();
      this.onChange();
    };
  }

  /** Takes what has arrived, and gives the store each row that may have changed. */
  merge(store: RecordStore<unknown>): void {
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
    const { writer = '' } = this.#room.mirror;
    this.marks = {
      writer,
      lastOffset: Math.max(...answers.map(({ marks }) => marks.lastOffset)),
      ownSequence: Math.max(
        ...answers.map(({ marks }) => (marks.writer === writer ? marks.ownSequence : 0)),
      ),
    };
    const late = answers.filter((it) => it.rank < Infinity && it.known.loading.completeAtMs);
    if (head.rank === Infinity) for (const it of late) it.known = { ...it.known, isLate: true };
    this.#keepAccepted(store, late);
    for (const { rank, rows } of answers)
      for (const [key, row] of rank < Infinity ? rows : [])
        if (this.#isDisproved(row, rank, news)) changed.add(key);
    answers.sort((one, other) => other.rank - one.rank);
    changed.delete(SUMMARY_KEY);
    for (const key of changed) store.confirm(key, this.#rowOf(answers, key));
    changed.clear();
    this.known = new Map([...this.all].map(([name, { known }]) => [name, known]));
  }

  /** The store is about to drop the predictions of these writes, which would undo them in the late answers. */
  #keepAccepted(store: RecordStore<unknown>, late: readonly Answer[]): void {
    const rows: Records = new Map();
    for (const { written, write } of store.layers.scan({ before: this.marks.ownSequence + 1 }))
      for (const [key, row] of this.#room.mirror.refused.has(write.sequence) ? [] : written) {
        const before = rows.has(key) ? rows.get(key) : store.confirmed(key);
        rows.set(key, row);
        this.#changed.add(key);
        for (const answer of late) {
          const { selection } = answer.known;
          const isIn = (it: typeof row): boolean =>
            isWithin(selection.ranges, this.#placeIn(selection, it));
          if (answer.marks.ownSequence < write.sequence)
            answer.patch(key, row, isIn(before), isIn(row));
        }
      }
  }

  #tableOf({ table }: Selection): AnyTopic {
    return this.#topic.tables?.get(table) ?? this.#topic;
  }

  #placeIn(selection: Selection, row: CopiedRecord | undefined): string | undefined {
    return row && placeIn(this.#tableOf(selection), selection, row.key!, row);
  }

  #isForeign({ known: { selection, last }, rows, places }: Answer): boolean {
    // A stored answer that is borrowed may be of a table that this page does not describe.
    const isDescribed = !selection.table || this.#topic.tables?.has(selection.table);
    if (selection.indexing !== 'output' || !isDescribed) return false;
    const ranges = rangesUpTo(selection, last);
    return [...rows.values()].some((row) => {
      // The summary and pending rows have no offset.
      if (row.offset < 0 || isNewer(this.#tableOf(selection), row)) return false;
      if (!places.has(row)) places.set(row, this.#placeIn(selection, row));
      return !isWithin(ranges, places.get(row));
    });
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
        place = this.#placeIn((placedIn = selection), row);
      return isWithin(coveredBy(known), place);
    });
  }
}

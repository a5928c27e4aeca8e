/**
 * A query whose filter asks for related rows. Its own answer has the rows that pass on the server, which are its *members*, and
 * hidden relations bring their witnesses. The store judges the tab's candidates itself where it has the evidence, as it must
 * with pending writes and offline. Elsewhere the server's verdict stands.
 */
import { isWithin } from '../../../../queries/ranges.ts';
import type { Plan, PlannedBranch } from '../../../../queries/relations/plan.ts';
import { isWitnesses } from '../../../../queries/relations/sieve-plan.ts';
import { factsOf, type Facts } from '../../../../queries/relations/sieve.ts';
import { selectionOfChain, type Sieve } from '../../../../queries/relations/steps.ts';
import type { Selection } from '../../../../queries/selection.ts';
import { SUMMARY_KEY, chainIn, nameOf } from '../../../../queries/virtual-topic.ts';
import type { Room } from '../../../api.ts';
import type { CopiedRecord } from '../../../storage/format.ts';
import type { AnyTopic } from '../../messages.ts';
import { covers, rangesUpTo, type Known } from '../coverage.ts';
import { RelatedStore, isLive, type Content } from './related-store.ts';
import { includesMoment, knowsPendingRows } from './relation-reader.ts';
import {
  FACE_VALUE,
  changesWitnesses,
  hasAcceptedWitness,
  judgeBy,
  type Evidence,
} from './sieve-reader.ts';

/** A candidate that a render has looked at. */
interface Judged {
  readonly row: CopiedRecord;
  readonly passes: boolean;
  /** Whether the server has said so of this row, as the pending writes leave it. */
  readonly isAsServed: boolean;
}

export class SievedStore<V> extends RelatedStore<V> {
  readonly #sieve: Sieve;
  readonly #witnesses: readonly PlannedBranch[];
  /** Their positions among all branches. */
  readonly #positions: readonly number[];
  readonly #facts = new WeakMap<CopiedRecord, Facts>();
  /** Of the last render: the candidates up to the end of the window. */
  #judged: readonly Judged[] = [];
  /** The stored keys of the rows that it has last shown, or that a preloaded answer shows in its place. */
  #shownKeys: ReadonlySet<string | null> = new Set();

  constructor(room: Room, of: AnyTopic, selection: Selection, empty: Content<V>, plan: Plan) {
    super(room, of, selectionOfChain([{ ...selection, sieve: plan.sieve! }]), empty, plan);
    this.#sieve = plan.sieve!;
    this.#witnesses = plan.branches.filter(isWitnesses);
    this.#positions = this.#witnesses.map((it) => plan.branches.indexOf(it));
  }

  protected override follow(asked: Selection): void {
    const selection = chainIn(asked) ? asked : selectionOfChain([asked]);
    if (this.seed) this.#shownKeys = new Set(this.seed.records.map(({ key }) => key));
    super.follow(selection);
    const { answers, described } = this.held;
    const answer = answers.all.get(nameOf(described.name, selection))!;
    // A row that the answer lacks may only have lost its witness. So the answer covers no range, and disproves nothing.
    answer.readLinks = () => ({
      covered: selection,
      covers: () => false,
      byLink: new Map(),
      members: new Set([...answer.rows.keys()].filter((key) => key !== SUMMARY_KEY)),
    });
  }

  protected override deactivate(): void {
    super.deactivate();
    this.#judged = [];
    this.#shownKeys = new Set();
  }

  protected override searchedTables(): string[] {
    return [this.window.table, ...super.searchedTables()];
  }

  protected override composeOwn(): Content<V> | undefined {
    const { held, window, limit } = this;
    const served = this.#served;
    const isOnline = this.room.status().connection === 'online';
    // Online the server is about to fill the window, and a row from behind a gap would only flash up.
    const ranges = rangesUpTo(window, isOnline ? served?.last : undefined);
    const candidates = held.indexOf(this.table, window).scan(ranges, window.isDescending);
    const judge = this.#judgeFor(served, isOnline);
    const judged: Judged[] = [];
    const found: CopiedRecord[] = [];
    let hasMore = served?.last !== undefined;
    this.reached = undefined;
    for (const [place, row] of candidates) {
      const each = judge(row, place);
      if (found.length === limit) hasMore ||= each.passes;
      else {
        judged.push(each);
        if (each.passes && found.push(row) === limit) this.reached = place;
      }
      if (found.length === limit && hasMore) break;
    }
    this.#judged = judged;
    if (served || !this.beginning) this.#shownKeys = new Set(found.map(({ key }) => key));
    const rows = this.messagesOf(found)?.filter((it) => it !== undefined);
    const lacksNewer = served?.hasNewer || judged.some(({ row }) => held.store.newer.has(row.key!));
    return rows && { rows, hasMore, isComplete: !lacksNewer };
  }

  protected override hasOwnRows(
    _own: Known | undefined,
    moment: number,
    usable: readonly Known[],
  ): boolean {
    const { held, window, reached } = this;
    const trusts = (row: CopiedRecord): boolean =>
      held.isPending(row.key!) || includesMoment(held.answers.spanOf(row), moment);
    const judge = this.#judgeBy({ answers: usable, trusts });
    const isProven = ({ row, passes }: Judged): boolean =>
      (trusts(row) || !passes) && judge(this.#factsOf(row)) === passes;
    if (
      this.#isServedAt(moment, usable) &&
      this.#judged.every((it) => it.isAsServed || isProven(it))
    )
      return true;
    if (held.indexOf(this.table, window).newer.size > 0) return false;
    return (
      covers(usable, window, reached) && this.#judged.every((it) => trusts(it.row) && isProven(it))
    );
  }

  /** The largest own answer that the device has. */
  get #served(): Known | undefined {
    const answer = this.largestAnswer();
    return answer?.related && answer;
  }

  /** Whether the server's verdicts were right at this moment, reach to the end of the window, and no pending write undoes them. */
  #isServedAt(moment: number, usable: readonly Known[]): boolean {
    const { held, window, reached } = this;
    const served = usable.find((it) => it.related && it.related === this.#served?.related);
    if (served === undefined || served.lacksRow || served.hasLater || served.loading.error)
      return false;
    const { last, related } = served;
    const index = held.indexOf(this.table, window);
    const isInPlace = (key: string): boolean =>
      (held.store.confirmed(key)?.offset ?? Infinity) <= moment &&
      (index.pending.has(key) || isWithin(window.ranges, index.placeOf(key)));
    return (
      (last === undefined || isWithin(rangesUpTo(window, last), reached)) &&
      [...related!.members!].every(isInPlace) &&
      this.#positions.every((at) => !this.answersOf(at).some((it) => it.lacksRow)) &&
      (moment === Infinity || !this.#witnesses.some((it) => hasAcceptedWitness(held, it))) &&
      // Such a write may let a candidate pass that the tab lacks.
      this.#witnesses.every(
        (it) => !changesWitnesses(held, it) && knowsPendingRows(held, it, moment, usable),
      )
    );
  }

  #judgeFor(
    served: Known | undefined,
    isOnline: boolean,
  ): (row: CopiedRecord, place: string) => Judged {
    const { held, window } = this;
    const { pending } = held.indexOf(this.table, window);
    const members = served?.related!.members;
    const servedRanges = served ? rangesUpTo(window, served.last) : [];
    // Nothing counts against the server's verdict that is older than that.
    const since = isLive(served) ? Infinity : (served?.span[0] ?? -1);
    const trusts = (row: CopiedRecord): boolean =>
      row.offset < 0 || held.isPending(row.key!) || held.answers.spanOf(row)[1] >= since;
    // Later stored answers may have further witnesses, but the server's verdict lacks those too. So they matter only to `isComplete`.
    const answers = [...held.known.values()]
      .filter(({ span }) => span[1] >= since)
      .map((it) => (it.hasLater ? { ...it, hasLater: false } : it));
    const byEvidence = this.#judgeBy({ answers, trusts });
    const atFaceValue = this.#judgeBy(FACE_VALUE);
    const isFinal = isLive(served) && !this.#witnesses.some((it) => changesWitnesses(held, it));
    const isServed = (row: CopiedRecord, place: string): boolean => {
      const places = pending.get(row.key!);
      const confirmed = places ? held.store.confirmed(row.key!) : row;
      if (!confirmed || !isWithin(servedRanges, places ? places[1] : place)) return false;
      if (confirmed.offset < 0 || confirmed.offset > served!.span[1]) return false;
      if (!places) return true;
      const [before, now] = [confirmed, row].map((it) => JSON.stringify(this.#factsOf(it)));
      return before === now && held.answers.spanOf(confirmed)[1] >= since;
    };
    return (row, place) => {
      const key = row.key!;
      const wasServed = isServed(row, place);
      const isMember = members?.has(key) ?? false;
      if (wasServed && (isFinal || !trusts(row)))
        return { row, passes: isMember, isAsServed: true };
      const facts = this.#factsOf(row);
      const wasShown = !isLive(served) && this.#shownKeys.has(key);
      const mayGuess = pending.has(key) || !isOnline || wasShown;
      const passes = byEvidence(facts) ?? (wasServed ? isMember : mayGuess && atFaceValue(facts)!);
      return { row, passes, isAsServed: wasServed && passes === isMember };
    };
  }

  #judgeBy(evidence: Evidence | typeof FACE_VALUE): ReturnType<typeof judgeBy> {
    return judgeBy(this.held, this.#sieve.rule, this.#witnesses, evidence);
  }

  #factsOf(row: CopiedRecord): Facts {
    if (!this.#facts.has(row)) this.#facts.set(row, factsOf(this.table, this.#sieve, row));
    return this.#facts.get(row)!;
  }
}

/**
 * A query with relations. Its own window is an ordinary answer, and each relation is one more. All of them only bring rows
 * into the tab. The store joins the tab's rows, so pending writes and stored rows need nothing special.
 */
import type { Plan, PlannedBranch } from '../../../../queries/relations/plan.ts';
import { chainOf, selectionOfChain, whyTooLarge } from '../../../../queries/relations/steps.ts';
import { indexKeyOfRow } from '../../../../queries/row-keys.ts';
import { keyInTable } from '../../../../queries/tables.ts';
import { QUERY_ROWS_MAX, wholeTable, type Selection } from '../../../../queries/selection.ts';
import { chainIn, nameOf } from '../../../../queries/virtual-topic.ts';
import type { Loading, Room, RoomMessage } from '../../../api.ts';
import { RoomError } from '../../../errors.ts';
import type { CopiedRecord } from '../../../storage/format.ts';
import type { AnyTopic } from '../../messages.ts';
import type { QuerySnapshot } from '../api.ts';
import { covers, type Known } from '../coverage.ts';
import { QueryStore } from '../query-store.ts';
import { Join } from './join.ts';
import { linksReaderOf } from './links.ts';
import { RelationReader, includesMoment } from './relation-reader.ts';

export type Content<V> = Omit<QuerySnapshot<V>, keyof Loading>;

interface Followed {
  readonly name: string;
  readonly release: (isSuperseded?: boolean) => void;
}

/** By `HeldRows.known`, so that all stores of a render share them. */
const usableByRender = /*@__PURE__*/ new WeakMap<object, Map<number, readonly Known[]>>();

export const isLive = (known: Known | undefined): boolean => known?.span[1] === Infinity;

export class RelatedStore<V> extends QueryStore<V> {
  readonly #branches: readonly PlannedBranch[];
  /** For each window, the largest first, the answer of each relation. */
  readonly #windows: (readonly Followed[])[] = [];
  /** The ends of the searches of the device, by table. */
  readonly #searches = new Map<string, () => void>();
  readonly #join: Join;
  /** One for each relation, from its first render until nobody uses it. */
  #readers: readonly RelationReader[] | undefined;
  /** By the results of `rowsOf`. */
  readonly #lists = new WeakMap<object, readonly RoomMessage<V>[]>();
  /** Set once preloaded rows have been shown in its place. */
  #wasPreloaded = false;

  constructor(room: Room, of: AnyTopic, selection: Selection, empty: Content<V>, plan: Plan) {
    super(room, of, selection, empty);
    this.#branches = plan.branches;
    this.#join = new Join(plan.branches);
  }

  /** Tells apart the stores of one selection. */
  static purposeOf({ branches, sieve }: Plan): string {
    return JSON.stringify([sieve, ...branches.map(({ name, above, step }) => [name, above, step])]);
  }

  protected override follow(selection: Selection): void {
    this.#wasPreloaded ||= this.beginning !== undefined;
    super.follow(selection);
    const { answers, described } = this.held;
    const root = chainIn(selection)?.[0] ?? selection;
    const window = this.#branches.map(({ step, relation }, at): Followed => {
      const related = selectionOfChain(chainOf(root, this.#branches, at));
      const name = nameOf(described.name, related);
      const release = answers.use(related);
      const answer = answers.all.get(name)!;
      answer.readLinks ??= linksReaderOf(step, (key) =>
        indexKeyOfRow(relation.of, step, keyInTable(key), answer.rows.get(key)),
      );
      return { name, release };
    });
    this.#windows.unshift(window);
  }

  protected override deactivate(): void {
    this.#endSearches();
    for (const { release } of this.#windows.splice(0).flat()) release();
    this.#wasPreloaded = false;
    this.#readers = undefined;
    super.deactivate();
  }

  protected override isTouched(): boolean {
    return true;
  }

  protected override capped(limit: number, isAskedFor: boolean): number {
    const problemAt = (rows: number): string | undefined =>
      this.#branches
        .map((_, at) => whyTooLarge(chainOf({ ...this.window, limit: rows }, this.#branches, at)))
        .find(Boolean);
    let fitting = Math.min(limit, QUERY_ROWS_MAX);
    const problem = problemAt(fitting);
    if (problem === undefined) return fitting;
    if (isAskedFor) this.room.report(new RangeError(`loadMore of ${this.table.name}: ${problem}`));
    let tooMany = fitting;
    fitting = this.window.limit;
    while (fitting + 1 < tooMany) {
      const middle = (fitting + tooMany) >> 1;
      if (problemAt(middle)) tooMany = middle;
      else fitting = middle;
    }
    return fitting;
  }

  protected override compose(own: Known | undefined): Content<V> | undefined {
    const { held, shown, beginning } = this;
    const latest = (this.#windows[0] ?? []).map(({ name }) => held.known.get(name));
    this.#keepAnswersAndSearches(latest);
    const content = this.composeOwn(own);
    if (content === undefined) return undefined;
    const error = latest.find((it) => it?.loading.error)?.loading.error;
    const isLoading =
      !shown.isReady &&
      !error &&
      (latest.some((it) => !it?.loading.isReady) ||
        [...this.#searches.keys()].some((it) =>
          held.answers.searches.isSearching(this.#nameOf(it)),
        ));
    const loading = { ...(error && { error }), ...(isLoading && { isReady: false }) };
    const lacksAnswer = latest.some((it) => it?.loading.completeAtMs === undefined);
    // The first rows do not come before their relations, unless they take over from a preloaded answer.
    if (isLoading && lacksAnswer && shown.rows.length === 0 && !this.#wasPreloaded)
      return { ...content, ...loading, rows: shown.rows, isComplete: false };
    this.#readers ??= this.#branches.map((branch) => new RelationReader(held, branch));
    const readers = this.#readers;
    let isDecoding = false;
    const finds = this.#branches.map(({ step, relation }, at) => {
      const reader = readers[at]!;
      reader.begin(this.answersOf(at));
      return (link: string): readonly RoomMessage<V>[] | number => {
        if (step.limit === 0)
          return reader.countOf(
            link,
            beginning && [beginning.countOf?.(at, link), beginning.lastOffset],
          );
        const messages = this.#decoded(reader.rowsOf(link), relation.of);
        isDecoding ||= messages === undefined;
        return messages ?? [];
      };
    });
    const rows = this.#join.of(content.rows, finds, shown.rows);
    if (isDecoding) return undefined;
    const isComplete = content.isComplete && !error && this.#areComplete(own, latest, readers);
    return { ...content, ...loading, rows, isComplete };
  }

  /** The query's own rows, without their relations. */
  protected composeOwn(own: Known | undefined): Content<V> | undefined {
    return super.compose(own);
  }

  /** Follows `composeOwn`. `usable` are the answers that were right at that moment. */
  protected hasOwnRows(own: Known | undefined, moment: number, usable: readonly Known[]): boolean {
    return (own && includesMoment(own.span, moment)) || covers(usable, this.window, this.reached);
  }

  /** Offline, any stored row of these tables may be related to a row that the query shows. */
  protected searchedTables(): string[] {
    return this.#branches.map(({ step }) => step.table);
  }

  /** Whether the device has had all rows, of all relations, at one moment. */
  #areComplete(
    own: Known | undefined,
    latest: readonly (Known | undefined)[],
    readers: readonly RelationReader[],
  ): boolean {
    const sources = own ? [own, ...latest] : [...this.held.known.values()];
    const since = Math.max(this.seenOffset, ...readers.map((it) => it.since));
    const moment = sources.some(isLive)
      ? Infinity
      : Math.max(since, ...sources.map((it) => it?.span[0] ?? -1));
    const usable = this.#usableAt(moment);
    return (
      this.hasOwnRows(own, moment, usable) && readers.every((it) => it.isCompleteAt(moment, usable))
    );
  }

  /** The answers that were right at a moment. */
  #usableAt(moment: number): readonly Known[] {
    const { known, answers } = this.held;
    const byMoment = usableByRender.get(known) ?? new Map<number, readonly Known[]>();
    usableByRender.set(known, byMoment);
    const isSearched = ({ selection }: Known): boolean =>
      answers.searches.foundFor(this.#nameOf(selection.table))?.isPartial === false;
    const usable =
      byMoment.get(moment) ??
      [...known.values()]
        .filter((it) => !it.isLate && includesMoment(it.span, moment))
        .map((it) => (it.hasLater && isSearched(it) ? { ...it, hasLater: false } : it));
    byMoment.set(moment, usable);
    return usable;
  }

  /** Undefined while a schema is at work. */
  #decoded(rows: readonly CopiedRecord[], of: AnyTopic): readonly RoomMessage<V>[] | undefined {
    const known = this.#lists.get(rows);
    if (known) return known;
    const messages = this.messagesOf(rows, of)?.filter((it) => it !== undefined);
    if (messages) this.#lists.set(rows, messages);
    return messages;
  }

  /** Of the relation at this position, the one for the largest window first. */
  protected answersOf(at: number): Known[] {
    return this.#windows.flatMap((window) => this.held.known.get(window[at]!.name) ?? []);
  }

  /** The first window stays for a reload. */
  #keepAnswersAndSearches(latest: readonly (Known | undefined)[]): void {
    const { room, held } = this;
    for (const [at, known] of latest.entries()) {
      const { relation, step } = this.#branches[at]!;
      const indexName = [relation.of.name, ...step.fields].join();
      const error = known?.loading.error;
      if (error instanceof RoomError && error.errorName === 'PageOutdated')
        room.outdated(error.reason, indexName);
      else if (isLive(known)) room.served(indexName);
    }
    for (const table of room.status().connection === 'offline' ? this.searchedTables() : [])
      if (!this.#searches.has(table))
        this.#searches.set(table, held.answers.searches.use(wholeTable(table)));
    if (room.status().connection !== 'online') return;
    if (latest.every((it) => isLive(it) || it?.loading.error)) this.#endSearches();
    if (!latest.every(isLive)) return;
    for (const { release } of this.#windows.splice(1, this.#windows.length - 2).flat())
      release(true);
  }

  #nameOf(table: string): string {
    return nameOf(this.held.described.name, wholeTable(table));
  }

  #endSearches(): void {
    for (const end of this.#searches.values()) end();
    this.#searches.clear();
  }
}

/** What a live query holds on its server: a place among the queries of its room, ranges in an index, and some of its user's memory. */
import { ancestryOf, type Ancestry } from '../../../app/ancestry.ts';
import { tableOf } from '../../../app/tables.ts';
import { withPrefixes, type IndexRange } from '../../../queries/ranges.ts';
import type { Selection } from '../../../queries/selection.ts';
import { joinName } from '../../../queries/tables.ts';
import { chainIn } from '../../../queries/virtual-topic.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import { adviseIndex } from '../index-advice.ts';
import type { ReadParts } from '../room-read.ts';
import type { ChildQuery } from './child-queries.ts';
import type { Interval, IntervalTree } from './interval-tree.ts';
import type { Member, PageQueries } from './page-queries.ts';
import { indexesOf, type Query } from './query-names.ts';
import type { Listen } from './relations/level.ts';
import { RoomQueries, type RangeListener } from './room-queries.ts';

/**
 * A selection with more ranges listens to all of them, also beyond the edge of its answer. Otherwise each move of that edge
 * would replace all its intervals.
 */
const MOVED_INTERVALS_MAX = 32;

const hasManyRanges = ({ ranges, prefixes }: Selection): boolean =>
  ranges.length * (prefixes?.length ?? 1) > MOVED_INTERVALS_MAX;

type Holder = Member & RangeListener & ChildQuery;

export class QueryHoldings {
  /** The page's queries of the same topic and room. Set by `enlist`. */
  page: PageQueries | undefined;
  readonly #parts: ReadParts;
  readonly #query: Query;
  readonly #holder: Holder;
  #tree: IntervalTree<RangeListener> | undefined;
  #intervals: readonly Interval<RangeListener>[] = [];
  /** The last argument of `listenTo` that has had an effect. */
  #ranges: readonly IndexRange[] | undefined;
  #isAdvised = false;
  #leaveChildQueries: (() => void)[] | undefined;
  /** Of a relation, by the selections that its chain reads. */
  #trees: Map<Selection, IntervalTree<RangeListener>> | undefined;
  #chargedBytes = 0;

  constructor(parts: ReadParts, query: Query, holder: Holder) {
    this.#parts = parts;
    this.#query = query;
    this.#holder = holder;
  }

  /** Undefined unless the query's rows have parents. */
  get ancestry(): Ancestry | undefined {
    const { selection } = this.#query;
    return selection && this.#ancestryOf(selection.table);
  }

  #ancestryOf(table: string): Ancestry | undefined {
    if (!this.#query.isViewed) return undefined;
    const { membership, partition } = this.#parts;
    const { app } = membership.page.services;
    const name = joinName(partition.client.topic, table);
    return ancestryOf(app, app.rulesOf(membership.room)!.view, name);
  }

  /** Whether it has been enlisted, and its rows have parents. */
  get hearsOfParents(): boolean {
    return this.#leaveChildQueries !== undefined;
  }

  /** Makes it one of the room's queries. It can be called again. */
  enlist(store: RoomStore): RoomQueries {
    const { membership, partition } = this.#parts;
    const all = RoomQueries.of(partition, store, membership.room);
    this.page = all.join(membership, this.#holder);
    // The changes that wait are already in the store, which the new answer is going to read.
    all.settle();
    const { selection } = this.#query;
    const ancestries = (selection ? indexesOf(selection) : []).flatMap(({ table }) => {
      const ancestry = this.#ancestryOf(table);
      return ancestry ? [ancestry] : [];
    });
    if (ancestries.length > 0)
      this.#leaveChildQueries ??= ancestries.map((it) =>
        all.addChildQuery(membership.page.services, this.#holder, it),
      );
    return all;
  }

  /** Takes the result of `enlist`. From now on `listenTo` has an effect. */
  joinIndex(all: RoomQueries): void {
    const { membership, partition } = this.#parts;
    const { selection } = this.#query;
    if (selection === undefined) return;
    const treeOf = (it: Selection): IntervalTree<RangeListener> =>
      all.treeOf(tableOf(membership.page.services.app, partition.client.topic, it.table)!, it);
    const chain = chainIn(selection);
    if (chain) this.#trees = new Map(indexesOf(selection).map((it) => [it, treeOf(it)]));
    else this.#tree = treeOf(selection);
  }

  /** For the answer of a relation, which has ranges in several indexes. */
  readonly listenIn: Listen = (index, old, ranges) => {
    const { prefixes } = index;
    const isWide = prefixes && ranges.length >= prefixes.length && hasManyRanges(index);
    const entered = isWide ? withPrefixes(prefixes, index.ranges) : ranges;
    return this.#trees!.get(index)!.replace(old, entered, this.#holder);
  };

  listenTo(wanted: readonly IndexRange[]): void {
    if (!this.#tree) return;
    const selection = this.#query.selection!;
    const ranges = wanted.length > 0 && hasManyRanges(selection) ? selection.ranges : wanted;
    if (ranges === this.#ranges) return;
    const entered = withPrefixes(selection.prefixes, ranges);
    this.#ranges = ranges;
    this.#intervals = this.#tree.replace(this.#intervals, entered, this.#holder);
  }

  /** For a query whose answer `isWasteful`. */
  adviseIndex(): void {
    if (this.#isAdvised) return;
    const { membership, partition } = this.#parts;
    const { services } = membership.page;
    const selection = this.#query.selection!;
    this.#isAdvised = true;
    adviseIndex(
      services,
      tableOf(services.app, partition.client.topic, selection.table)!,
      selection,
    );
  }

  /** Returns why the user has no room for so many bytes in all, if that is so. */
  whyFull(bytes: number): string | undefined {
    const more = bytes - this.#chargedBytes;
    return more > 0 ? this.#parts.membership.page.account.whyFull(more) : undefined;
  }

  charge(bytes: number): void {
    this.#parts.membership.page.account.heldBytes += bytes - this.#chargedBytes;
    this.#chargedBytes = bytes;
  }

  release(): void {
    this.charge(0);
    for (const leave of this.#leaveChildQueries ?? []) leave();
    this.page?.remove(this.#holder);
    this.page = undefined;
  }
}

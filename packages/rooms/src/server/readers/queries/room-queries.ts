/** All live queries of one topic in one room. A change reaches only those whose ranges it touches. */
import { versionOf } from '@odradek/client/versions';
import type { Ancestry } from '../../../app/ancestry.ts';
import type { AnyTopic } from '../../../app/rules.ts';
import { eachKeyIn, jsonOf } from '../../../queries/index-key.ts';
import { hiddenPlacesOf, indexKeyOfJson, type IndexOrder } from '../../../queries/row-keys.ts';
import { isWords } from '../../../queries/search/hook.ts';
import { wordsTestIn } from '../../../queries/search/words.ts';
import type { Selection } from '../../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../../queries/tables.ts';
import type { IndexedTable } from '../../../store/state/index-versions.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import { hasAnyItem } from '../../../store/state/row-entries.ts';
import type { StoredRow } from '../../../store/state/row-format.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import { LogRecord } from '../../log/log-record.ts';
import type { RoomListener } from '../../log/record-router.ts';
import type { Services } from '../../services.ts';
import type { PinnedChange } from '../family-batch.ts';
import type { RoomAccess } from '../recipient.ts';
import type { RowChange } from './answer.ts';
import { ChildQueries, type ChildQuery } from './child-queries.ts';
import { IntervalTree } from './interval-tree.ts';
import { PageQueries, type Member } from './page-queries.ts';
import { SearchTrees } from './search-trees.ts';

export interface RangeListener {
  /** Only a plain query has the row with the empty key. */
  readonly isPlain: boolean;
  /** Runs while a record is applied, and must not throw. */
  onChange(change: RowChange): void;
}

interface WatchedIndex extends IndexOrder {
  /** The positions of the fields for which it has hidden places. */
  readonly hideable: readonly number[];
  /** As in `ListOptions`. */
  readonly itemsMax: number | undefined;
  readonly tree: IntervalTree<RangeListener>;
  /** Set for an index over words. `tree` then has only the queries without any. */
  readonly searches: SearchTrees<RangeListener> | undefined;
}

interface WatchedTable {
  readonly described: AnyTopic;
  /** By their `IndexOrder` as JSON. */
  readonly indexes: Map<string, WatchedIndex>;
}

/** When a store is replaced, all pages are disconnected. */
const byStore = /*@__PURE__*/ new WeakMap<RoomStore, Map<string, RoomQueries>>();

export class RoomQueries implements RoomListener {
  readonly #partition: FollowedPartition;
  readonly #store: RoomStore;
  readonly #room: string;
  readonly #tables = new Map<string, WatchedTable>();
  /** By the key of the writer, which has one connection at a time. */
  readonly #pages = new Map<string | undefined, PageQueries>();
  /** Those that wait for the end of a bridge's round. */
  readonly #waiting = new Set<PageQueries>();
  readonly #close: () => void;
  /** Undefined until a query of rows with parents joins. */
  #children: ChildQueries | undefined;

  /** `join` must follow. */
  static of(partition: FollowedPartition, store: RoomStore, room: string): RoomQueries {
    return byStore.get(store)?.get(room) ?? new RoomQueries(partition, store, room);
  }

  private constructor(partition: FollowedPartition, store: RoomStore, room: string) {
    const rooms = byStore.get(store) ?? new Map<string, RoomQueries>();
    byStore.set(store, rooms.set(room, this));
    this.#partition = partition;
    this.#store = store;
    this.#room = room;
    const unwatch = store.rows.watchChanges(room, (before, after) => this.#onChange(before, after));
    partition.router.add(room, this);
    this.#close = () => {
      unwatch();
      partition.router.remove(room, this);
      rooms.delete(room);
    };
  }

  join(membership: RoomAccess, member: Member): PageQueries {
    const { writer } = membership.page.output;
    const page = this.#pages.get(writer) ?? new PageQueries(membership, this.#partition, this);
    this.#pages.set(writer, page);
    page.add(member);
    return page;
  }

  /** For a query whose rows have parents, after `join`. Returns a function that removes it. */
  addChildQuery(services: Services, query: ChildQuery, ancestry: Ancestry): () => void {
    this.#children ??= new ChildQueries(
      { services, partition: this.#partition, store: this.#store, room: this.#room },
      (change, affected) => this.#deliver(change, affected),
    );
    return this.#children.add(query, ancestry);
  }

  settle(): void {
    this.#children?.settle();
  }

  onEmpty(page: PageQueries, writer: string): void {
    this.#pages.delete(writer);
    this.#waiting.delete(page);
    if (this.#pages.size === 0) this.#close();
  }

  waitsForRound(page: PageQueries): boolean {
    if (!this.#isInRound) return false;
    this.#waiting.add(page);
    return true;
  }

  /** Only for an index that the app declares. */
  treeOf(described: AnyTopic, selection: Selection): IntervalTree<RangeListener> {
    const { table, fields, indexing } = selection;
    if (!this.#tables.has(table)) this.#tables.set(table, { described, indexes: new Map() });
    const { indexes } = this.#tables.get(table)!;
    const name = JSON.stringify([fields, indexing]);
    const hideable = this.#store.indexes.hideableIn(selection);
    if (!indexes.has(name)) {
      const searches = isWords(fields[0]) ? new SearchTrees<RangeListener>(fields[0]!) : undefined;
      const itemsMax = this.#store.indexes.itemsMaxIn(selection);
      indexes.set(name, {
        fields,
        indexing,
        hideable,
        itemsMax,
        tree: new IntervalTree(),
        searches,
      });
    }
    const { tree, searches } = indexes.get(name)!;
    const test = wordsTestIn(selection.filter);
    return test ? searches!.treeFor(test) : tree;
  }

  onRecord({ writer }: LogRecord): void {
    this.#pages.get(writer)?.onOwnWrite();
    if (this.#waiting.size > 0 && !this.#isInRound) this.onRoundAbandoned();
  }

  onMark(mark: LogRecord): void {
    if (mark.mark === 'called') this.onRecord(mark);
    if (mark.mark === 'erased') for (const page of this.#pages.values()) page.onErasure(mark);
  }

  onDeleted(): void {
    for (const page of this.#pages.values()) page.onDeleted();
  }

  onRoundAbandoned(): void {
    for (const page of this.#waiting) page.advanceSoon();
    this.#waiting.clear();
  }

  get #isInRound(): boolean {
    return this.#partition.router.rounds.isOpen(this.#room);
  }

  #onChange(...rows: [before: StoredRow | undefined, after: StoredRow | undefined]): void {
    // Such a row has no place in an index, so it touches no range.
    if (this.#isNewer(rows[1]))
      for (const page of this.#pages.values()) page.onNewerRow(tableOfKey(rows[1]!.record.key));
    else if (this.#isNewer(rows[0])) for (const page of this.#pages.values()) page.onNewerRowGone();
    if (this.#children?.note(...rows)) return;
    const key = (rows[0] ?? rows[1])!.record.key!;
    if (!this.#tables.has(tableOfKey(key))) return;
    const [before, after] = rows.map((row) => row && new LogRecord({ room: this.#room, row }));
    this.#deliver({ key, before, after }, undefined);
  }

  /** Whether the row has a later version than the app's. */
  #isNewer(row: StoredRow | undefined): boolean {
    if (row === undefined || row.record.value === null) return false;
    const version = versionOf(row.record);
    if (version === 1) return false;
    const described = this.#partition.tableOf(tableOfKey(row.record.key)) as
      | IndexedTable
      | undefined;
    return version > (described?.version ?? 1);
  }

  /** With `affected`, only a parent has changed, and only these queries hear of it. */
  #deliver({ key, before, after }: PinnedChange, affected: ReadonlySet<unknown> | undefined): void {
    const table = this.#tables.get(tableOfKey(key));
    // The queries of these children have no answers yet.
    if (table === undefined) return;
    const ownKey = keyInTable(key);
    let values: (object | undefined)[] | undefined;
    for (const index of table.indexes.values()) {
      const { fields, hideable, tree, searches } = index;
      if (tree.isEmpty && (searches?.isEmpty ?? true)) continue;
      if (fields.length > 0)
        values ??= [before, after].map((row) =>
          row?.value ? jsonOf(table.described, row) : undefined,
        );
      const from = before && indexKeyOfJson(table.described, index, ownKey, values?.[0]);
      const to = after && indexKeyOfJson(table.described, index, ownKey, values?.[1]);
      const touched = new Set<RangeListener>();
      const trees = searches ? [tree, ...searches.treesOf(values!)] : [tree];
      if (hasAnyItem(fields, from) || hasAnyItem(fields, to))
        for (const each of trees) each.collectAll(touched);
      for (const ownPlace of [...eachKeyIn(from), ...(from === to ? [] : eachKeyIn(to))])
        for (const place of [ownPlace, ...hiddenPlacesOf(ownPlace, hideable)])
          for (const each of trees) each.collect(place, touched);
      const change = { key, before, after, from, to, isOfParent: affected !== undefined };
      for (const listener of touched)
        if ((ownKey !== '' || listener.isPlain) && (affected?.has(listener) ?? true))
          listener.onChange(change);
    }
  }
}

/** All live queries of one topic in one room. A change reaches only those whose ranges it touches. */
import type { AnyTopic } from '../../../app/rules.ts';
import { indexKeyOf, jsonOf } from '../../../queries/index-key.ts';
import type { Selection } from '../../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../../queries/tables.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { StoredRow } from '../../../store/state/row-format.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import { LogRecord } from '../../log/log-record.ts';
import type { RoomListener } from '../../log/record-router.ts';
import type { RoomAccess } from '../recipient.ts';
import type { RowChange } from './answer.ts';
import { IntervalTree } from './interval-tree.ts';
import { PageQueries, type Member } from './page-queries.ts';

export interface RangeListener {
  /** Only a plain query has the row with the empty key. */
  readonly isPlain: boolean;
  /** Runs while a record is applied, and must not throw. */
  onChange(change: RowChange): void;
}

interface WatchedTable {
  readonly described: AnyTopic;
  /** By their fields as JSON. */
  readonly indexes: Map<
    string,
    { readonly fields: readonly string[]; readonly tree: IntervalTree<RangeListener> }
  >;
}

/** When a store is replaced, all pages are disconnected. */
const byStore = /*@__PURE__*/ new WeakMap<RoomStore, Map<string, RoomQueries>>();

export class RoomQueries implements RoomListener {
  readonly #partition: FollowedPartition;
  readonly #room: string;
  readonly #tables = new Map<string, WatchedTable>();
  /** By the key of the writer, which has one connection at a time. */
  readonly #pages = new Map<string | undefined, PageQueries>();
  /** Those that wait for the end of a bridge's round. */
  readonly #waiting = new Set<PageQueries>();
  readonly #close: () => void;

  /** `join` must follow. */
  static of(partition: FollowedPartition, store: RoomStore, room: string): RoomQueries {
    return byStore.get(store)?.get(room) ?? new RoomQueries(partition, store, room);
  }

  private constructor(partition: FollowedPartition, store: RoomStore, room: string) {
    const rooms = byStore.get(store) ?? new Map<string, RoomQueries>();
    byStore.set(store, rooms.set(room, this));
    this.#partition = partition;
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
  treeOf(described: AnyTopic, { table, fields }: Selection): IntervalTree<RangeListener> {
    if (!this.#tables.has(table)) this.#tables.set(table, { described, indexes: new Map() });
    const { indexes } = this.#tables.get(table)!;
    const name = JSON.stringify(fields);
    if (!indexes.has(name)) indexes.set(name, { fields, tree: new IntervalTree() });
    return indexes.get(name)!.tree;
  }

  onRecord({ writer }: LogRecord): void {
    this.#pages.get(writer)?.onOwnWrite();
    if (this.#waiting.size > 0 && !this.#isInRound) this.onRoundAbandoned();
  }

  onMark(mark: LogRecord): void {
    if (mark.mark === 'called') this.onRecord(mark);
    if (mark.mark === 'erased') for (const page of this.#pages.values()) page.onErasure();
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
    const key = (rows[0] ?? rows[1])!.record.key!;
    const table = this.#tables.get(tableOfKey(key));
    const ownKey = keyInTable(key);
    if (table === undefined) return;
    const [before, after] = rows.map((row) => row && new LogRecord({ room: this.#room, row }));
    let values: unknown[] | undefined;
    for (const { fields, tree } of table.indexes.values()) {
      if (tree.isEmpty) continue;
      if (fields.length > 0)
        values ??= [before, after].map((row) => row?.value && jsonOf(table.described, row));
      const from = before && indexKeyOf(fields, ownKey, values?.[0]);
      const to = after && indexKeyOf(fields, ownKey, values?.[1]);
      const touched = new Set<RangeListener>();
      if (from !== undefined) tree.collect(from, touched);
      if (to !== undefined && to !== from) tree.collect(to, touched);
      const change = { key, before, after, from, to };
      for (const listener of touched)
        if (ownKey !== '' || listener.isPlain) listener.onChange(change);
    }
  }
}

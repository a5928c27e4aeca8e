/**
 * The changes that one batch of the log has made to parents and children in one room.
 *
 * An answer expects that a view says the same about a record whenever it is asked, but the view of a child also depends on
 * its parents. So each change of a child is given as two records with pinned parents: one with the parents as they were
 * before the batch, and one with the parents after it. If only a parent has changed, both are the same version of the child.
 * No view is asked about a state within the batch, so a mutation can write a parent and a child in any order.
 */
import type { Ancestry, Generation } from '../../app/ancestry.ts';
import { keyInTable, tableOfKey } from '../../queries/tables.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { StoredRow } from '../../store/state/row-format.ts';
import { parentKeyOf, pinParent, selectionOfChildren } from '../admission/parent-rows.ts';
import { valueForView } from '../admission/views.ts';
import { IndexCursor } from '../log/index-cursor.ts';
import { LogRecord } from '../log/log-record.ts';

/** The descendants of a batch's parents are read without a pause. With more, an answer is read again in steps. */
export const DESCENDANTS_MAX = 5000;
const DESCENDANT_BYTES_MAX = 16 * 2 ** 20;

export interface PinnedChange {
  readonly key: string;
  readonly before: LogRecord | undefined;
  /** It may be a tombstone. Undefined if retention has taken the row. */
  readonly after: LogRecord | undefined;
}

export interface AncestorChange extends PinnedChange {
  /** Its place in the ancestry: 1 for a parent, 2 for a parent's parent. */
  readonly level: number;
}

type Side = 'before' | 'after';

/** Use it before the store takes further records. Its methods throw if the store cannot be read. */
export class FamilyBatch {
  readonly #store: RoomStore;
  readonly #room: string;
  /** By key, in the order of the rows' last changes. */
  readonly #changes = new Map<string, Record<Side, StoredRow | undefined>>();
  readonly #records: Record<Side, Map<string, LogRecord | undefined>> = {
    before: new Map(),
    after: new Map(),
  };

  constructor(store: RoomStore, room: string) {
    this.#store = store;
    this.#room = room;
  }

  /** Takes the arguments of a `ChangeWatcher`. */
  add(before: StoredRow | undefined, after: StoredRow | undefined): void {
    const key = (before ?? after)!.record.key!;
    if (keyInTable(key) === '') return;
    const first = this.#changes.get(key) ?? { before };
    this.#changes.delete(key);
    this.#changes.set(key, { before: first.before, after });
  }

  /** The children that were written themselves, in the order of the log. */
  ownChanges(ancestry: Ancestry): PinnedChange[] {
    return this.#keysIn(ancestry[0]!).map((key) => this.#changeOf(ancestry, 0, key));
  }

  ancestorChanges(ancestry: Ancestry): AncestorChange[] {
    return ancestry.flatMap((generation, level) =>
      (level === 0 ? [] : this.#keysIn(generation)).map((key) => ({
        ...this.#changeOf(ancestry, level, key),
        level,
      })),
    );
  }

  /** The children below these ancestors that were not written themselves. Undefined if they are too many, or an index is not built yet. */
  childrenBelow(
    ancestry: Ancestry,
    ancestors: readonly AncestorChange[],
  ): PinnedChange[] | undefined {
    const budget = { rows: DESCENDANTS_MAX, bytes: DESCENDANT_BYTES_MAX };
    let rows: LogRecord[] = [];
    for (let level = ancestry.length - 1; level > 0; level--) {
      const changed = ancestors.filter((it) => it.level === level);
      const keys = new Set([...rows, ...changed].map(({ key }) => key!));
      rows = [];
      for (const key of keys)
        if (!this.#addChildren(ancestry[level - 1]!, key, rows, budget)) return undefined;
    }
    return rows
      .filter(({ key }) => !this.#changes.has(key!))
      .map(({ key }) => this.#changeOf(ancestry, 0, key!));
  }

  /** Whether the child with this key lay below one of these ancestors before the batch. */
  wasBelow(ancestry: Ancestry, childKey: string, ancestors: readonly AncestorChange[]): boolean {
    let key: string | undefined = childKey;
    for (let level = 0; level + 1 < ancestry.length; level++) {
      const row = this.#pinned(ancestry, level, key, 'before');
      key = row?.value ? parentKeyIn(ancestry[level]!, row) : undefined;
      if (key === undefined) return false;
      if (ancestors.some((ancestor) => ancestor.key === key)) return true;
    }
    return false;
  }

  /** Returns whether it has found all. */
  #addChildren(
    { described, link }: Generation,
    parentKey: string,
    found: LogRecord[],
    budget: { rows: number; bytes: number },
  ): boolean {
    const selection = selectionOfChildren({ described, link: link! }, parentKey);
    if (!this.#store.indexes.isBuilt(this.#room, selection)) return false;
    for (const cursor = new IndexCursor(this.#room, selection); !cursor.isAll;) {
      for (const { row } of cursor.read(this.#store, budget.rows + 1, undefined).rows) {
        found.push(row);
        budget.rows--;
        budget.bytes -= row.sizeBytes;
      }
      if (budget.rows < 0 || budget.bytes < 0) return false;
    }
    return true;
  }

  #keysIn({ table }: Generation): string[] {
    return [...this.#changes.keys()].filter((key) => tableOfKey(key) === table);
  }

  #changeOf(ancestry: Ancestry, level: number, key: string): PinnedChange {
    return {
      key,
      before: this.#pinned(ancestry, level, key, 'before'),
      after: this.#pinned(ancestry, level, key, 'after'),
    };
  }

  #pinned(ancestry: Ancestry, level: number, key: string, side: Side): LogRecord | undefined {
    const known = this.#records[side];
    if (known.has(key)) return known.get(key);
    const change = this.#changes.get(key);
    const row = change ? change[side] : this.#store.rows.get(this.#room, key);
    const record = row && new LogRecord({ room: this.#room, row });
    known.set(key, record);
    const generation = ancestry[level]!;
    if (!record?.value || generation.link === undefined) return record;
    const parentKey = parentKeyIn(generation, record);
    const parent =
      parentKey === undefined ? undefined : this.#pinned(ancestry, level + 1, parentKey, side);
    pinParent(record, parent?.value ? parent : undefined);
    return record;
  }
}

/** The stored key of the parent of a row in this table. */
export function parentKeyIn({ described, link }: Generation, row: LogRecord): string | undefined {
  try {
    return parentKeyOf(link!, valueForView(described, row));
  } catch {
    // The view hides a row that it cannot read, and warns of it.
    return undefined;
  }
}

/**
 * Keeps a database from publishing, in a user's name, a row that would take over the children of a deleted parent
 * (admission/orphans.ts). A change is in a user's name if it has an author, or belongs to the call of a user's mutation.
 * That call may be in another room or a later `write`, so a mutation names its user in the parents that it publishes.
 *
 * A row of a synced table is always written. The database has committed it, and a reconciliation would bring it anyway.
 * So a user's mutation is checked before its commit (admission/outside-orphans.ts). If its row has children all the same,
 * because they were written after that check, the server logs a warning.
 */
import { withVersion } from '@odradek/client/versions';
import type { ChildTable } from '../../app/ancestry.ts';
import { RoomError } from '../../client/errors.ts';
import { indexKeyOfRow } from '../../queries/row-keys.ts';
import { isWithin, type Selection } from '../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../queries/tables.ts';
import { ReadRows } from '../admission/mutations/read-rows.ts';
import { tablesBelow, type Place } from '../admission/orphans.ts';
import { selectionOfChildren } from '../admission/parent-rows.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { OutsideChange } from './api.ts';
import { transactionsOf } from './chunks.ts';

const REFUSED =
  "a database has published a row in a user's name whose key still has children, so the row is left out";
const ADOPTED =
  "a user's mutation has made a synced row the parent of rows that only the room has: never use a key twice";

/** A change that writes a parent in a user's name. */
interface ParentWrite {
  readonly children: readonly ChildTable[];
  /** The keys that its transaction writes. These children are no orphans. */
  readonly written: ReadonlySet<string | null>;
}

/** One attempt to decide about a chunk. */
interface Run {
  readonly keys: ReadonlySet<string | null>;
  /** The last change of each row among the transactions that were passed. The store does not have these yet. */
  readonly passed: Map<string | null, OutsideChange>;
  /** Their keys in the index of children, as far as they were needed. */
  readonly indexKeys: Map<OutsideChange, string | undefined>;
  readonly reads: ReadRows[];
}

export class AdoptionGuard {
  readonly #place: Place;
  readonly #partition: FollowedPartition;
  /** By the position of the change. */
  readonly #parentWrites: ReadonlyMap<number, ParentWrite>;
  #run: Run | undefined;

  /** Takes all changes of one `write`. Undefined if none of them has to be checked. */
  static of(place: Place, changes: readonly OutsideChange[]): AdoptionGuard | undefined {
    if (place.services.app.rulesOf(place.room)?.view === undefined) return undefined;
    const parentWrites = new Map<number, ParentWrite>();
    for (const transaction of transactionsOf(changes)) {
      const last = transaction.at(-1)!;
      const isOfUser = last.call !== undefined && last.author !== null;
      let written: Set<string | null> | undefined;
      for (const { position, key, value, author, isOfTable } of transaction) {
        if (key === null || value === null) continue;
        if (!isOfUser && (isOfTable || author === null)) continue;
        const children = tablesBelow(place, key);
        if (children.length === 0) continue;
        written ??= new Set(transaction.map((change) => change.key));
        parentWrites.set(position, { children, written });
      }
    }
    return parentWrites.size > 0 ? new AdoptionGuard(place, parentWrites) : undefined;
  }

  private constructor(place: Place, parentWrites: ReadonlyMap<number, ParentWrite>) {
    this.#place = place;
    this.#partition = place.services.logs.of(place.topic, place.room).partition;
    this.#parentWrites = parentWrites;
  }

  /** Whether this change by another writer voids the latest result of `refusedAmong`. */
  dependsOn(key: string, change: LogRecord): boolean {
    const run = this.#run;
    if (run === undefined || run.keys.has(key)) return false;
    return run.reads.some((read) => read.includes(key, change));
  }

  /** Takes the changes that the log is going to get next, while they have the turn of the room. Rejects if they have to wait. */
  async refusedAmong(changes: readonly OutsideChange[]): Promise<Set<OutsideChange>> {
    const keys = new Set(changes.map(({ key }) => key));
    const run: Run = { keys, passed: new Map(), indexKeys: new Map(), reads: [] };
    const refused = new Set<OutsideChange>();
    this.#run = run;
    for (const transaction of transactionsOf(changes)) {
      for (const change of transaction) if (await this.#isRefused(run, change)) refused.add(change);
      for (const change of transaction)
        if (!refused.has(change) && !change.isVoid) run.passed.set(change.key, change);
    }
    return refused;
  }

  async #isRefused(run: Run, change: OutsideChange): Promise<boolean> {
    const write = this.#parentWrites.get(change.position);
    if (write === undefined) return false;
    const { services, room } = this.#place;
    const key = change.key!;
    const present = run.passed.get(key) ?? (await this.#partition.row(room, key));
    if (present?.value) return false;
    for (const child of write.children) {
      const search = this.#findOrphan(run, write, child, selectionOfChildren(child, key));
      // A synced row does not wait for an index that only a warning needs.
      const orphan = await (change.isOfTable ? search.catch(() => undefined) : search);
      if (orphan === undefined || (change.isOfTable && orphan.isOfTable)) continue;
      const details = { topic: child.described.name, room, key: keyInTable(key) };
      services.warnings.warn(change.isOfTable ? ADOPTED : REFUSED, details);
      return !change.isOfTable;
    }
    return false;
  }

  async #findOrphan(
    { passed, indexKeys, reads }: Run,
    { written }: ParentWrite,
    { described }: ChildTable,
    selection: Selection,
  ): Promise<Pick<OutsideChange, 'isOfTable'> | undefined> {
    for (const [key, change] of passed) {
      if (!change.value || written.has(key) || tableOfKey(key) !== selection.table) continue;
      if (!indexKeys.has(change)) {
        const row = { value: change.value, headers: withVersion([], change.version) };
        indexKeys.set(change, indexKeyOfRow(described, selection, keyInTable(key!), row));
      }
      if (isWithin(selection.ranges, indexKeys.get(change))) return change;
    }
    const read = new ReadRows(this.#place.services.app, this.#partition, this.#place.room);
    const skipped = { has: (key: string): boolean => written.has(key) || passed.has(key) };
    reads.push(read);
    try {
      const [row] = (await read.select({ ...selection, limit: 1 }, skipped)).values();
      return row && { isOfTable: row.group?.table !== undefined };
    } catch (error) {
      // The children are too many to look through, or their index cannot work. To wait would stop the bridge for good.
      if (error instanceof RoomError) return { isOfTable: true };
      throw error;
    }
  }
}

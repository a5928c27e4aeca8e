/**
 * The stored rows that the copies of one topic in one room share (storage/row-set-format.ts). Each change is one small
 * transaction, and what is in memory changes only when that has succeeded.
 */
import type { Selection } from '../../queries/selection.ts';
import { TABLE_MARK } from '../../queries/tables.ts';
import { SUMMARY_KEY, selectionIn } from '../../queries/virtual-topic.ts';
import { bytesOf } from '../record-bytes.ts';
import type { FencedStorage } from '../storage/fenced-storage.ts';
import { COPIES, erase, recordsTableOf, type CopiedRecord } from '../storage/format.ts';
import { HOLDER, ROW_SET, isLater } from '../storage/row-set-format.ts';
import type { HolderHead, HolderState, RowSetHead, SharedRow } from '../storage/row-set-format.ts';
import type { StorageTransaction } from '../storage/storage.ts';
import { isSameRecord } from '../store/same-record.ts';
import { isOfOtherHistory, type Standing } from '../undone.ts';

export const READ_RECORDS = 2_000;
export const STEP_RECORDS = 500;
/** Further outdated rows wait for the next check of their holders. */
const OUTDATED_MAX = 250_000;

/** A key, with the offset of a version that is no longer the row's present one, and perhaps with that one. */
export type Outdated = readonly [key: string, offset: number, present?: Standing];

/** A copy of rows, as its set knows it. */
export class Holder {
  readonly id: number;
  /** Of its head and its table. */
  readonly key: string;
  /** Undefined until a step has stored it. */
  stored: HolderHead | undefined;
  /** Set while the copy is in memory. */
  copy: OpenCopy | undefined;
  readonly #name: string;
  #selection: Selection | undefined;

  /** `name` is that of the copy's virtual topic. */
  constructor(id: number, key: string, name: string, stored: HolderHead | undefined) {
    this.id = id;
    this.key = key;
    this.#name = name;
    this.stored = stored;
  }

  /** A page may have a thousand holders at its start, and needs the selections of few. */
  get selection(): Selection {
    return (this.#selection ??= selectionIn(this.#name));
  }
}

export interface OpenCopy {
  readonly records: { get(key: string): CopiedRecord | undefined };
  /** Whether the server vouches for its rows at this moment. */
  isLive(): boolean;
  /** The keys for which the set has something else than the copy. */
  readonly differing: Set<string>;
  /** The transactions that it has planned. */
  readonly steps: readonly unknown[];
}

/** What one transaction makes of a row. Undefined leaves it alone. */
type Change = (stored: SharedRow | undefined, key: string) => SharedRow | undefined;

interface Step {
  readonly keys: readonly string[];
  readonly change: Change;
  /** The holder whose step it is. With `head` undefined it ends. */
  readonly own?: { readonly holder: Holder; readonly head: () => HolderHead | undefined };
  readonly also?: ((transaction: StorageTransaction) => void) | undefined;
}

const sizeOf = (shared: SharedRow | undefined): number =>
  shared?.holders.length ? bytesOf(shared.row ?? { key: shared.key, value: null, headers: [] }) : 0;

const isWindow = ({ selection }: Holder): boolean => selection.limit < Infinity;

export class RowSet {
  /** Of its head and its table. */
  readonly key: string;
  readonly place: Pick<RowSetHead, 'room' | 'topic'>;
  /** Of the stored rows. */
  bytes: number;
  /** By id, including those that are being released. */
  readonly holders = new Map<number, Holder>();
  /** The holders whose rows have yet to be let go, each with the last key that a step has passed. */
  readonly releasing = new Map<Holder, string | undefined>();
  /** The rows that are known to have changed or gone, until the storage says so. Each has the offset of its last version. */
  readonly #outdated = new Map<string, number>();
  /** The present versions of some of those. */
  readonly #standing = new Map<string, Standing>();
  /** The keys of those that this device has written. */
  readonly #written = new Set<string>();
  /** What `read` has got by key since the last step. The check of a stored answer asks for the same rows a moment later. */
  #justRead = new Map<string, SharedRow | undefined>();
  readonly #storage: FencedStorage;
  readonly #table: string;
  #storedHolders = 0;
  #lastId = 0;

  constructor(storage: FencedStorage, room: string, topic: string, bytes = 0) {
    this.key = keyOfRowSet(room, topic);
    this.bytes = bytes;
    this.#storage = storage;
    this.place = { room, topic };
    this.#table = recordsTableOf(this.key);
  }

  /** Whether some holders are mixed, and their heads do not say so yet. */
  get hasOutdated(): boolean {
    return this.#outdated.size > 0;
  }

  get hasWork(): boolean {
    return this.releasing.size > 0 || this.#outdated.size > 0;
  }

  /** `name` is that of the copy's virtual topic. */
  add(name: string, stored?: HolderHead): Holder {
    const { room, topic } = this.place;
    const id = stored?.id ?? this.#lastId + 1;
    const holder = new Holder(id, `${HOLDER}${id}|${room}|${topic}`, name, stored);
    this.#lastId = Math.max(this.#lastId, id);
    if (stored) this.#storedHolders++;
    this.holders.set(id, holder);
    return holder;
  }

  outdate(rows: Iterable<Outdated>, areOwn = false): void {
    for (const [key, offset, present] of rows) {
      if (this.#outdated.size >= OUTDATED_MAX) return;
      this.#outdated.set(key, Math.max(offset, this.#outdated.get(key) ?? -1));
      if (present) this.#standing.set(key, present);
      if (areOwn) this.#written.add(key);
    }
  }

  /** Visits the rows of a holder, and may visit others. */
  async read(holder: Holder, visit: (rows: SharedRow[]) => void): Promise<void> {
    // One read of a range costs about half as much for each row as a read by key, and saves a round trip.
    const hasMostRows = this.bytes <= 2 * (holder.stored?.state.rowBytes ?? 0);
    if (hasMostRows || !isWindow(holder)) return this.scan(holder.selection.table, visit);
    for (let after: string | undefined; ;) {
      // A step that ends meanwhile replaces the map.
      const justRead = this.#justRead;
      const [keys, rows] = await this.#storage.transact('read', async (transaction) => {
        const listed = await this.#keysOf(transaction, holder, READ_RECORDS, after);
        return [listed, await this.#get(transaction, listed)] as const;
      });
      if (justRead.size < READ_RECORDS)
        for (const [at, key] of keys.entries()) justRead.set(key, rows[at]);
      visit(this.present(rows));
      if (keys.length < READ_RECORDS) return;
      after = keys.at(-1);
    }
  }

  /** Visits the rows of a table in pages, until `visit` returns false. For the topic's own rows it visits all. */
  async scan(
    table: string,
    visit: (rows: SharedRow[]) => boolean | void,
    pageRows = READ_RECORDS,
  ): Promise<void> {
    for (let after: string | undefined; ;) {
      const rows = await this.#storage.transact('read', (transaction) =>
        this.#list(transaction, table, pageRows, after),
      );
      if (visit(this.present(rows)) === false || rows.length < pageRows) return;
      after = rows.at(-1)!.key;
    }
  }

  async get(keys: readonly string[]): Promise<SharedRow[]> {
    if (keys.every((key) => this.#justRead.has(key)))
      return this.present(keys.map((key) => this.#justRead.get(key)));
    return this.present(await this.#storage.transact('read', (it) => this.#get(it, keys)));
  }

  /** Stores one step of a copy. An edit without a record lets go of its row. */
  async write(
    holder: Holder,
    edits: ReadonlyMap<string, CopiedRecord | undefined>,
    state: HolderState,
    { isVoid = false, also }: { readonly isVoid?: boolean; readonly also?: Step['also'] },
  ): Promise<void> {
    const { id } = holder;
    const { stamp } = state;
    const { differing } = holder.copy!;
    const keys = [...edits.keys()].filter((key) => key !== SUMMARY_KEY || !isWindow(holder));
    const lost = new Set<string>();
    const change: Change = (stored, key) => {
      const row = edits.get(key);
      const holders = (stored?.holders ?? []).filter((it) => it !== id);
      const wins = stored === undefined || isLater(stamp, stored);
      if (row === undefined) {
        // A row that leaves a window may only have been pushed out of it.
        const isGone = wins && !isWindow(holder) && !this.#isVouchedFor(stored, id);
        return stored && { ...stored, holders, row: isGone ? undefined : stored.row };
      }
      holders.push(id);
      if (!wins && !isSameRecord(stored.row, row)) lost.add(key);
      if (!wins) return { ...stored, holders };
      const connection = Math.max(stamp.connection, stored?.connection ?? 0);
      return {
        key,
        row,
        holders,
        connection,
        offset: stamp.offset,
        ownSequence: stamp.ownSequence,
      };
    };
    const head = (): HolderHead => {
      const isMixed = lost.size > 0 || [...differing].some((key) => !edits.has(key));
      return this.#headOf(holder, state, isMixed, isVoid);
    };
    await this.#run('relaxed', async () => ({
      keys,
      change,
      own: { holder, head },
      also: (transaction) => {
        const table = recordsTableOf(holder.key);
        for (const key of isWindow(holder) ? keys : [])
          if (edits.get(key)) transaction.put(table, key, key);
          else transaction.delete(table, key);
        also?.(transaction);
      },
    }));
    for (const key of keys) differing.delete(key);
    for (const key of lost) differing.add(key);
  }

  /**
   * Takes one step of each kind of its own work. Returns the holders that have lost a row to a write of this device.
   * `isWaiting` says that a closed copy has yet to be stored.
   */
  async work(isWaiting: boolean): Promise<Holder[]> {
    // A step that is already planned could bring an outdated row back.
    const mayStore =
      this.#outdated.size > 0 &&
      !isWaiting &&
      ![...this.holders.values()].some(({ copy }) => copy?.steps.length);
    const lacking = mayStore ? await this.#storeOutdated() : [];
    const [first] = this.releasing;
    if (first) await this.#release(...first);
    return lacking;
  }

  async #storeOutdated(): Promise<Holder[]> {
    const lacking = new Set<Holder>();
    const taken = new Map<string, number>();
    for (const [key, offset] of this.#outdated)
      if (taken.set(key, offset).size >= STEP_RECORDS) break;
    const change: Change = (stored, key) => {
      if (!stored || (stored.row && !this.#isOutdated(stored))) return undefined;
      if (this.#written.has(key)) for (const it of this.#holdersOf(stored)) lacking.add(it);
      return stored.row && { ...stored, row: undefined };
    };
    await this.#run('relaxed', async () => ({ keys: [...taken.keys()], change }));
    for (const [key, offset] of taken) {
      if (this.#outdated.get(key) !== offset) continue;
      this.#outdated.delete(key);
      this.#standing.delete(key);
      this.#written.delete(key);
    }
    return [...lacking];
  }

  async #release(holder: Holder, after: string | undefined): Promise<void> {
    const { id, stored } = holder;
    const change: Change = (shared) =>
      shared?.holders.includes(id)
        ? { ...shared, holders: shared.holders.filter((it) => it !== id) }
        : undefined;
    let keys: string[] = [];
    const isLast = (): boolean => keys.length < STEP_RECORDS;
    if (stored !== undefined)
      await this.#run('strict', async (transaction) => {
        keys = await this.#keysOf(transaction, holder, STEP_RECORDS, after);
        const head = (): HolderHead | undefined =>
          isLast() ? undefined : { ...stored, isVoid: true };
        return { keys, change, own: { holder, head } };
      });
    if (!isLast()) return void this.releasing.set(holder, keys.at(-1));
    this.releasing.delete(holder);
    this.holders.delete(id);
  }

  /** Changes rows, and notes in the heads of their other holders that these are mixed now. */
  async #run(
    mode: 'relaxed' | 'strict',
    plan: (transaction: StorageTransaction) => Promise<Step>,
  ): Promise<void> {
    const heads = new Map<Holder, HolderHead | undefined>();
    const replaced: (readonly [OpenCopy, string])[] = [];
    const head = await this.#storage.transact(mode, async (transaction) => {
      const { keys, change, own, also } = await plan(transaction);
      const before = await this.#get(transaction, keys);
      let { bytes } = this;
      for (const [at, key] of keys.entries()) {
        const stored = before[at];
        const next = change(stored, key);
        if (next === undefined) continue;
        bytes += sizeOf(next) - sizeOf(stored);
        if (next.holders.length > 0) transaction.put(this.#table, key, next);
        else transaction.delete(this.#table, key);
        for (const other of isSameRecord(stored?.row, next.row) ? [] : this.#holdersOf(next)) {
          const { copy } = other;
          if (other === own?.holder || (copy && isSameRecord(copy.records.get(key), next.row)))
            continue;
          if (copy) replaced.push([copy, key]);
          if (other.stored?.isMixed === false) heads.set(other, { ...other.stored, isMixed: true });
        }
      }
      if (own) heads.set(own.holder, own.head());
      let holders = this.#storedHolders;
      for (const [holder, next] of heads) {
        holders += Number(next !== undefined) - Number(holder.stored !== undefined);
        if (next) transaction.put(COPIES, holder.key, next);
        else erase(transaction, holder.key);
      }
      also?.(transaction);
      const usedAtMs = own?.holder.stored?.usedAtMs ?? 0;
      const ofSet: RowSetHead = { kind: ROW_SET, ...this.place, bytes, usedAtMs, holders };
      transaction.put(COPIES, this.key, ofSet);
      return ofSet;
    });
    this.#justRead = new Map();
    this.bytes = head.bytes;
    this.#storedHolders = head.holders;
    for (const [holder, next] of heads) holder.stored = next;
    for (const [copy, key] of replaced) copy.differing.add(key);
  }

  #headOf({ id }: Holder, state: HolderState, isMixed: boolean, isVoid: boolean): HolderHead {
    const { bytes, usedAtMs } = state.head;
    return { kind: HOLDER + id, ...this.place, bytes, usedAtMs, id, state, isMixed, isVoid };
  }

  #holdersOf({ holders }: SharedRow): Holder[] {
    return holders.flatMap((id) => this.holders.get(id) ?? []);
  }

  /** Whether a live copy has this version, apart from the one with the id `except`. */
  #isVouchedFor(shared: SharedRow | undefined, except?: number): boolean {
    return (
      shared?.row !== undefined &&
      this.#holdersOf(shared).some(
        ({ id, copy }) =>
          id !== except && copy?.isLive() && isSameRecord(copy.records.get(shared.key), shared.row),
      )
    );
  }

  #isOutdated(shared: SharedRow): boolean {
    const { key, row } = shared;
    if (row === undefined) return false;
    const isReplaced = row.offset <= (this.#outdated.get(key) ?? -Infinity);
    return (
      (isReplaced || isOfOtherHistory(row, this.#standing.get(key))) && !this.#isVouchedFor(shared)
    );
  }

  /** The rows as they are going to be when all outdated ones are stored. */
  present(rows: readonly (SharedRow | undefined)[]): SharedRow[] {
    return rows
      .filter((it) => it !== undefined)
      .map((it) => (this.#isOutdated(it) ? { ...it, row: undefined } : it));
  }

  #get(
    transaction: StorageTransaction,
    keys: readonly string[],
  ): Promise<(SharedRow | undefined)[]> {
    return Promise.all(keys.map((key) => transaction.get(this.#table, key) as Promise<SharedRow>));
  }

  /** A whole table has no list of its keys, so for it these are the keys of all rows of that table. */
  async #keysOf(
    transaction: StorageTransaction,
    holder: Holder,
    count: number,
    after: string | undefined,
  ): Promise<string[]> {
    if (isWindow(holder))
      return transaction.list(recordsTableOf(holder.key), count, { after }) as Promise<string[]>;
    const rows = await this.#list(transaction, holder.selection.table, count, after);
    return rows.map(({ key }) => key);
  }

  #list(
    transaction: StorageTransaction,
    table: string,
    count: number,
    after: string | undefined,
  ): Promise<SharedRow[]> {
    // The space is the character behind the mark.
    const start = TABLE_MARK + table;
    const range = table ? { after: after ?? start + TABLE_MARK, before: `${start} ` } : { after };
    return transaction.list(this.#table, count, range) as Promise<SharedRow[]>;
  }
}

export const keyOfRowSet = (room: string, topic: string): string => `${ROW_SET}|${room}|${topic}`;

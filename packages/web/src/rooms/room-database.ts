/** Keeps the outbox and the copies of one user's rooms in IndexedDB. All tables share one object store. */
import { ClientClosed, OutcomeUnknown } from '@odradek/client/client-errors';
import type { RoomStorage, StorageTransaction, TransactionMode } from '@odradek/rooms/client';
import { beginInTurn } from '@odradek/storage/indexeddb-turns';
import { deleteDB, openDB, unwrap } from 'idb';
import type { IDBPDatabase, IDBPTransaction } from 'idb';
import { within } from '../timing.ts';

/** Its keys are [table, key]. */
const STORE = 'tables';
const SCRATCH = 'odradek.scratch';
const MISSES = 1_000;
const ANSWER_MS = 20_000;
const NO_ANSWER = `IndexedDB has not answered for ${ANSWER_MS / 1000} s: close the tabs that hang`;
const TERMINATED = 'the browser has closed IndexedDB, probably to clear the data of the site';

type Transaction = IDBPTransaction<unknown, [typeof STORE], 'readonly' | 'readwrite'>;

/** A transaction that has not ended yet. */
interface Running {
  readonly connection: IDBDatabase;
  /** Does nothing if the transaction is already being committed. */
  abort(reason: Error): void;
  /** Makes the transaction's call reject, without waiting for an event of the browser. */
  giveUp(reason: Error): void;
}

const upgrade = (database: IDBPDatabase): void => void database.createObjectStore(STORE);

/** An array sorts behind all numbers and strings. */
const rangeOf = (
  table: string,
  after: IDBValidKey = -Infinity,
  before: IDBValidKey = [],
): IDBKeyRange => IDBKeyRange.bound([table, after], [table, before], true, true);

const closeWhenOpen = (opening: Promise<IDBPDatabase> | undefined): void =>
  void opening?.then((database) => database.close()).catch(() => {});

/**
 * Resolves after the commit. Rejects after an abort with the browser's error, or with null if this page has aborted.
 * `done` alone rejects as soon as a request fails, when the transaction does not have its error yet.
 */
function commitOf(transaction: Transaction): Promise<void> {
  const aborted = new Promise((resolve) => transaction.addEventListener('abort', resolve));
  return transaction.done.catch(async () => {
    await aborted;
    throw transaction.error;
  });
}

export class RoomDatabase implements RoomStorage {
  /** Set until the check of `admitAfter` has passed. */
  admit: (() => Promise<void>) | undefined;
  readonly #name: string;
  readonly #onLost: () => void;
  readonly #running = new Set<Running>();
  #opening: Promise<IDBPDatabase> | undefined;
  #isClosed = false;
  #wasFull = false;

  /** @param onLost - the browser or another page has ended the connection, probably to delete the data */
  constructor(name: string, onLost: () => void = () => {}) {
    this.#name = name;
    this.#onLost = onLost;
  }

  /** Later transactions wait for `check`, and reject if it does. The next one then checks again. */
  admitAfter(check: (storage: RoomStorage) => Promise<void>): void {
    let checking: Promise<void> | undefined;
    this.admit = () =>
      (checking ??= check({ transact: (mode, work) => this.#run(mode, work) })
        .then(() => (this.admit = undefined))
        .finally(() => (checking = undefined)));
  }

  readonly transact: RoomStorage['transact'] = async (mode, work) => {
    await this.admit?.();
    return this.#run(mode, work);
  };

  async #run<T>(
    mode: TransactionMode,
    work: (transaction: StorageTransaction) => Promise<T>,
  ): Promise<T> {
    const transaction = await beginInTurn(this.#name, () => this.#begin(mode));
    const store = transaction.objectStore(STORE);
    // Writes need no promise each: one that fails aborts the transaction, which then has the error.
    const plainStore = unwrap(store);
    let failure: unknown;
    const abort = (reason: unknown): boolean => {
      failure ??= reason;
      try {
        transaction.abort();
        return true;
      } catch {
        // It has ended, or is being committed.
        return false;
      }
    };
    // If the site's data is cleared during a transaction, Chromium may fire none of its events, nor those of its requests.
    let giveUp!: Running['giveUp'];
    const givenUp = new Promise<never>((_, reject) => (giveUp = reject));
    const committed = Promise.race([commitOf(transaction), givenUp]);
    const running: Running = { connection: plainStore.transaction.db, abort, giveUp };
    this.#running.add(running);
    const timeOut = async (): Promise<void> => {
      const error = new Error(NO_ANSWER);
      // A commit cannot be aborted, and may succeed on a slow disk. So it gets more time.
      const isCommitting = !abort(error);
      if (isCommitting) await within(ANSWER_MS, committed, () => {});
      this.disconnect();
      giveUp(isCommitting && mode !== 'read' ? new OutcomeUnknown(NO_ANSWER) : error);
      return committed;
    };
    const working = work({
      get: (table, key) => store.get([table, key]),
      list: async (table, count = Infinity, { after, before, isReversed } = {}) => {
        if (count < 1 || after! >= before!) return [];
        const limit = count < 2 ** 31 ? count : undefined;
        if (isReversed && limit) {
          // `getAll` reads only upwards, so a cursor finds the key below the last `count`.
          const last = await store.openKeyCursor(rangeOf(table, after, before), 'prev');
          if (last === null) return [];
          const below = await last.advance(limit);
          after = (below?.key as string[] | undefined)?.[1] ?? after;
        }
        const values = await store.getAll(rangeOf(table, after, before), limit);
        return isReversed ? values.toReversed() : values;
      },
      put: (table, key, value) => plainStore.put(value, [table, key]),
      delete: (table, key) => plainStore.delete([table, key]),
      clear: (table) => plainStore.delete(rangeOf(table)),
    }).catch((error: unknown) => {
      abort(error);
      throw error;
    });
    // A read has nothing to commit, and the news of its end would take another round trip.
    const ended =
      mode === 'read' ? Promise.race([committed, working.catch(() => committed)]) : committed;
    const [result, commit] = await Promise.allSettled([
      Promise.race([working, committed.then(() => working)]),
      within(ANSWER_MS, ended, timeOut),
    ]);
    this.#running.delete(running);
    if (mode !== 'read') {
      // What follows a full quota is the deletion of copies.
      const isFull = transaction.error?.name === 'QuotaExceededError';
      if (isFull || this.#wasFull) this.#reclaim().catch(() => {});
      this.#wasFull = isFull;
    }
    if (commit.status === 'rejected')
      throw commit.reason ?? failure ?? new Error('IndexedDB has aborted');
    if (result.status === 'rejected') throw result.reason;
    return result.value;
  }

  /** Resolves with the error if the storage is full or forbidden. It does not wait for `admit`. */
  tryWrite(): Promise<unknown> {
    return this.#run('relaxed', async (transaction) => {
      transaction.put('trial', 0, 0);
      transaction.clear('trial');
    }).catch((error: unknown) => error);
  }

  /** Lets the running transactions finish. The next one connects again. */
  disconnect(): void {
    closeWhenOpen(this.#opening);
    this.#opening = undefined;
  }

  /** Aborts the running transactions. In a page that is then frozen, they would block those of all other tabs. */
  close(): void {
    this.#isClosed = true;
    for (const { abort } of this.#running) abort(new ClientClosed('the bus is closed'));
    this.disconnect();
  }

  /**
   * Chromium counts deleted values against the quota until LevelDB compacts their files, which no write can cause any more.
   * Deleting a database makes it write out its log, and reads that miss make it merge the files.
   */
  async #reclaim(): Promise<void> {
    (await openDB(SCRATCH, 1, { upgrade })).close();
    await deleteDB(SCRATCH);
    await this.transact('read', (it) =>
      Promise.all(Array.from({ length: MISSES }, (_, key) => it.get('records|', key))),
    );
  }

  async #begin(mode: TransactionMode): Promise<Transaction> {
    for (let isFirst = true; ; isFirst = false) {
      const database = this.#isClosed ? undefined : await (this.#opening ??= this.#open());
      if (this.#isClosed) throw new ClientClosed('the bus is closed');
      try {
        return database!.transaction(STORE, mode === 'read' ? 'readonly' : 'readwrite', {
          durability: mode === 'strict' ? 'strict' : 'relaxed',
        });
      } catch (error) {
        // Safari loses connections without an event.
        this.disconnect();
        if (!isFirst) throw error;
      }
    }
  }

  async #open(): Promise<IDBPDatabase> {
    const lose = (): void => {
      this.disconnect();
      this.#onLost();
    };
    const terminated = async (): Promise<void> => {
      const closed = unwrap(await opening);
      for (const { connection, giveUp } of this.#running)
        if (connection === closed) giveUp(new Error(TERMINATED));
      lose();
    };
    const opening = openDB(this.#name, 1, { upgrade, blocking: lose, terminated });
    const late = (): Promise<never> => Promise.reject(new Error(NO_ANSWER));
    try {
      return await within(ANSWER_MS, opening, late);
    } catch (error) {
      this.#opening = undefined;
      closeWhenOpen(opening);
      throw error;
    }
  }
}

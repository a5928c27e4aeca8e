/** Keeps the outbox and the copies of one user's rooms in IndexedDB. All tables share one object store. */
import { ClientClosed } from '@odradek/client/client-errors';
import type { RoomStorage, StorageTransaction, TransactionMode } from '@odradek/rooms/client';
import { openDB } from 'idb';
import type { IDBPDatabase } from 'idb';
import { within } from '../timing.ts';

const VERSION = 1;
/** Its keys are [table, key]. */
const STORE = 'tables';
const ANSWER_MS = 20_000;
const NO_ANSWER = `IndexedDB has not answered for ${ANSWER_MS / 1000} s: close the tabs that hang`;

/** An array sorts behind all numbers and strings. */
const rangeOf = (
  table: string,
  after: IDBValidKey = -Infinity,
  before: IDBValidKey = [],
): IDBKeyRange => IDBKeyRange.bound([table, after], [table, before], true, true);

const closeWhenOpen = (opening: Promise<IDBPDatabase> | undefined): void =>
  void opening?.then((database) => database.close()).catch(() => {});

export class RoomDatabase implements RoomStorage {
  readonly #name: string;
  readonly #onLost: () => void;
  readonly #aborts = new Set<(reason: unknown) => void>();
  #opening: Promise<IDBPDatabase> | undefined;
  #isClosed = false;

  /** @param onLost - the browser or another page has ended the connection, probably to delete the data */
  constructor(name: string, onLost: () => void = () => {}) {
    this.#name = name;
    this.#onLost = onLost;
  }

  async transact<T>(
    mode: TransactionMode,
    work: (transaction: StorageTransaction) => Promise<T>,
  ): Promise<T> {
    const transaction = await this.#begin(mode);
    const { store } = transaction;
    let failure: unknown;
    const abort = (reason: unknown): void => {
      failure ??= reason;
      try {
        transaction.abort();
      } catch {
        // It has ended, or is being committed.
      }
    };
    // A request that fails aborts the transaction, which then has the error.
    const change = (request: Promise<unknown>): void => void request.catch(() => {});
    const timer = setTimeout(() => abort(new Error(NO_ANSWER)), ANSWER_MS);
    this.#aborts.add(abort);
    const [result, commit] = await Promise.allSettled([
      work({
        get: (table, key) => store.get([table, key]),
        list: async (table, count = Infinity, { after, before, isReversed } = {}) => {
          if (count < 1 || after! >= before!) return [];
          const limit = count < 2 ** 31 ? count : undefined;
          if (isReversed && limit) {
            // `getAll` reads only upwards, so a cursor finds the key below the last `count`.
            const last = await store.openKeyCursor(rangeOf(table, after, before), 'prev');
            after =
              ((await last?.advance(limit))?.key as [string, string] | undefined)?.[1] ?? after;
          }
          const values = await store.getAll(rangeOf(table, after, before), limit);
          return isReversed ? values.toReversed() : values;
        },
        put: (table, key, value) => change(store.put!(value, [table, key])),
        delete: (table, key) => change(store.delete!([table, key])),
        clear: (table) => change(store.delete!(rangeOf(table))),
      }).catch((error: unknown) => {
        abort(error);
        throw error;
      }),
      transaction.done,
    ]);
    clearTimeout(timer);
    this.#aborts.delete(abort);
    if (commit.status === 'rejected') throw transaction.error ?? failure ?? commit.reason;
    if (result.status === 'rejected') throw result.reason;
    return result.value;
  }

  /** Resolves with the error if the storage is full or forbidden. */
  tryWrite(): Promise<unknown> {
    return this.transact('relaxed', async (transaction) => {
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
    for (const abort of this.#aborts) abort(new ClientClosed('the bus is closed'));
    this.disconnect();
  }

  async #begin(mode: TransactionMode) {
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
    const lost = (): void => (this.disconnect(), this.#onLost());
    const opening = openDB(this.#name, VERSION, {
      upgrade: (database) => void database.createObjectStore(STORE),
      blocking: lost,
      terminated: lost,
    });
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

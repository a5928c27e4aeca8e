import type { RoomStorage, StorageKey, StorageTransaction, TransactionMode } from './storage.ts';

/** The storage of a client that keeps nothing beyond its own life. */
export class MemoryStorage implements RoomStorage {
  readonly #tables = new Map<string, Map<StorageKey, unknown>>();
  #last: Promise<unknown> = Promise.resolve();

  transact<T>(
    _mode: TransactionMode,
    work: (transaction: StorageTransaction) => Promise<T>,
  ): Promise<T> {
    const tables = this.#tables;
    const result = this.#last.then(async () => {
      const changes: (() => unknown)[] = [];
      const value = await work({
        get: async (table, key) => tables.get(table)?.get(key),
        list: async (table, count, after) => {
          const rows = [...(tables.get(table) ?? [])].filter(([key]) => !(key <= after!));
          if (count) rows.sort(([one], [other]) => (one < other ? -1 : 1)).splice(count);
          return rows.map(([, stored]) => stored);
        },
        put: (table, key, stored) =>
          changes.push(() => tables.set(table, (tables.get(table) ?? new Map()).set(key, stored))),
        delete: (table, key) => changes.push(() => tables.get(table)?.delete(key)),
        clear: (table) => changes.push(() => tables.delete(table)),
      });
      for (const change of changes) change();
      return value;
    });
    this.#last = result.catch(() => {});
    return result;
  }
}

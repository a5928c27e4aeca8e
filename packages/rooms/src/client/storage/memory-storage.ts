import { OrderedMap } from '../store/ordered-map.ts';
import type { RoomStorage, StorageKey, StorageTransaction, TransactionMode } from './storage.ts';

/** The storage of a client that keeps nothing beyond its own life. */
export class MemoryStorage implements RoomStorage {
  readonly #tables = new Map<string, OrderedMap<StorageKey, unknown>>();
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
        list: async (table, count, range) => tables.get(table)?.scan(range, count) ?? [],
        put: (table, key, stored) =>
          changes.push(() => {
            if (!tables.has(table)) tables.set(table, new OrderedMap());
            tables.get(table)!.set(key, stored);
          }),
        delete: (table, key) => changes.push(() => tables.get(table)?.set(key, undefined)),
        clear: (table) => changes.push(() => tables.delete(table)),
      });
      for (const change of changes) change();
      return value;
    });
    this.#last = result.catch(() => {});
    return result;
  }
}

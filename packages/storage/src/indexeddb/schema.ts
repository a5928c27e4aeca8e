/**
 * Declares the schema of the IndexedDB database that holds a broker's files. Also declares the types for transactions
 * on this database.
 */
import type { DBSchema, IDBPTransaction, StoreNames } from 'idb';

export interface Schema extends DBSchema {
  /** The size of each file, by name. */
  files: { key: string; value: number };
  /** The bytes of the files, by name and position (see extents.ts). */
  extents: { key: [name: string, position: number]; value: Uint8Array };
  /** The latest appended bytes, by owner, name and position (see journal.ts). */
  journal: { key: [owner: number, name: string, position: number]; value: Uint8Array };
  /** The number of the present owner, under the key `owner`. Each owner increments it. */
  owner: { key: string; value: number };
}

export type ReadTransaction = IDBPTransaction<Schema, StoreNames<Schema>[], 'readonly'>;
export type WriteTransaction = IDBPTransaction<Schema, StoreNames<Schema>[], 'readwrite'>;

export const stores: StoreNames<Schema>[] = ['files', 'extents', 'journal', 'owner'];

/** Ignores the failure of a request. The transaction fails with it, and callers wait for the transaction. */
export function ignoreRejection(request: Promise<unknown>): void {
  request.catch(() => {});
}

/** Where a client keeps its outbox and its copies of rooms: tables of values, changed in transactions. */
import type { KeyRange } from '../store/ordered-map.ts';

export type { KeyRange };

/** The keys of one table are all strings or all numbers, and are ordered as by `<`. */
export type StorageKey = string | number;

/**
 * - read: changes nothing.
 * - relaxed: a power failure may undo the transaction as a whole.
 * - strict: the transaction is on the disk when it has resolved.
 */
export type TransactionMode = 'read' | 'relaxed' | 'strict';

/** Values are JSON with Uint8Array, undefined and any number in it, and nobody changes them. Reads come before changes. */
export interface StorageTransaction {
  get(table: string, key: StorageKey): Promise<unknown>;
  /** The values of the first `count` keys in a range, in the keys' order or reversed. Default: the whole table. */
  list(table: string, count?: number, range?: KeyRange): Promise<unknown[]>;
  put(table: string, key: StorageKey, value: unknown): void;
  delete(table: string, key: StorageKey): void;
  clear(table: string): void;
}

export interface RoomStorage {
  /**
   * Runs `work` atomically, and isolated from the transactions of all tabs. `work` waits only for the transaction's
   * own reads. If it rejects, nothing changes. A storage that is full rejects with an error named `QuotaExceededError`.
   */
  transact<T>(
    mode: TransactionMode,
    work: (transaction: StorageTransaction) => Promise<T>,
  ): Promise<T>;
}

export interface ClosableStorage extends RoomStorage {
  /** Called when no transaction runs any more. */
  close(): Promise<void>;
}

/** Keeps storages by name: one for each user of an app, and one that lists them. A name fits the name of a file. */
export interface StorageAdapter {
  /** Creates the storage if there is none. It should reject while another process has it open. */
  open(name: string): Promise<ClosableStorage>;
  /** Deletes a storage that is closed, with all its files. There may be none. */
  erase(name: string): Promise<void>;
}

/**
 * Creates IndexedDB databases for tests, with two ways to inject faults: a test can make a write fail, or simulate a
 * crash of the page or worker that has the database open.
 */
import type { VolumeSetup } from '@odradek/ports/testing';
import { deleteDB } from 'idb';
import { indexedDbLock, openIndexedDbVolume } from './index.ts';

let count = 0;

export const newDatabaseName = (): string => `test-${Date.now()}-${++count}`;

export function databaseSetup(durability: 'strict' | 'relaxed'): VolumeSetup {
  const name = newDatabaseName();
  let restore = (): void => {};
  return {
    open: () => openIndexedDbVolume({ name, durability, lockWaitMs: 1_500 }),
    // Simulates a crash by taking the database's Web Lock away from its current holder.
    crash: () => stealLock(indexedDbLock(name)),
    failNext(operation, kind) {
      // A sync cannot fail by itself, because it only waits for earlier transactions.
      if (operation === 'sync') return false;
      restore();
      restore = refuseNextPut(kind === 'full' ? 'QuotaExceededError' : 'UnknownError');
      return true;
    },
    async dispose() {
      restore();
      await deleteDB(name);
    },
  };
}

/** Steals the lock, which closes its owner's volume. The end of a worker also releases its lock. */
export async function stealLock(lock: string): Promise<void> {
  await navigator.locks.request(lock, { steal: true }, () => {});
}

/** Makes the next `put` fail with a DOMException of this name. Returns a function that cancels this. */
export function refuseNextPut(name: string): () => void {
  const put = IDBObjectStore.prototype.put;
  const restore = (): void => {
    IDBObjectStore.prototype.put = put;
  };
  IDBObjectStore.prototype.put = () => {
    restore();
    throw new DOMException('refused', name);
  };
  return restore;
}

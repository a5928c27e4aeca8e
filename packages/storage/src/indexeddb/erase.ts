/** Deletes IndexedDB databases, also while a frozen page has them open. */
import { deleteDB } from 'idb';
import { isVolume, openExisting } from './existing.ts';

/**
 * - `deleted`: the database does not exist any more.
 * - `emptied`: it has no content. The browser deletes it when the last page closes its connection.
 * - `kept`: the browser has refused or has not answered, so the content may still exist.
 */
export type Erasure = 'deleted' | 'emptied' | 'kept';

const FIND_MS = 10_000;
const EMPTY_MS = 10_000;
const DELETE_MS = 2_000;

/** Leaves an application's own database of this name alone. */
export async function eraseIndexedDbVolume(name: string): Promise<Erasure> {
  const isFound = await answerWithin(FIND_MS, isVolume(name));
  if (isFound === undefined) return 'kept';
  return isFound ? eraseDatabase(name) : 'deleted';
}

/** A deletion waits for all connections to close, but a transaction does not. So the database is emptied first. */
export async function eraseDatabase(name: string): Promise<Erasure> {
  const isEmptied = await answerWithin(EMPTY_MS, empty(name));
  const isDeleted = await answerWithin(DELETE_MS, remove(name));
  if (isDeleted) return 'deleted';
  return isEmptied ? 'emptied' : 'kept';
}

async function empty(name: string): Promise<boolean> {
  const database = await openExisting(name);
  const stores = Array.from(database?.objectStoreNames ?? []);
  const transaction =
    stores.length > 0 && database!.transaction(stores, 'readwrite', { durability: 'strict' });
  database?.close();
  if (!transaction) return true;
  const clearing = stores.map(async (store) => transaction.objectStore(store).clear());
  await Promise.all([...clearing, transaction.done]);
  return true;
}

async function remove(name: string): Promise<boolean> {
  await deleteDB(name);
  return true;
}

/** Resolves with undefined if `work` fails, or has no answer in time. */
function answerWithin(limitMs: number, work: Promise<boolean>): Promise<boolean | undefined> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(undefined), limitMs);
    void work.then(resolve, () => resolve(undefined)).finally(() => clearTimeout(timer));
  });
}

/** Deletes IndexedDB databases, also while a frozen page has them open. */
import { hasIndexedDbVolume } from './has-database.ts';

/**
 * - `deleted`: the database does not exist any more.
 * - `emptied`: it has no content. The browser deletes it when the last page closes its connection.
 * - `kept`: the browser has refused or has not answered, so the content may still exist.
 */
export type Erasure = 'deleted' | 'emptied' | 'kept';

const EMPTY_MS = 10_000;
const DELETE_MS = 2_000;

/** Leaves an application's own database of this name alone. */
export async function eraseIndexedDbVolume(name: string): Promise<Erasure> {
  const isVolume = await hasIndexedDbVolume(name).catch(() => undefined);
  if (isVolume === undefined) return 'kept';
  return isVolume ? eraseDatabase(name) : 'deleted';
}

/** A deletion waits for all connections to close, but a transaction does not. So the database is emptied first. */
export async function eraseDatabase(name: string): Promise<Erasure> {
  const isEmptied = await succeeds(EMPTY_MS, (end) => empty(name, end));
  const isDeleted = await succeeds(DELETE_MS, (end) => {
    const request = indexedDB.deleteDatabase(name);
    request.addEventListener('success', () => end(true));
    request.addEventListener('error', () => end(false));
  });
  if (isDeleted) return 'deleted';
  return isEmptied ? 'emptied' : 'kept';
}

function empty(name: string, end: (isEmptied: boolean) => void): void {
  const request = indexedDB.open(name);
  // There is no such database, and none must be created.
  request.addEventListener('upgradeneeded', () => request.transaction!.abort());
  request.addEventListener('error', (event) => {
    // Without this call, Firefox would report the error as an error of the page.
    event.preventDefault();
    end(request.error?.name === 'AbortError');
  });
  request.addEventListener('success', () => {
    const stores = Array.from(request.result.objectStoreNames);
    if (stores.length === 0) end(true);
    else {
      const transaction = request.result.transaction(stores, 'readwrite', { durability: 'strict' });
      for (const store of stores) transaction.objectStore(store).clear();
      transaction.addEventListener('complete', () => end(true));
      transaction.addEventListener('abort', () => end(false));
    }
    request.result.close();
  });
}

/** Resolves with false if `work` throws, or does not call `end` in time. */
async function succeeds(
  limitMs: number,
  work: (end: (hasSucceeded: boolean) => void) => void,
): Promise<boolean> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const hasSucceeded = await new Promise<boolean>((resolve) => {
    timer = setTimeout(() => resolve(false), limitMs);
    work(resolve);
  }).catch(() => false);
  clearTimeout(timer);
  return hasSucceeded;
}

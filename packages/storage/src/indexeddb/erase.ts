/** Deletes IndexedDB databases, also while a frozen page has them open. */
import { isVolume } from './is-volume.ts';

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
  const isFound = await answerWithin(FIND_MS, (end) => end(isVolume(name)));
  if (isFound === undefined) return 'kept';
  return isFound ? eraseDatabase(name) : 'deleted';
}

/** A deletion waits for all connections to close, but a transaction does not. So the database is emptied first. */
export async function eraseDatabase(name: string): Promise<Erasure> {
  const isEmptied = await answerWithin(EMPTY_MS, (end) => empty(name, end));
  const isDeleted = await answerWithin(DELETE_MS, (end) => {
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

/** Resolves with undefined if `work` fails, or has no answer in time. */
function answerWithin(
  limitMs: number,
  work: (end: (answer: boolean | Promise<boolean>) => void) => void,
): Promise<boolean | undefined> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(undefined), limitMs);
    void new Promise<boolean>(work)
      .then(resolve, () => resolve(undefined))
      .finally(() => clearTimeout(timer));
  });
}

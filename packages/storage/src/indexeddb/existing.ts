import { wrap, type IDBPDatabase } from 'idb';

/** These stores are in the databases of all versions of Odradek. */
const STORES = ['files', 'extents', 'owner'];

/** Whether the database exists and belongs to a volume. The browser may never answer. */
export const isVolume = async (name: string): Promise<boolean> =>
  (await mayExist(name)) && hasStores(name);

/** Firefox before version 126 cannot list its databases. */
async function mayExist(name: string): Promise<boolean> {
  const databases = await indexedDB.databases?.().catch(() => undefined);
  return databases === undefined || databases.some((each) => each.name === name);
}

async function hasStores(name: string): Promise<boolean> {
  const database = await openExisting(name);
  const names = database?.objectStoreNames;
  database?.close();
  return STORES.every((store) => names?.contains(store));
}

/** Resolves with undefined if there is no such database, and creates none. */
export async function openExisting(name: string): Promise<IDBPDatabase | undefined> {
  // `openDB` does not give access to the request's error event.
  const request = indexedDB.open(name);
  let isNew = false;
  request.onupgradeneeded = () => {
    isNew = true;
    request.transaction!.abort();
  };
  // Without this call, Firefox would report the error as an error of the page.
  request.onerror = (event) => event.preventDefault();
  try {
    return await wrap(request);
  } catch (error) {
    if (isNew) return undefined;
    throw error;
  }
}

/**
 * An application may delete all its IndexedDB databases, for example at its own sign-out. That deletes the register
 * (register.ts), but not the stores in OPFS. So the folder of such a store also names its user, in the name of an empty
 * file. Without the marks, the next user would inherit the first store.
 */
import type { Store } from './register.ts';

const SUFFIX = '.user';

/** The types of TypeScript lack `keys`. */
const namesIn = (folder: FileSystemDirectoryHandle): AsyncIterable<string> =>
  (folder as unknown as { keys(): AsyncIterable<string> }).keys();

/** Does nothing if the store has no folder. */
export async function markOwner({ storageName, user }: Store): Promise<void> {
  if (user === undefined) return;
  try {
    const folder = await (await navigator.storage.getDirectory()).getDirectoryHandle(storageName);
    await folder.getFileHandle(encodeURIComponent(user) + SUFFIX, { create: true });
  } catch {
    // The data is in IndexedDB, or the broker has not started yet.
  }
}

/**
 * Rejects if it cannot read a folder, because a store without a mark goes to anybody.
 *
 * @param name - the name of the bus
 */
export async function markedStores(name: string): Promise<readonly Store[]> {
  const stores: Store[] = [];
  let root: FileSystemDirectoryHandle;
  try {
    root = await navigator.storage.getDirectory();
  } catch {
    // This browser, or this window, has no OPFS.
    return stores;
  }
  for await (const storageName of namesIn(root)) {
    if (storageName.replace(/~[\da-f-]{36}$/, '') !== name) continue;
    try {
      for await (const file of namesIn(await root.getDirectoryHandle(storageName)))
        if (file.endsWith(SUFFIX))
          stores.push({ storageName, user: decodeURIComponent(file.slice(0, -SUFFIX.length)) });
    } catch (error) {
      // Another tab has deleted the folder, or the name is that of a file of the app.
      if (!/^(NotFound|TypeMismatch)Error$/.test((error as Error).name)) throw error;
    }
  }
  return stores;
}

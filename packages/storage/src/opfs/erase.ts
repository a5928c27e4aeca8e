/** Deletes a volume from the browser's origin private file system (OPFS). It works in a page, too. */
import { isNamed, type Directory } from './handles.ts';

/** The owner's number (ownership.ts), the catalogs, the data files and the homes (home.ts). */
const VOLUME_ENTRY = /^(owner|catalog\..*|\d+\.data|home\.\d+)$/;
/** Says whose data the folder holds, so it stays as long as any of the data. */
const USER_MARK = /\.user$/;

/**
 * Resolves with false if files are left because a worker has them open. An application may have a folder with the name
 * of the volume. Its own files stay there.
 */
export async function eraseOpfsVolume(name: string): Promise<boolean> {
  let root: Directory;
  try {
    root = (await navigator.storage.getDirectory()) as unknown as Directory;
  } catch {
    // This browser, or this window, has no OPFS.
    return true;
  }
  try {
    const folder = await root.getDirectoryHandle(name, { create: false });
    const isErased =
      (await eraseEntries(folder, VOLUME_ENTRY)) && (await eraseEntries(folder, USER_MARK));
    // This fails if the folder is not empty.
    await root.removeEntry(name).catch(() => {});
    return isErased;
  } catch (error) {
    // TypeError: no folder can have this name.
    return ['NotFoundError', 'TypeMismatchError', 'TypeError'].some((it) => isNamed(error, it));
  }
}

async function eraseEntries(folder: Directory, pattern: RegExp): Promise<boolean> {
  const names: string[] = [];
  for await (const name of folder.keys()) if (pattern.test(name)) names.push(name);
  const removed = await Promise.all(
    names.map((name) =>
      folder.removeEntry(name, { recursive: true }).then(
        () => true,
        (error: unknown) => isNamed(error, 'NotFoundError'),
      ),
    ),
  );
  return !removed.includes(false);
}

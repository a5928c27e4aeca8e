/**
 * Manages a broker's home: the folder that currently holds the broker's files in the browser's origin private file
 * system (OPFS). The broker moves to a new home when its web worker hangs and another worker takes over (ownership.ts).
 */
import { isNamed, writeAll, type Directory } from './handles.ts';
import { openHandle } from './open-handle.ts';
import type { Ownership } from './ownership.ts';

const HOME = 'home.';
const COPY_BYTES = 1024 * 1024;

/** Home 0 is the volume's own folder. All other homes are subfolders. */
const homeOf = async (folder: Directory, home: number): Promise<Directory> =>
  home === 0 ? folder : folder.getDirectoryHandle(`${HOME}${home}`, { create: true });

export const currentHome = (folder: Directory, { home }: Ownership): Promise<Directory> =>
  homeOf(folder, home);

/**
 * Copies all files to a new home. The new worker needs copies because the hung worker may still have the originals
 * open, and one worker cannot close another's files. Copying works even while the originals are open.
 */
export async function moveToNewHome(folder: Directory, ownership: Ownership): Promise<Directory> {
  const from = await currentHome(folder, ownership);
  const to = await homeOf(folder, ownership.number);
  for await (const name of from.keys()) if (isVolumeFile(name)) await copy(from, to, name);
  ownership.moveHome();
  return to;
}

/** Removes the files of earlier owners, except those that are still open. */
export async function clearOldHomes(folder: Directory, { home }: Ownership): Promise<void> {
  if (home === 0) return;
  for await (const name of folder.keys())
    if (isVolumeFile(name) || (name.startsWith(HOME) && name !== `${HOME}${home}`))
      await folder.removeEntry(name, { recursive: true }).catch(() => {});
}

const isVolumeFile = (name: string): boolean =>
  name.endsWith('.data') || name.startsWith('catalog.');

async function copy(from: Directory, to: Directory, name: string): Promise<void> {
  const file = await from.getFileHandle(name, { create: false });
  const handle = await openHandle(to, name, true);
  try {
    handle.truncate(0);
    const source = await file.getFile();
    for (let at = 0; at < source.size; at += COPY_BYTES) {
      const part = await source.slice(at, at + COPY_BYTES).arrayBuffer();
      writeAll(handle, new Uint8Array(part), at);
    }
    handle.flush();
  } catch (error) {
    // The file was removed meanwhile.
    if (!isNamed(error, 'NotFoundError')) throw error;
  } finally {
    handle.close();
  }
}

/** Lists the files whose relative paths start with a given prefix. Skips folders that cannot contain a match. */
import type { Dirent } from 'node:fs';
import { join } from 'node:path';
import { isFileName, type FileEntry } from '@odradek/ports';
import { isErrorOf, type Io } from './io.ts';
import { isMissing, sizesOfFewFiles } from './shortcuts.ts';

/** Limits how many folders are read at once, so that thousands of folders do not delay other file operations. */
const FOLDERS_AT_ONCE = 16;

export async function listFiles(
  io: Io,
  root: string,
  prefix: string,
  isIncluded: (name: string) => boolean,
): Promise<readonly FileEntry[]> {
  const start = prefix.slice(0, Math.max(0, prefix.lastIndexOf('/')));
  if (start !== '' && !isFileName(start)) return [];
  if (start === '' && prefix.startsWith('/')) return [];
  const found: FileEntry[] = [];
  const isAbsent = start !== '' && io.attempt((fs) => isMissing(fs, `${root}/${start}`)) === true;
  const folders = isAbsent ? [] : [start];
  const isListed = (name: string): boolean =>
    isFileName(name) && name.startsWith(prefix) && isIncluded(name);

  /** Returns false if the folder must be walked. */
  const listQuickly = (folder: string): boolean => {
    if (folder === '') return false;
    const sizes = io.attempt((fs) => sizesOfFewFiles(fs, `${root}/${folder}`));
    for (const [file, sizeBytes] of sizes ?? []) {
      const name = `${folder}/${file}`;
      if (isListed(name)) found.push({ name, sizeBytes });
    }
    return sizes !== undefined;
  };

  const walk = async (folder: string): Promise<void> => {
    const files: string[] = [];
    for (const entry of await readFolder(io, join(root, folder))) {
      const name = folder === '' ? entry.name : `${folder}/${entry.name}`;
      if (!isFileName(name)) continue;
      if (entry.isDirectory() && (`${name}/`.startsWith(prefix) || prefix.startsWith(`${name}/`)))
        folders.push(name);
      if (entry.isFile() && isListed(name)) files.push(name);
    }
    const sizes = await Promise.all(files.map((name) => sizeOf(io, join(root, name))));
    files.forEach((name, i) => {
      const sizeBytes = sizes[i];
      if (sizeBytes !== undefined) found.push({ name, sizeBytes });
    });
  };

  do {
    const slow = folders.splice(0, FOLDERS_AT_ONCE).filter((it) => !listQuickly(it));
    await Promise.all([io.nextTurn(), ...slow.map(walk)]);
  } while (folders.length > 0);
  return found.sort((a, b) => (a.name < b.name ? -1 : 1));
}

async function readFolder(io: Io, path: string): Promise<readonly Dirent[]> {
  try {
    return await io.readdir(path);
  } catch (error) {
    // The folder does not exist, or was removed meanwhile.
    if (isErrorOf(error, 'ENOENT', 'ENOTDIR')) return [];
    throw error;
  }
}

async function sizeOf(io: Io, path: string): Promise<number | undefined> {
  try {
    return Number((await io.stat(path)).size);
  } catch (error) {
    if (isErrorOf(error, 'ENOENT', 'ENOTDIR')) return undefined;
    throw error;
  }
}

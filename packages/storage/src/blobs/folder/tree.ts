/** Reads and tidies a tree of folders in which each object is the file at its key. */
import { readdir, rmdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { BlobInfo } from '@odradek/ports';
import { isErrorOf } from '../../node/io.ts';
import { isKey } from '../keys.ts';

export function ignoreMissing(error: unknown): undefined {
  if (!isErrorOf(error, 'ENOENT', 'ENOTDIR')) throw error;
}

/** The prefixes of a key, from the longest to the empty one. */
export function foldersOf(key: string): string[] {
  const folders = [''];
  for (const part of key.split('/').slice(0, -1)) folders.unshift(`${folders[0]}${part}/`);
  return folders;
}

/** In the order of the keys. It passes over entries whose names are no part of a key. */
export async function* objectsIn(
  root: string,
  prefix: string,
  onEmptyFolder?: (folder: string) => Promise<unknown>,
): AsyncIterable<BlobInfo> {
  const entries = await readdir(join(root, prefix), { withFileTypes: true }).catch(ignoreMissing);
  if (entries?.length === 0) await onEmptyFolder?.(prefix);
  const keys = (entries ?? [])
    .filter(({ name }) => isKey(name))
    .map((entry) => prefix + entry.name + (entry.isDirectory() ? '/' : ''));
  for (const key of keys.sort()) {
    if (key.endsWith('/')) {
      yield* objectsIn(root, key, onEmptyFolder);
      continue;
    }
    const status = await stat(join(root, key)).catch(ignoreMissing);
    if (status?.isFile()) yield { key, size: status.size, modifiedMs: Math.floor(status.mtimeMs) };
  }
}

/** Removes the empty folders above a key, and returns the first one that stays. */
export async function removeEmptyFolders(root: string, key: string): Promise<string> {
  for (const folder of foldersOf(key).slice(0, -1)) {
    try {
      await rmdir(join(root, folder));
    } catch (error) {
      if (!isErrorOf(error, 'ENOENT', 'ENOTDIR')) return folder;
    }
  }
  return '';
}

export const exists = async (path: string): Promise<boolean> =>
  (await stat(path).catch(ignoreMissing)) !== undefined;

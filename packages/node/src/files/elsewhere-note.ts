/** A broker notes in its data folder if its files are elsewhere, so that a backup can say what it lacks. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DERIVED_FOLDER } from '@odradek/storage/node';

const pathIn = (dataDir: string): string => join(dataDir, DERIVED_FOLDER, 'files-elsewhere');

export const readElsewhereNote = (dataDir: string): Promise<string | undefined> =>
  readFile(pathIn(dataDir), 'utf8').catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? undefined : Promise.reject(error),
  );

export async function writeElsewhereNote(
  dataDir: string,
  location: string | undefined,
): Promise<void> {
  if (location === (await readElsewhereNote(dataDir))) return;
  await (location === undefined ? rm(pathIn(dataDir)) : writeFile(pathIn(dataDir), location));
}

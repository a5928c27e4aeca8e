/** Notes in a data folder when it was restored. The note is not a file of the volume, so backups leave it out. */
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { syncFolders, writeSynced } from './files.ts';

const NOTE = '~restored';

/** To be called while no broker can open the folder. */
export async function noteRestore(directory: string): Promise<void> {
  await rm(join(directory, NOTE), { force: true });
  await writeSynced(join(directory, NOTE), String(Date.now()));
  await syncFolders(directory);
}

/** Undefined if the folder was never restored. */
export async function restoreTimeOf(directory: string): Promise<number | undefined> {
  const path = join(directory, NOTE);
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? undefined : Promise.reject(error),
  );
  if (text === undefined) return undefined;
  if (/^\d{1,15}$/.test(text.trim())) return Number(text);
  throw new Error(
    `${path} is damaged: it must have the time of the restore, in milliseconds since 1970`,
  );
}

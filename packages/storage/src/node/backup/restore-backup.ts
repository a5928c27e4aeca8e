/**
 * Puts the files of a backup into a volume's folder. The folder itself is not renamed, because it may be a mount point.
 *
 * 1. The folder is locked, and gets the file that keeps brokers from opening it.
 * 2. The files are copied to a folder within it, and compared with the manifest.
 * 3. The earlier files are moved aside. They are never deleted, but what was derived from them is. Only the objects of
 *    a `BlobStore` stay, and those of the backup are added to them.
 * 4. The copies are moved into place, and the file of step 1 is removed.
 */
import { mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { isFileName } from '@odradek/ports';
import { FOLDER_MODE, createFolderDurably } from '../create-folder.ts';
import { DERIVED_FOLDER, LOCK_FILE_DEFAULT } from '../index.ts';
import { acquireLock } from '../lock-file.ts';
import type { FolderLock } from '../lock-file.ts';
import { JOURNAL_FOLDER } from '../small-files.ts';
import { UNFINISHED_RESTORE } from '../snapshot/names.ts';
import { BackupError, explained } from './errors.ts';
import {
  areNested,
  copyEach,
  copyTo,
  plainIo,
  syncFolders,
  withFile,
  writeSynced,
} from './files.ts';
import { DATA_FOLDER, checked, readManifest } from './manifest.ts';
import type { Manifest } from './manifest.ts';
import { contentsOf, mergeObjects, type IsOutdated } from './objects.ts';
import { noteRestore } from './restore-note.ts';

export interface RestoreOptions {
  /** Whether the folder may have files. */
  readonly mayReplace: boolean;
  readonly isOutdated?: IsOutdated;
  readonly signal?: AbortSignal | undefined;
}

export interface RestoredBackup {
  readonly manifest: Manifest;
  /** Where the earlier files are now. Undefined if there were none. */
  readonly replacedFolder: string | undefined;
}

const COPIES_FOLDER = '~restore-copies';

/** Rejects with the VolumeError 'locked' if a process uses the folder. */
export async function restoreBackup(
  backup: string,
  directory: string,
  options: RestoreOptions,
): Promise<RestoredBackup> {
  const manifest = await readManifest(backup);
  const location = resolve(directory);
  try {
    await createFolderDurably(plainIo(), location);
    if (await areNested(location, backup))
      throw new BackupError(`${backup} and the data folder lie within each other: move the backup`);
    const lock = await acquireLock(plainIo(), location, LOCK_FILE_DEFAULT);
    try {
      return { manifest, replacedFolder: await restore(backup, manifest, location, lock, options) };
    } finally {
      await lock.release();
    }
  } catch (error) {
    throw explained(error, location);
  }
}

async function restore(
  backup: string,
  manifest: Manifest,
  location: string,
  lock: FolderLock,
  { mayReplace, isOutdated = () => false, signal }: RestoreOptions,
): Promise<string | undefined> {
  const entries = await readdir(location);
  const earlier = entries.filter(
    (name) => (isFileName(name) && name !== LOCK_FILE_DEFAULT) || name === JOURNAL_FOLDER,
  );
  if (earlier.length > 0 && !mayReplace)
    throw new BackupError(
      `${location} is not empty: choose another folder, or pass --replace, which moves its files aside`,
    );
  const marker = join(location, UNFINISHED_RESTORE);
  const copies = join(location, COPIES_FOLDER);
  try {
    await writeSynced(marker, '');
    await syncFolders(location);
    await rm(copies, { recursive: true, force: true });
    await mkdir(copies, FOLDER_MODE);
    for await (const files of contentsOf(backup, manifest)) {
      await copyEach(files, (file) =>
        checked(join(backup, DATA_FOLDER), file, (path) =>
          withFile(path, 'r', (it) =>
            copyTo(it, file.sizeBytes + 1, join(copies, file.name), signal),
          ),
        ),
      );
      await syncFolders(
        copies,
        files.map(({ name }) => name),
      );
    }
  } catch (error) {
    await rm(copies, { recursive: true, force: true });
    // Untouched data can be used as before. An empty folder stays closed, or a broker would start there without data.
    if (earlier.length > 0 && !entries.includes(UNFINISHED_RESTORE))
      await rm(marker, { force: true });
    throw error;
  }
  await lock.confirm();
  await rm(join(location, DERIVED_FOLDER), { recursive: true, force: true });
  const aside = earlier.length === 0 ? undefined : await mkdtemp(join(location, '~replaced-'));
  if (aside !== undefined) await moveAll(earlier, location, aside);
  await mergeObjects({ location, copies, aside, isOutdated });
  await moveAll(await readdir(copies), copies, location);
  await rm(copies, { recursive: true });
  await noteRestore(location);
  await rm(marker);
  await syncFolders(location);
  return aside;
}

async function moveAll(names: readonly string[], from: string, to: string): Promise<void> {
  for (const name of names) await rename(join(from, name), join(to, name));
  await syncFolders(to);
  await syncFolders(from);
}

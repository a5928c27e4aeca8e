/** Copies a volume's folder to a backup (manifest.ts), whether a process uses the folder or not. */
import { mkdir, readdir, rename, rm, rmdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Hold } from '../../blobs/folder/holds.ts';
import { FOLDER_MODE, createFolderDurably } from '../create-folder.ts';
import { isErrorOf } from '../io.ts';
import { BackupError, explained } from './errors.ts';
import { areNested, copyEach, plainIo, syncFolders } from './files.ts';
import { DATA_FOLDER, verifyFiles, writeManifest } from './manifest.ts';
import type { Manifest } from './manifest.ts';
import { copyObjects, holdObjects } from './objects.ts';
import { openSource } from './source.ts';
import type { Source } from './source-types.ts';

export interface CreatedBackup extends Pick<Source, 'pausedMs' | 'warning'> {
  readonly manifest: Manifest;
}

export interface ObjectChoice {
  /** Which objects of the data folder's `BlobStore` are copied. By default all are. */
  readonly isWanted?: (key: string) => boolean;
}

/** The files get their place only when they are verified, so that nobody starts a broker on a part of them. */
const UNFINISHED_FOLDER = '~unfinished';

/** `target` must be missing or empty. After a failure it is empty, and after a kill it has no manifest. */
export async function createBackup(
  directory: string,
  target: string,
  signal?: AbortSignal,
  { isWanted = () => true }: ObjectChoice = {},
): Promise<CreatedBackup> {
  const location = resolve(directory);
  const backup = resolve(target);
  const unfinished = await claim(location, backup).catch((error: unknown) => {
    throw explained(error, backup);
  });
  const failAtSource = (error: unknown): never => {
    throw explained(error, location);
  };
  let hold: Hold | undefined;
  try {
    hold = await holdObjects(location).catch(failAtSource);
    const source = await openSource(location, signal).catch(failAtSource);
    await hold?.markMoment().catch(async (error: unknown) => {
      await source.close();
      failAtSource(error);
    });
    const createdAt = new Date().toISOString();
    const copied = await copyEach(source.files, async ({ name }, index) => ({
      name,
      ...(await source.copy(index, join(unfinished, name))),
    })).finally(() => source.close());
    const files = (await source.complete?.(unfinished, copied)) ?? copied;
    await syncFolders(
      unfinished,
      files.map(({ name }) => name),
    );
    await verifyFiles(unfinished, files, signal);
    const objects = await copyObjects({ location, backup, unfinished, hold, isWanted, signal });
    await rename(unfinished, join(backup, DATA_FOLDER));
    await syncFolders(backup);
    const manifest: Manifest = {
      format: objects ? 2 : 1,
      createdAt,
      files,
      ...(objects && { objects }),
    };
    await writeManifest(backup, manifest);
    return { manifest, pausedMs: source.pausedMs, warning: source.warning };
  } catch (error) {
    for (const name of await entriesOf(backup))
      await rm(join(backup, name), { recursive: true, force: true });
    throw explained(error, backup);
  } finally {
    await hold?.release();
  }
}

/** Returns the folder for the files. Of two backups to the same place, only one can create it. */
async function claim(location: string, backup: string): Promise<string> {
  const nested = new BackupError(
    `${backup} and the data folder lie within each other: choose another place`,
  );
  const taken = new BackupError(`${backup} is not empty: choose a new folder for each backup`);
  await createFolderDurably(plainIo(), backup);
  if (await areNested(location, backup)) {
    // An empty folder must not stay among the broker's files.
    await rmdir(backup).catch(() => {});
    throw nested;
  }
  if ((await entriesOf(backup)).length > 0) throw taken;
  const unfinished = join(backup, UNFINISHED_FOLDER);
  await mkdir(unfinished, FOLDER_MODE).catch((error: unknown) => {
    throw isErrorOf(error, 'EEXIST') ? taken : error;
  });
  return unfinished;
}

/** The root of a file system counts as empty. */
const entriesOf = async (folder: string): Promise<readonly string[]> =>
  (await readdir(folder)).filter((name) => name !== 'lost+found');

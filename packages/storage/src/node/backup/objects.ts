/**
 * Backs up and restores the `BlobStore` in a data folder. It may have millions of objects, so they are not in the manifest, but in
 * a list with a line `SHA256 SIZE KEY` for each.
 */
import { createReadStream } from 'node:fs';
import { copyFile, link, mkdir, open, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { takeHold, type Hold } from '../../blobs/folder/holds.ts';
import { FILES_FOLDER } from '../../blobs/folder/index.ts';
import { exists, ignoreMissing, objectsIn } from '../../blobs/folder/tree.ts';
import { isKey } from '../../blobs/keys.ts';
import { FOLDER_MODE } from '../create-folder.ts';
import { isErrorOf } from '../io.ts';
import { BackupError } from './errors.ts';
import { copyEach, copyTo, digestOf, syncFolders, withFile } from './files.ts';
import { DATA_FOLDER, readManifest, verifyFiles } from './manifest.ts';
import type { BackedUpFile, BackedUpObjects, Manifest } from './manifest.ts';

/** Whether a restore drops an object that the data folder has. `isRestored` says whether the backup has objects beside it. */
export type IsOutdated = (key: string, isRestored: boolean) => boolean;

const LIST = 'objects.txt';
const BATCH_LENGTH = 256;

/** Undefined if there is no store, or if it is read-only. `openSource` refuses a read-only folder that a broker uses. */
export const holdObjects = (location: string): Promise<Hold | undefined> =>
  takeHold(join(location, FILES_FOLDER)).catch((error: unknown) => {
    if (isErrorOf(error, 'ENOENT', 'EROFS', 'EACCES', 'EPERM')) return undefined;
    throw error;
  });

export interface ObjectsCopy {
  readonly location: string;
  readonly backup: string;
  /** The folder that becomes the backup's data. */
  readonly unfinished: string;
  readonly hold: Hold | undefined;
  readonly isWanted: (key: string) => boolean;
  readonly signal: AbortSignal | undefined;
}

/** Copies and verifies the objects. Undefined if the data folder has no store. */
export async function copyObjects(copy: ObjectsCopy): Promise<BackedUpObjects | undefined> {
  const { location, backup, unfinished, hold, signal } = copy;
  const store = join(location, FILES_FOLDER);
  if (!(await exists(store))) return undefined;
  return withFile(join(backup, LIST), 'wx+', async (list) => {
    let count = 0;
    let sizeBytes = 0;
    // An object that is deleted before the first round reaches it is there in the second.
    for (const root of hold ? [store, hold.keptFolder] : [store])
      for await (const batch of batchesOf(objectsIn(root, ''))) {
        const files = (await copyEach(batch, ({ key }) => copyObject(copy, root, key))).flat();
        await syncFolders(
          unfinished,
          files.map(({ name }) => name),
        );
        await copyEach(files, (file) => verifyFiles(unfinished, [file], signal));
        await list.writeFile(files.map(lineOf).join(''));
        count += files.length;
        for (const file of files) sizeBytes += file.sizeBytes;
      }
    if ((await hold?.isIntact()) === false)
      throw new BackupError(
        'the broker could not keep deleted files for the backup, because its disk is full or the backup stood still: try again',
      );
    await list.sync();
    return { count, sizeBytes, list: await digestOf(list, Infinity, signal) };
  });
}

async function copyObject(
  { unfinished, hold, isWanted, signal }: ObjectsCopy,
  root: string,
  key: string,
): Promise<BackedUpFile[]> {
  const name = `${FILES_FOLDER}/${key}`;
  const target = join(unfinished, name);
  if (!isWanted(key) || (await hold?.isLater(key)) || (await exists(target))) return [];
  const file = await open(join(root, key), 'r').catch(ignoreMissing);
  if (file === undefined) return [];
  try {
    return [{ name, ...(await copyTo(file, (await file.stat()).size, target, signal)) }];
  } finally {
    await file.close();
  }
}

const lineOf = ({ sha256, sizeBytes, name }: BackedUpFile): string =>
  `${sha256} ${sizeBytes} ${name.slice(FILES_FOLDER.length + 1)}\n`;

/** All files of a backup, in batches: those of the manifest, and then the objects. */
export async function* contentsOf(
  backup: string,
  { files, objects }: Manifest,
): AsyncIterable<readonly BackedUpFile[]> {
  yield files;
  if (objects === undefined) return;
  await verifyFiles(backup, [{ ...objects.list, name: LIST }], undefined);
  const input = createReadStream(join(backup, LIST));
  try {
    for await (const lines of batchesOf(createInterface({ input })))
      yield lines.map((line) => {
        const [sha256 = '', size, key = ''] = line.split(' ');
        if (!isKey(key)) throw new BackupError(`the backup is damaged: ${LIST} has an invalid key`);
        return { name: `${FILES_FOLDER}/${key}`, sizeBytes: Number(size), sha256 };
      });
  } finally {
    input.destroy();
  }
}

/** Reads every file. Rejects with `BackupError` unless the backup is whole and unchanged. */
export async function verifyBackup(backup: string, signal?: AbortSignal): Promise<Manifest> {
  const manifest = await readManifest(backup);
  for await (const files of contentsOf(backup, manifest))
    await verifyFiles(join(backup, DATA_FOLDER), files, signal);
  return manifest;
}

export interface ObjectsMerge {
  readonly location: string;
  /** Has the files of the backup. */
  readonly copies: string;
  /** Gets the store as it was, so that the replaced data stays complete. */
  readonly aside: string | undefined;
  readonly isOutdated: IsOutdated;
}

/** Adds the backup's objects to the data folder's store, if it has one. Pages will send writes again that refer to the newer ones. */
export async function mergeObjects({
  location,
  copies,
  aside,
  isOutdated,
}: ObjectsMerge): Promise<void> {
  const store = join(location, FILES_FOLDER);
  const restored = join(copies, FILES_FOLDER);
  if (!(await exists(store))) return;
  if (aside !== undefined)
    await placeAll(store, aside, (from, to) => link(from, to).catch(() => copyFile(from, to)));
  for await (const { key } of objectsIn(store, '')) {
    if (!isOutdated(key, await exists(join(restored, dirname(key))))) continue;
    await rm(join(store, key));
    await syncFolders(join(store, dirname(key)));
  }
  await placeAll(restored, location, rename);
  await rm(restored, { recursive: true, force: true });
}

async function placeAll(
  store: string,
  dataFolder: string,
  place: (from: string, to: string) => Promise<void>,
): Promise<void> {
  for await (const batch of batchesOf(objectsIn(store, ''))) {
    const names = await copyEach(batch, async ({ key }) => {
      const name = `${FILES_FOLDER}/${key}`;
      await mkdir(dirname(join(dataFolder, name)), { recursive: true, mode: FOLDER_MODE });
      await place(join(store, key), join(dataFolder, name));
      return name;
    });
    await syncFolders(dataFolder, names);
  }
}

async function* batchesOf<Item>(items: AsyncIterable<Item>): AsyncIterable<Item[]> {
  const batch: Item[] = [];
  for await (const item of items) if (batch.push(item) === BATCH_LENGTH) yield batch.splice(0);
  if (batch.length > 0) yield batch;
}

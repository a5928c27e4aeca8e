/**
 * A *hold* lets a backup read a store as it was at one moment, while servers go on using it. It is a folder in the store:
 *
 * - `alive` is touched by the backup. Without that the servers remove the hold, because it may have erased bytes.
 * - `kept/` gets a hard link to each object before it is deleted.
 * - `later/` exists from the moment on, and gets an empty file for each new key.
 */
import { hash, randomUUID } from 'node:crypto';
import { chmod, link, mkdir, readdir, rename, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isErrorOf } from '../../node/io.ts';
import { exists, ignoreMissing } from './tree.ts';

const PREFIX = '~hold-';
const ALIVE = 'alive';
const KEPT = 'kept';
const LATER = 'later';
const TOUCH_MS = 1000;
const SILENT_MS_MAX = 60_000;

export interface Hold {
  /** Has the objects that were deleted since the hold was taken. */
  readonly keptFolder: string;
  markMoment(): Promise<void>;
  isLater(key: string): Promise<boolean>;
  /** False if a server has given it up. */
  isIntact(): Promise<boolean>;
  release(): Promise<void>;
}

export async function takeHold(root: string): Promise<Hold> {
  const id = randomUUID();
  const hold = join(root, PREFIX + id);
  const alive = join(hold, ALIVE);
  await createOpenFolder(join(root, `~${id}`), hold, ALIVE);
  const touch = (): void => void utimes(alive, new Date(), new Date()).catch(() => {});
  const timer = setInterval(touch, TOUCH_MS);
  return {
    keptFolder: join(hold, KEPT),
    markMoment: () => createOpenFolder(join(hold, 'draft'), join(hold, LATER)),
    isLater: (key) => exists(noteOf(hold, key)),
    isIntact: () => exists(alive),
    release() {
      clearInterval(timer);
      return remove(hold);
    },
  };
}

export const beforeDelete = (root: string, keys: readonly string[]): Promise<void> =>
  forEachHold(root, async (hold) => {
    for (const key of keys) {
      const kept = join(hold, KEPT, key);
      await mkdir(dirname(kept), { recursive: true });
      await link(join(root, key), kept).catch((error: unknown) => {
        if (!isErrorOf(error, 'ENOENT', 'EEXIST')) throw error;
      });
    }
  });

export const beforePut = (root: string, key: string): Promise<void> =>
  forEachHold(root, async (hold) => {
    if ((await exists(join(root, key))) || (await exists(join(hold, KEPT, key)))) return;
    await writeFile(noteOf(hold, key), '').catch(ignoreMissing);
  });

export const removeAbandonedHolds = (root: string): Promise<void> =>
  forEachHold(root, async () => {});

/** If `serve` fails, as on a full disk, the hold is given up. So the backup fails, and the server goes on. */
async function forEachHold(root: string, serve: (hold: string) => Promise<void>): Promise<void> {
  for (const name of await readdir(root)) {
    if (!name.startsWith(PREFIX)) continue;
    const hold = join(root, name);
    const isAlive = async (): Promise<boolean> => {
      const status = await stat(join(hold, ALIVE)).catch(ignoreMissing);
      return status !== undefined && Math.abs(Date.now() - status.mtimeMs) < SILENT_MS_MAX;
    };
    if (await isAlive()) await serve(hold).catch(() => remove(hold));
    // `serve` may have made the folder again after the backup's end.
    if (!(await isAlive())) await remove(hold);
  }
}

async function remove(hold: string): Promise<void> {
  await rm(join(hold, ALIVE), { force: true });
  await rm(hold, { recursive: true, force: true }).catch((error: unknown) => {
    // Whoever still writes into it removes it afterwards.
    if (!isErrorOf(error, 'ENOTEMPTY')) throw error;
  });
}

const noteOf = (hold: string, key: string): string => join(hold, LATER, hash('sha256', key));

/** The servers may run as another user than the backup. The store's own folder keeps strangers out. */
async function createOpenFolder(draft: string, path: string, file?: string): Promise<void> {
  await mkdir(draft);
  await chmod(draft, 0o777);
  if (file !== undefined) await writeFile(join(draft, file), '');
  await rename(draft, path);
}

/** Frees space for a page that finds the device full when it opens its rooms. */
import { FULL_PAUSES_MS, evictAll, isFull } from '@odradek/rooms/client/files';
import { RoomDatabase } from '../rooms/room-database.ts';
import { pause } from '../timing.ts';
import { fileDatabaseOf } from '../users/page-storage.ts';
import { hasDatabase } from '../users/register-database.ts';

/** Resolves with whether it has deleted anything. */
export async function makeSpace(storageName: string): Promise<boolean> {
  const name = fileDatabaseOf(storageName);
  if (!(await hasDatabase(name))) return false;
  const database = new RoomDatabase(name);
  return evictAll(database).finally(() => database.close());
}

/** Repeats `check`, which resolves with the storage's problem, if files could give up space. */
export async function checkWithSpace(
  check: () => Promise<unknown>,
  storageName: string,
): Promise<unknown> {
  let problem = await check();
  // After a failure, the page opens without a storage. It then tries again, and reports the error.
  if (!isFull(problem) || !(await makeSpace(storageName).catch(() => false))) return problem;
  for (const pauseMs of FULL_PAUSES_MS) {
    await pause(pauseMs);
    problem = await check();
    if (!isFull(problem)) break;
  }
  return problem;
}

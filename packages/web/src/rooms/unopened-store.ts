/** Reads the databases of a store whose rooms this tab does not use. */
import { countDoubtedFiles, countUnsent, countUnsentFiles } from '@odradek/rooms/client';
import { hasClaimsOf, hasResentWrites, hasToken } from '@odradek/rooms/client';
import type { RoomStorage } from '@odradek/rooms/client';
import { isAny, type StoreReader } from '../users/further-stores.ts';
import { fileDatabaseOf, hasNotes, roomDatabaseOf } from '../users/page-storage.ts';
import { hasDatabase } from '../users/register-database.ts';
import type { Unsent } from '../users/data-part.ts';
import { RoomDatabase } from './room-database.ts';

/** Resolves with undefined if the database does not exist. It does not create it. */
export async function readIn<T>(
  name: string,
  read: (storage: RoomStorage) => Promise<T>,
): Promise<T | undefined> {
  if (!(await hasDatabase(name))) return undefined;
  const database = new RoomDatabase(name);
  return read(database).finally(() => database.close());
}

export const countWritesOf = async (storageName: string): Promise<Unsent[]> =>
  [(await readIn(roomDatabaseOf(storageName), countUnsent)) ?? []].flat();

/** Counts the files that are not uploaded. */
export const countFilesOf = async (storageName: string): Promise<Unsent[]> =>
  [(await readIn(fileDatabaseOf(storageName), countUnsentFiles)) ?? []].flat();

/** Counts the rooms with cached files that a restore may have lost. */
export async function countDoubtedFilesOf(storageName: string): Promise<Unsent[]> {
  const hasResent = !!(await readIn(roomDatabaseOf(storageName), hasResentWrites));
  const count = (files: RoomStorage): Promise<Unsent> => countDoubtedFiles(files, hasResent);
  return [(await readIn(fileDatabaseOf(storageName), count)) ?? []].flat();
}

export const countRoomsOf = async (storageName: string): Promise<Unsent[]> => [
  ...(await countWritesOf(storageName)),
  ...(await countDoubtedFilesOf(storageName)),
  ...(await countFilesOf(storageName)),
];

/** @param url - the address of the page's room server */
export const storeReaderOf = (url = ''): StoreReader => ({
  hasWork: async (storageName) => hasNotes(storageName) || isAny(await countRoomsOf(storageName)),
  count: async (storageName) => (hasNotes(storageName) ? undefined : countRoomsOf(storageName)),
  isOfToken: async (storageName) =>
    hasToken(url) &&
    !!(await readIn(roomDatabaseOf(storageName), (storage) => hasClaimsOf(storage, url))),
});

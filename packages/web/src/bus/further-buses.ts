/** What a bus needs for the further stores of its user (users/further-stores.ts). */
import type { Outbox } from '@odradek/client/outbox';
import { hasIndexedDbVolume } from '@odradek/storage/find-indexeddb';
import { hasOpfsVolume } from '@odradek/storage/find-opfs';
import { toConsole } from '../listeners.ts';
import type { StoreReader } from '../users/further-stores.ts';
import { roomDatabaseOf } from '../users/page-storage.ts';
import { hasDatabase } from '../users/register-database.ts';
import type { Unsent } from '../users/data-part.ts';
import { loaded } from './loaded.ts';
import type { OpenBusOptions } from './options.ts';

export const hasBroker = async (storageName: string): Promise<boolean> =>
  (await hasOpfsVolume(storageName)) || hasIndexedDbVolume(`odradek/${storageName}`);

/** It loads the code of rooms only if the store has any. */
export const countRoomsOf = async (storageName: string): Promise<Unsent[]> =>
  (await hasDatabase(roomDatabaseOf(storageName)))
    ? (await loaded('rooms', import('./bus-rooms.ts'))).countRoomsOf(storageName)
    : [];

/** @param ofRooms - undefined if the bus has no rooms */
export function readerOf({ upstream }: OpenBusOptions, ofRooms?: StoreReader): StoreReader {
  return {
    // Only a running broker can count its outbox, so it has to be started to find work.
    hasWork: async (storageName, isSeen) =>
      (upstream !== undefined && !isSeen && (await hasBroker(storageName))) ||
      !!(await ofRooms?.hasWork(storageName, isSeen)),
    count: async (storageName) =>
      (await hasBroker(storageName)) ? undefined : (ofRooms?.count ?? countRoomsOf)(storageName),
    isOfToken: async (storageName) => !!(await ofRooms?.isOfToken(storageName)),
  };
}

/** The app cannot reach the `outbox` of a further store's bus, so it gets that as the cause of an error. */
export async function reportRefused(
  outbox: Outbox,
  { onError = toConsole }: OpenBusOptions,
): Promise<void> {
  // The calls fail if the bus is closed. The next start then finds the records.
  const { length } = await outbox
    .flush()
    .then(() => outbox.refused())
    .catch(() => []);
  const message = `the server has refused ${length} records of a page that was opened without \`user\`: resend or discard them with the outbox in \`cause\``;
  if (length > 0) onError(new Error(message, { cause: outbox }));
}

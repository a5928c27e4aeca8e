/** What a bus needs for the further stores of its user (users/further-stores.ts). */
import type { Outbox } from '@odradek/client/outbox';
import { hasIndexedDbVolume } from '@odradek/storage/find-indexeddb';
import { hasOpfsVolume } from '@odradek/storage/find-opfs';
import { toConsole } from '../listeners.ts';
import type { StoreReader } from '../users/further-stores.ts';
import { hasNotes, roomDatabaseOf } from '../users/page-storage.ts';
import { hasDatabase } from '../users/register-database.ts';
import type { Unsent } from '../users/data-part.ts';
import { loaded } from './loaded.ts';
import type { OpenBusOptions } from './options.ts';

const readerOfRooms = async (url?: string): Promise<StoreReader> =>
  (await loaded('rooms', import('./bus-rooms.ts'))).storeReaderOf(url);

export const hasBroker = async (storageName: string): Promise<boolean> =>
  (await hasOpfsVolume(storageName)) || hasIndexedDbVolume(`odradek/${storageName}`);

/** It loads the code of rooms only if the store has any. */
export const countRoomsOf = async (storageName: string): Promise<Unsent[]> =>
  (await hasDatabase(roomDatabaseOf(storageName)))
    ? (await readerOfRooms()).count(storageName)
    : [];

export const readerOf = ({ rooms, upstream }: OpenBusOptions): StoreReader => ({
  count: countRoomsOf,
  // Only a running broker can count its outbox.
  mayHaveMore: async (storageName) =>
    hasNotes(storageName) || (upstream !== undefined && hasBroker(storageName)),
  isOfToken: async (storageName) => !!rooms && (await readerOfRooms(rooms)).isOfToken(storageName),
});

/** The app cannot reach the `outbox` of a further store's bus, so it gets the refused records as the cause of an error. */
export async function reportRefused(
  outbox: Outbox,
  { onError = toConsole }: OpenBusOptions,
): Promise<void> {
  // The calls fail if the bus is closed. The next start then finds the records.
  const cause = await outbox
    .flush()
    .then(() => outbox.refused())
    .catch(() => []);
  const message = `the server has refused ${cause.length} records of a page that was opened without \`user\``;
  if (cause.length > 0) onError(new Error(message, { cause }));
}

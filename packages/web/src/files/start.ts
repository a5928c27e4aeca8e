/** Starts the files of a client: at their first use, or as soon as the client is open if its device has files. */
import { listen } from '@odradek/ports';
import type { FrontRoom, RoomFront } from '@odradek/rooms/client';
import { DeviceFiles, closedError, isFull, readApp } from '@odradek/rooms/client/files';
import type { FilePorts, FrontContext, TabListener } from '@odradek/rooms/client/files';
import { eraseDatabase } from '@odradek/storage/erase-indexeddb';
import { RoomDatabase } from '../rooms/room-database.ts';
import { TabChannel } from '../tabs/tab-channel.ts';
import { fileDatabaseOf, roomDatabaseOf } from '../users/page-storage.ts';
import { allRegisters, hasDatabase } from '../users/register-database.ts';
import { BLOBS } from './blobs.ts';
import { fileServerOf } from './file-server.ts';
import { FileTabs, channelOf } from './file-tabs.ts';
import { checkWithSpace, makeSpace } from './full-device.ts';
import { openClients } from './open-clients.ts';
import { Requests } from './requests.ts';

function start(front: FrontContext): DeviceFiles {
  if (front.files.part) return front.files.part as DeviceFiles;
  if (front.isClosed()) throw closedError();
  const { home } = front.files;
  if (!home) throw new RangeError('no topic of this app declares `files`');
  const files = new DeviceFiles(front, {
    blobs: BLOBS,
    server: fileServerOf(new Requests(home, front.clock, () => front.user()!.id)),
    storage: home.storage,
    joinTabs: undefined,
    ...(home.storageName !== undefined &&
      home.lack === undefined &&
      sharedPorts(front, home.storageName)),
  });
  front.files.part = files;
  return files;
}

function sharedPorts(
  front: FrontContext,
  storageName: string,
): Pick<FilePorts, 'storage' | 'sharesQuota' | 'joinTabs'> {
  let listener: TabListener;
  const storage = new RoomDatabase(fileDatabaseOf(storageName), () => listener.onCleared());
  const { outbox } = front.files;
  // After a slow start, it is not known yet whether the storage is that of this app.
  if (outbox instanceof RoomDatabase) storage.admitAfter(async () => outbox.admit?.());
  return {
    storage,
    sharesQuota: true,
    joinTabs(given) {
      listener = given;
      return new FileTabs(front.clock, storageName, storage, listener);
    },
  };
}

/** It creates no storage on a device that has never had a file. */
async function resume(front: FrontContext): Promise<void> {
  const { storage, storageName, lack } = front.files.home!;
  if (lack !== undefined) return isFull(lack) ? drain(front, storageName!) : undefined;
  const startIfOpen = (): void => void (front.isClosed() || start(front));
  if (storageName === undefined) return (await storage?.exists()) ? startIfOpen() : undefined;
  // Another tab may attach the device's first file, and be closed before the upload.
  const channel = new TabChannel(channelOf(storageName), () => {
    startIfOpen();
    channel.close();
  });
  front.mirror.lanes.listeners.add(() => {
    if (front.isClosed() || front.files.part) channel.close();
  });
  if (await hasDatabase(fileDatabaseOf(storageName))) startIfOpen();
  return eraseLeftovers();
}

/**
 * A page on a full device has its own writes and files in memory. Beside those, it uploads the stored files that the server
 * awaits, which frees their space for the next visit.
 */
async function drain(front: FrontContext, storageName: string): Promise<void> {
  await makeSpace(storageName);
  if (!(await hasDatabase(fileDatabaseOf(storageName))) || front.isClosed()) return;
  const outbox = new RoomDatabase(roomDatabaseOf(storageName));
  async function isOwnApp(): Promise<boolean> {
    const stored = await outbox.transact('read', readApp);
    const present = await front.files.outbox.transact('read', readApp);
    return stored.id !== undefined && stored.id === present.id;
  }
  const home = { ...front.files.home!, lack: undefined, isOwnApp };
  const files = start({ ...front, files: { home, outbox, random: front.files.random } });
  const unlisten = listen(front.mirror.lanes.listeners, () => {
    if (!front.isClosed()) return;
    unlisten();
    files.close();
    outbox.close();
  });
}

/** A sign-out in a release that knows no files leaves their database. */
async function eraseLeftovers(): Promise<void> {
  const existing = new Set((await indexedDB.databases?.())?.map(({ name }) => name));
  for (const { signedOut } of (await allRegisters()).values())
    for (const name of signedOut.map(({ storageName }) => fileDatabaseOf(storageName)))
      if (existing.has(name)) await eraseDatabase(name);
}

function resumeAll(): typeof start {
  openClients.onCheck = checkWithSpace;
  openClients.onOpen = (client: RoomFront): void => {
    // To name a room does not join it.
    const { front } = client.room('any') as FrontRoom;
    resume(front).catch((error: unknown) => (front.isClosed() ? undefined : front.report(error)));
  };
  for (const client of openClients.fronts) openClients.onOpen(client);
  return start;
}

/** A bundler keeps this call exactly if the page uses a function of `odradek/files`. Such a page needs no set-up. */
export const filesOf: typeof start = /*@__PURE__*/ resumeAll();

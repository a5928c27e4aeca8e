/** `openRooms` with the option `storage`. That option brings this code along, so other pages do not load it. */
import { AuthenticationFailed } from '@odradek/client/client-errors';
import type { Dial } from '@odradek/ports';
import { countUnsentFiles } from '@odradek/rooms/client';
import type { ClosableStorage, StorageAdapter } from '@odradek/rooms/client';
import { AdapterFiles } from '../files/adapter-files.ts';
import { toConsole } from '../listeners.ts';
import { openStore } from '../users/open-store.ts';
import { UserData } from '../users/user-data.ts';
import { UserGuard } from '../users/user-guard.ts';
import { checkRoomsOptions } from './check-options.ts';
import type { DeviceStorage, OpenRoomsOptions, Rooms } from './page-api.ts';
import { PageRooms, assertOwnApp, claimOf, hostOf, type OwnDial } from './page-rooms.ts';
import { StoredRegister } from './stored-register.ts';

/** What a `DeviceStorage` hides. */
export interface RoomsOpener {
  /** The functions are as in `OwnDial`. */
  openRooms(
    options: OpenRoomsOptions,
    dial?: Dial,
    dialAt?: OwnDial['dialAt'],
    fetch?: OwnDial['fetch'],
  ): Promise<Rooms>;
}

const NAME = /^\w[\w.-]{0,99}$/;
/** A token can meet the storage of the last user, and then one that has no user yet. */
const REPEATS_MAX = 2;
const REPLACED = 'the rooms are closed, because their storage was opened again or cleared';

/** Makes the option `storage` of `openRooms` from an adapter. */
export function defineStorage(adapter: StorageAdapter): DeviceStorage {
  const latest = new Map<string, Promise<DeviceRooms | void>>();
  const storage: DeviceStorage & RoomsOpener = {
    isDeviceStorage: true,
    open: (name) => adapter.open(name),
    erase: (name) => adapter.erase(name),
    async openRooms(options, dial, dialAt, fetch) {
      check(options);
      const own = dial && { dial, dialAt, fetch };
      // A component opens the rooms of the next user without waiting for the end of the last one's.
      const opening = Promise.resolve(latest.get(options.name))
        .then((earlier) => earlier?.giveWay())
        .then(() => DeviceRooms.openIn(adapter, { transport: 'websocket', ...options }, own));
      latest.set(
        options.name,
        opening.catch(() => {}),
      );
      return opening as Promise<never>;
    },
  };
  return storage;
}

function check(options: OpenRoomsOptions): void {
  const { name, user, url = '/bus' } = options;
  checkRoomsOptions(options);
  if (!NAME.test(name))
    throw new RangeError(
      'with `storage`, `name` must have 1 to 100 letters, digits, dots or hyphens',
    );
  if (user !== undefined && (typeof user !== 'string' || user === ''))
    throw new RangeError('`user` must be a string that is not empty');
  if (globalThis.origin === undefined && !/^wss?:/.test(url))
    throw new RangeError('outside a page, `url` must be wss://host/path');
  if (globalThis.crypto?.getRandomValues === undefined)
    throw new TypeError(
      'the rooms need crypto.getRandomValues: import react-native-get-random-values first',
    );
}

class DeviceRooms extends PageRooms {
  #release!: () => Promise<void>;
  #stopping: Promise<void> | undefined;

  static async openIn(
    adapter: StorageAdapter,
    options: OpenRoomsOptions,
    own?: OwnDial,
    repeats = options.user === undefined ? REPEATS_MAX : 0,
  ): Promise<DeviceRooms> {
    const host = hostOf(options, own);
    const register = await StoredRegister.open(options.name, adapter);
    let storage: ClosableStorage | undefined;
    let files: AdapterFiles | undefined;
    let guard: UserGuard | undefined;
    let rooms: DeviceRooms | undefined;
    const release = async (): Promise<void> => {
      guard?.close();
      try {
        await Promise.resolve(files?.close()).finally(() => storage?.close());
        if (guard?.lockout?.reason === 'signedOut') await register.finishSignOuts();
      } finally {
        await register.close();
      }
    };
    try {
      await register.finishSignOuts().catch(options.onError ?? toConsole);
      const who = { ...options, register };
      const chosen = await openStore(who);
      storage = await adapter.open(chosen.store.storageName);
      guard = new UserGuard(who, chosen);
      const claim = claimOf(host, guard);
      await assertOwnApp(storage, claim);
      const data = new UserData(guard);
      files = new AdapterFiles(adapter, chosen.store.storageName, storage);
      const home = { storage: files, fetch: own?.fetch };
      const opened = (rooms = new DeviceRooms(options, data, storage, host, claim, home));
      opened.#release = release;
      await opened.runAlone(() => void opened.giveWay());
      // Its first snapshot then counts the stored writes.
      await opened.front.outbox.unsent();
      if (guard.lockout !== undefined) throw new AuthenticationFailed(guard.lockout.message);
      data.parts.push({
        unsent: async () => [
          await opened.front.outbox.unsent(),
          ...((await home.storage.exists()) ? [await countUnsentFiles(home.storage)] : []),
        ],
        stop: () => opened.stop(),
      });
      return opened;
    } catch (error) {
      await (rooms?.stop() ?? release()).catch(() => {});
      // The token is that of another user, whose storage is chosen now.
      if (repeats > 0 && !rooms && guard?.lockout?.reason === 'otherUser')
        return DeviceRooms.openIn(adapter, options, own, repeats - 1);
      throw error;
    }
  }

  override stop(): Promise<void> {
    return (this.#stopping ??= super.stop().finally(this.#release));
  }

  /** Never rejects: a failure belongs to whoever calls `close`. */
  giveWay(): Promise<void> {
    if (this.#stopping === undefined) this.storageProblem = REPLACED;
    return this.stop().catch(() => {});
  }
}

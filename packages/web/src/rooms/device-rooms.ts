/** `openRooms` with the option `storage`. That option brings this code along, so other pages do not load it. */
import { AuthenticationFailed } from '@odradek/client/client-errors';
import type { Dial } from '@odradek/ports';
import { countDoubtedFiles, countUnsent, countUnsentFiles } from '@odradek/rooms/client';
import { hasClaimsOf, hasResentWrites, hasToken } from '@odradek/rooms/client';
import type { ClosableStorage, RoomStorage, StorageAdapter } from '@odradek/rooms/client';
import { AdapterFiles } from '../files/adapter-files.ts';
import { toConsole } from '../listeners.ts';
import type { Unsent } from '../users/data-part.ts';
import { isAny, type StoreReader } from '../users/further-stores.ts';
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

interface Device {
  readonly adapter: StorageAdapter;
  readonly options: OpenRoomsOptions;
  readonly host: ReturnType<typeof hostOf>;
  readonly own: OwnDial | undefined;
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

/** @param outbox - the storage with the writes, unless the code for files has verified the files */
async function countFiles(files: AdapterFiles, outbox?: RoomStorage): Promise<Unsent[]> {
  if (!(await files.exists())) return [];
  const doubted = outbox ? [await countDoubtedFiles(files, await hasResentWrites(outbox))] : [];
  return [...doubted, await countUnsentFiles(files)];
}

function readerOf(adapter: StorageAdapter, address: string): StoreReader {
  async function readIn<T>(name: string, read: (storage: RoomStorage) => Promise<T>): Promise<T> {
    const storage = await adapter.open(name);
    return read(storage).finally(() => storage.close());
  }
  const count = (storageName: string): Promise<Unsent[]> =>
    readIn(storageName, async (storage) => {
      const files = new AdapterFiles(adapter, storageName, storage);
      const ofFiles = await countFiles(files, storage).finally(() => files.close());
      return [await countUnsent(storage), ...ofFiles];
    });
  return {
    count,
    hasWork: (storageName) => count(storageName).then(isAny),
    isOfToken: async (storageName) =>
      hasToken(address) && readIn(storageName, (storage) => hasClaimsOf(storage, address)),
  };
}

class DeviceRooms extends PageRooms {
  /** They run in this order when the rooms have stopped, even if one of them fails. */
  readonly #releases: (() => Promise<void>)[] = [];
  #stopping: Promise<void> | undefined;

  static async openIn(
    adapter: StorageAdapter,
    options: OpenRoomsOptions,
    own?: OwnDial,
    repeats = options.user === undefined ? REPEATS_MAX : 0,
  ): Promise<DeviceRooms> {
    const host = hostOf(options, own);
    const register = await StoredRegister.open(options.name, adapter);
    const who = { ...options, register };
    const report = options.onError ?? toConsole;
    const open = (data: UserData, main?: DeviceRooms): Promise<DeviceRooms> =>
      DeviceRooms.#openStore({ adapter, options, host, own }, data, main);
    let guard: UserGuard | undefined;
    const release = async (): Promise<void> => {
      try {
        if (guard?.lockout?.reason === 'signedOut') await register.finishSignOuts();
      } finally {
        await register.close();
      }
    };
    try {
      await register.finishSignOuts().catch(report);
      guard = new UserGuard(who, await openStore(who));
      const data = new UserData(guard);
      const rooms = await open(data);
      rooms.#releases.push(release);
      data.openFurther(readerOf(adapter, host.address), report, (it) => open(it, rooms));
      return rooms;
    } catch (error) {
      await release().catch(() => {});
      // The token is that of another user, whose storage is chosen now.
      if (repeats > 0 && guard?.lockout?.reason === 'otherUser')
        return DeviceRooms.openIn(adapter, options, own, repeats - 1);
      throw error;
    }
  }

  static async #openStore(
    { adapter, options, host, own }: Device,
    data: UserData,
    main?: DeviceRooms,
  ): Promise<DeviceRooms> {
    const { guard } = data;
    let storage: ClosableStorage | undefined;
    let files: AdapterFiles | undefined;
    let rooms: DeviceRooms | undefined;
    const release = async (): Promise<void> => {
      guard.close();
      await Promise.resolve(files?.close()).finally(() => storage?.close());
    };
    try {
      storage = await adapter.open(guard.storageName);
      files = new AdapterFiles(adapter, guard.storageName, storage);
      const home = { storage: files, fetch: own?.fetch };
      const unsentFiles = async (): Promise<Unsent | undefined> =>
        (await countFiles(home.storage))[0];
      const claim = claimOf({ ...host, unsentFiles }, guard);
      await assertOwnApp(storage, claim);
      const opened = (rooms = new DeviceRooms(options, data, storage, host, claim, home));
      opened.#releases.push(release);
      main?.include(opened);
      await opened.runAlone(() => void opened.giveWay());
      // Its first snapshot then counts the stored writes.
      await opened.front.outbox.unsent();
      if (guard.lockout !== undefined) throw new AuthenticationFailed(guard.lockout.message);
      data.parts.push({
        async unsent() {
          const outbox = opened.front.files.part ? undefined : storage;
          return [await opened.front.verifiedUnsent(), ...(await countFiles(home.storage, outbox))];
        },
        stop: () => opened.stop(),
      });
      return opened;
    } catch (error) {
      await (rooms?.stop() ?? release()).catch(() => {});
      throw error;
    }
  }

  override stop(): Promise<void> {
    return (this.#stopping ??= this.#releases.reduce(
      (last, next) => last.finally(next),
      super.stop(),
    ));
  }

  /** Never rejects: a failure belongs to whoever calls `close`. */
  giveWay(): Promise<void> {
    if (this.#stopping === undefined) this.storageProblem = REPLACED;
    return this.stop().catch(() => {});
  }
}

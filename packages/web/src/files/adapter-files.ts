/** The storage of a user's files, for `openRooms` with the option `storage`. It is opened at its first use. */
import { ClientClosed } from '@odradek/client/client-errors';
import type { ClosableStorage, RoomStorage, StorageAdapter } from '@odradek/rooms/client';

/** An adapter cannot tell whether a storage exists. So this table of the user's rooms has `true` if that of the files may. */
const HAS_FILES = 'has files';

export const fileStorageOf = (storageName: string): string => `${storageName}~files`;

export class AdapterFiles implements ClosableStorage {
  readonly #adapter: StorageAdapter;
  readonly #name: string;
  readonly #rooms: RoomStorage;
  #opening: Promise<ClosableStorage> | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(adapter: StorageAdapter, storageName: string, rooms: RoomStorage) {
    this.#adapter = adapter;
    this.#name = fileStorageOf(storageName);
    this.#rooms = rooms;
  }

  async exists(): Promise<boolean> {
    return (await this.#rooms.transact('read', (it) => it.get(HAS_FILES, 0))) === true;
  }

  readonly transact: RoomStorage['transact'] = (mode, work) => {
    if (this.#isClosed) return Promise.reject(new ClientClosed('the rooms are closed'));
    const result = this.#last.then(async () =>
      (await (this.#opening ??= this.#open())).transact(mode, work),
    );
    this.#last = result.catch(() => {});
    return result;
  };

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#last;
    await (await this.#opening)?.close();
  }

  async #open(): Promise<ClosableStorage> {
    try {
      if (!(await this.exists()))
        await this.#rooms.transact('strict', async (it) => it.put(HAS_FILES, 0, true));
      return await this.#adapter.open(this.#name);
    } catch (error) {
      this.#opening = undefined;
      throw error;
    }
  }
}

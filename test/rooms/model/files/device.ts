/** A user's page, with the product's outbox, queue of uploads and cache of files. */
import { MemoryStorage, type RoomFront, type RoomStorage } from '@odradek/rooms/client';
import { ClientPage, SeededRandom, type RoomsWorld } from '@odradek/simulator/testing/rooms';
import { DeviceFiles } from '../../../../packages/rooms/src/client/files/device-files.ts';
import { HttpFailure } from '../../../../packages/rooms/src/client/files/failures.ts';
import { roomFileOf } from '../../../../packages/rooms/src/client/files/format.ts';
import type { FileServer } from '../../../../packages/rooms/src/client/files/ports.ts';
import type { FrontRoom } from '../../../../packages/rooms/src/client/front/room.ts';
import { blobOf, virtualBlobs, type TestBlob } from '../../devices/virtual-files.ts';
import { ROOMS, type File, type Reference } from './model.ts';
import { Requests, bodyOf, problemOf } from './requests.ts';

const HTTP_STATUSES: Record<string, number> = {
  Missing: 404,
  Pending: 409,
  Conflict: 409,
  Gone: 410,
  Mismatch: 460,
};

export class Device {
  readonly user: string;
  readonly page: ClientPage;
  readonly front: RoomFront;
  isOnline = true;
  readonly #files: DeviceFiles;
  /** The bytes in its storage of files, by table. */
  readonly #blocks = new Map<string, Uint8Array>();

  constructor(world: RoomsWorld, user: string, server: number) {
    this.user = user;
    this.page = new ClientPage(world, user);
    this.page.server = server;
    this.front = this.page.front();
    const context = (this.front.room(ROOMS[0]!) as FrontRoom).front;
    this.#files = new DeviceFiles(context, {
      storage: this.#watchedStorage(),
      joinTabs: undefined,
      server: this.#serverBehind(new Requests(world, user, server)),
      blobs: virtualBlobs(new SeededRandom(1, user)),
    });
    this.front.files.part = this.#files;
  }

  setOnline(isOnline: boolean): void {
    this.isOnline = isOnline;
    this.page.setOffline(!isOnline);
  }

  attach(room: string, name: string, bytes: Buffer): Promise<Reference> {
    return this.#files.attach({ room, name, blob: blobOf(bytes, 'image/png') });
  }

  async read({ room, ref }: File): Promise<Buffer> {
    return ((await this.#files.obtain(roomFileOf(room, ref), 'read')) as TestBlob).bytes;
  }

  hasCopyOf({ bytes }: File): boolean {
    return [...this.#blocks.values()].some((block) => bytes.equals(block));
  }

  close(): void {
    this.#files.close();
    this.page.crash();
  }

  #watchedStorage(): RoomStorage {
    const memory = new MemoryStorage();
    return {
      transact: (mode, work) =>
        memory.transact(mode, (inner) =>
          work({
            ...inner,
            put: (table, key, value) => {
              if (value instanceof Uint8Array) this.#blocks.set(table, value);
              inner.put(table, key, value);
            },
            clear: (table) => {
              this.#blocks.delete(table);
              inner.clear(table);
            },
          }),
        ),
    };
  }

  #serverBehind(requests: Requests): FileServer {
    const send = async <T>(request: () => Promise<T>): Promise<T> => {
      if (!this.isOnline) throw new Error('offline');
      return request().catch((error: unknown) => {
        throw new HttpFailure(HTTP_STATUSES[problemOf(error)] ?? 503, String(error));
      });
    };
    return {
      needsTickets: false,
      tryTicket: () => Promise.reject(new Error('this server gives no tickets')),
      streamUrlOf: ({ key }) => key,
      status: (request, signal) =>
        send(() =>
          requests.visit(async (it) => {
            signal.addEventListener('abort', () => it.end());
            const files = (await it.status(request)).map((status, at) => ({
              status,
              ...(status === 'unknown' && it.useOf(request.files[at]!)),
            }));
            return { user: this.user, files, rooms: it.roomTags() };
          }),
        ),
      async upload(file, source) {
        let offset = await send(() => requests.offset(file));
        while (offset < file.ref.size) {
          const chunk = await source.next(offset);
          if (chunk === undefined) return false;
          offset = await send(() => requests.append(file, offset, bodyOf(chunk)));
        }
        return true;
      },
      async *download(file, offset) {
        yield await send(() => requests.download(file, offset));
      },
    };
  }
}

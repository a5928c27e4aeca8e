/** A device with files in virtual time. The test plays the session and the server. */
import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import type { Random } from '@odradek/ports';
import { ManualClock, seededRandom } from '@odradek/ports/testing';
import type { FileStatus } from '../../../packages/rooms/src/files/protocol.ts';
import { RoomFront } from '../../../packages/rooms/src/client/front/front.ts';
import type { FrontRoom } from '../../../packages/rooms/src/client/front/room.ts';
import { MemoryStorage } from '../../../packages/rooms/src/client/storage/memory-storage.ts';
import type { RoomStorage } from '../../../packages/rooms/src/client/storage/storage.ts';
import { DeviceFiles } from '../../../packages/rooms/src/client/files/device-files.ts';
import { HttpFailure } from '../../../packages/rooms/src/client/files/failures.ts';
import { roomFileOf, type RoomFile } from '../../../packages/rooms/src/client/files/format.ts';
import type {
  BlobLike,
  Blobs,
  FileServer,
  UploadSource,
} from '../../../packages/rooms/src/client/files/ports.ts';
import type { Purpose } from '../../../packages/rooms/src/client/files/reading.ts';

export const MIB = 2 ** 20;

export interface TestBlob extends BlobLike {
  readonly bytes: Buffer;
}

/** Node's own blobs answer in real time. */
export const blobOf = (bytes: Buffer, type = ''): TestBlob => ({
  ...{ bytes, type, size: bytes.length },
  slice: (start, end) => blobOf(bytes.subarray(start, end)),
  arrayBuffer: async () => new Uint8Array(bytes).buffer,
});

export const virtualBlobs = (random: Random, urls = new Map<string, TestBlob>()): Blobs => ({
  sha256: async (bytes) => createHash('sha256').update(bytes).digest(),
  join: (parts, type) =>
    blobOf(Buffer.concat(parts.map((it) => (it as TestBlob).bytes ?? it)), type),
  objectUrlOf(blob) {
    const url = `blob:${random.uint32()}`;
    urls.set(url, blob as TestBlob);
    return url;
  },
  dataUrlOf: async (_, type) => `data:${type}`,
  revoke: (url) => urls.delete(url),
});

export class TestServer implements FileServer {
  readonly needsTickets = true;
  readonly clock = new ManualClock();
  readonly random = seededRandom(1);
  /** By key. */
  readonly statuses = new Map<string, FileStatus>();
  /** The keys that no record has referred to, as far as the log knows. */
  readonly unused = new Set<string>();
  /** Whether rows of the app follow a database. */
  hasDatabase = false;
  readonly contents = new Map<string, Buffer>();
  readonly counts = { sent: 0, fetched: 0, asked: 0 };
  /** Whom it finds in each request, if not the device's user. */
  otherUser: string | undefined;
  /** It may throw. It gets each chunk in either direction. */
  onChunk = (_file: RoomFile, _offset: number, _length: number): unknown => undefined;
  /** It may throw. */
  onTicket = (_ticket: string): unknown => undefined;
  /** It may throw. */
  onStatus = (): unknown => undefined;

  readonly status: FileServer['status'] = async ({ files }) => {
    this.counts.asked += 1;
    await this.onStatus();
    const ticket = { text: String(this.counts.asked), validMs: 30 * 60_000, checkMs: 30_000 };
    const isUnused = (key: string): boolean => !this.statuses.has(key) && this.unused.has(key);
    const answers = files.map(({ key, wantsTicket }) => ({
      status: this.statuses.get(key) ?? 'unknown',
      ticket: wantsTicket ? ticket : undefined,
      isUnused: isUnused(key) || undefined,
      mayReturn: (isUnused(key) && this.hasDatabase) || undefined,
    }));
    return { user: '', files: answers };
  };

  readonly upload = async (file: RoomFile, source: UploadSource): Promise<boolean> => {
    if (!this.statuses.has(file.key)) throw new HttpFailure(404, 'no such upload');
    for (let has = this.contents.get(file.key) ?? Buffer.alloc(0); has.length < file.ref.size;) {
      const chunk = await source.next(has.length);
      if (!chunk) return false;
      await this.onChunk(file, has.length, chunk.length);
      this.counts.sent += chunk.length;
      has = Buffer.concat([has, chunk]);
      this.contents.set(file.key, has);
    }
    this.statuses.set(file.key, 'ready');
    return true;
  };

  readonly tryTicket: FileServer['tryTicket'] = async (_, ticket) =>
    void (await this.onTicket(ticket));

  readonly streamUrlOf: FileServer['streamUrlOf'] = (_, ticket) => `stream?${ticket}`;

  async *download(file: RoomFile, offset: number): AsyncIterable<Uint8Array> {
    const bytes = this.contents.get(file.key)!;
    for (let at = offset; at < bytes.length; at += 300_000) {
      const chunk = bytes.subarray(at, at + 300_000);
      await this.onChunk(file, at, chunk.length);
      this.counts.fetched += chunk.length;
      yield chunk;
    }
  }

  /** Records refer to the files now, and the server has none of their bytes. */
  expect(...files: RoomFile[]): void {
    for (const { key } of files) {
      this.statuses.set(key, 'pending');
      this.contents.delete(key);
    }
  }

  async pass(seconds: number): Promise<void> {
    for (let steps = seconds * 4; steps > 0; steps--) {
      await setImmediate();
      this.clock.advance(250);
    }
    await setImmediate();
  }
}

/** Only blocks take space, but above its quota it takes no value at all. */
export class SmallStorage implements RoomStorage {
  quota = Infinity;
  readonly #memory = new MemoryStorage();
  readonly #bytes = new Map<string, number>();

  get bytes(): number {
    return [...this.#bytes.values()].reduce((sum, bytes) => sum + bytes, 0);
  }

  readonly transact: RoomStorage['transact'] = (mode, work) =>
    this.#memory.transact(mode, (inner) =>
      work({
        ...inner,
        put: (table, key, value) => {
          const length = value instanceof Uint8Array ? value.length : 0;
          if (this.bytes + length > this.quota)
            throw new DOMException('full', 'QuotaExceededError');
          this.#bytes.set(table, (this.#bytes.get(table) ?? 0) + length);
          inner.put(table, key, value);
        },
        clear: (table) => {
          this.#bytes.delete(table);
          inner.clear(table);
        },
      }),
    );
}

export function openDevice(
  server: TestServer,
  user: string,
  storage = new SmallStorage(),
  address?: string,
) {
  const { clock, random } = server;
  const errors: unknown[] = [];
  const urls = new Map<string, TestBlob>();
  const outbox = new MemoryStorage();
  const front = new RoomFront({
    clock,
    random,
    storage: outbox,
    files:
      address === undefined
        ? undefined
        : { address, dial: () => Promise.reject(new Error('no socket')) },
    onError: (error) => errors.push(error),
  });
  const socket = { isDead: false };
  const session = front.attach((messages) => {
    for (const message of messages)
      if (message.type === 'round trip' && !socket.isDead) session.receive([message]);
  });
  const room = front.room('a') as FrontRoom;
  const files = new DeviceFiles(room.front, {
    storage,
    joinTabs: undefined,
    server: {
      ...server,
      download: (file, offset) => server.download(file, offset),
      status: async (...request) => ({
        ...(await server.status(...request)),
        user: server.otherUser ?? user,
      }),
    },
    blobs: virtualBlobs(random, urls),
  });
  front.files.part = files;
  function setOnline(isOnline: boolean): void {
    const connection = isOnline ? 'online' : 'offline';
    const status = { ...front.getSnapshot(), connection, user: { id: user } } as const;
    const check = isOnline ? { due: 0, skipped: 0 } : undefined;
    session.receive([{ type: 'status', status, check }]);
  }
  setOnline(true);
  return {
    ...{ front, room, files, storage, outbox, errors, urls, socket, setOnline },
    reconnect: () => [false, true].forEach(setOnline),
    show: (file: RoomFile, purpose: Purpose = 'show') =>
      files.beginReading(file, purpose, () => {}),
    async attach(size: number): Promise<RoomFile> {
      const blob = blobOf(Buffer.alloc(size, random.bytes(1009)), 'image/png');
      return roomFileOf('a', await files.attach({ room: 'a', name: 'photo', blob }));
    },
  };
}

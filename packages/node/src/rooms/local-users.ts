/** Clients of a room server in the same process, whose users the program names. */
import type { Logger } from '@odradek/ports';
import type { User } from '@odradek/rooms/app';
import { connectToRooms, type RoomClient } from '@odradek/rooms/client';
import type { RoomServer } from '@odradek/rooms/server';
import { createNodeClock, createNodeRandom } from '../host.ts';
import { localConnection } from '../local-connection.ts';

/** A write whose rule keeps failing must not hold up the end of a test for long. */
const CLOSE_TIMEOUT_MS = 2_000;

export class LocalUsers {
  readonly #server: RoomServer;
  readonly #logger: Logger;
  readonly #open = new Set<RoomClient>();
  #isClosed = false;

  constructor(server: RoomServer, logger: Logger) {
    this.#server = server;
    this.#logger = logger;
  }

  async connect(user: User): Promise<RoomClient> {
    if (typeof user?.id !== 'string')
      throw new TypeError("connectAs takes a user such as { id: 'ann' }");
    await this.#server.ready;
    const client = await connectToRooms({
      address: 'this process',
      clock: createNodeClock(),
      random: createNodeRandom(),
      closeTimeoutMs: CLOSE_TIMEOUT_MS,
      dial: async () => {
        const [near, own] = localConnection('127.0.0.1');
        this.#server.accept(own, async () => ({ user }));
        return near;
      },
      onError: (error) => this.#logger.warn('a client of connectAs reports', { error }),
    });
    const { close: closeClient } = client;
    const close = (): Promise<void> => closeClient().finally(() => this.#open.delete(client));
    this.#open.add(Object.assign(client, { close, [Symbol.asyncDispose]: close }));
    if (this.#isClosed) await close();
    return client;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(Array.from(this.#open, (client) => client.close()));
  }
}

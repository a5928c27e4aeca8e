/** Clients of a room server in the same process, whose users the program names. */
import { deserialize, serialize } from 'node:v8';
import { createHttpHandler, type HttpHandler } from '@odradek/http';
import type { Logger } from '@odradek/ports';
import type { User } from '@odradek/rooms/app';
import { connectToRooms, type RoomClient } from '@odradek/rooms/client';
import type { Identify, RoomServer } from '@odradek/rooms/server';
import { createNodeClock, createNodeRandom } from '../host.ts';
import { localConnection } from '../local-connection.ts';

/** A write whose rule keeps failing must not hold up the end of a test for long. */
const CLOSE_TIMEOUT_MS = 2_000;
/** The request of a real page is packed as an array in JSON, so it never begins with this. */
const PACKED_USER = 'user ';
const PATH = '/bus';
const BUFFER_BYTES = 64 * 2 ** 20;

/** Undefined unless another server relays a client of `connectAs`. */
export function identifyLocalUser(request: string): Identify | undefined {
  if (!request.startsWith(PACKED_USER)) return undefined;
  return async () => ({
    user: deserialize(Buffer.from(request.slice(PACKED_USER.length), 'base64')) as User,
  });
}

export class LocalUsers {
  readonly #server: RoomServer;
  readonly #logger: Logger;
  readonly #hasPeers: boolean;
  readonly #open = new Set<RoomClient>();
  #isClosed = false;

  constructor(server: RoomServer, logger: Logger, hasPeers: boolean) {
    this.#hasPeers = hasPeers;
    this.#server = server;
    this.#logger = logger;
  }

  async connect(user: User): Promise<RoomClient> {
    if (typeof user?.id !== 'string')
      throw new TypeError("connectAs takes a user such as { id: 'ann' }");
    const request = this.#hasPeers ? PACKED_USER + serialize(user).toString('base64') : '';
    await this.#server.serving;
    const handler = this.#server.files && this.#handlerFor(user);
    const client = await connectToRooms({
      address: 'this process',
      clock: createNodeClock(),
      random: createNodeRandom(),
      closeTimeoutMs: CLOSE_TIMEOUT_MS,
      files: handler && {
        address: `ws://localhost${PATH}`,
        fetch: (url: string, init: RequestInit) => handler.fetch(new Request(url, init)),
      },
      dial: async () => {
        const [near, own] = localConnection('127.0.0.1');
        this.#server.accept(own, async () => ({ user }), request);
        return near;
      },
      onError: (error) => this.#logger.warn('a client of connectAs reports', { error }),
    });
    const { close: closeClient } = client;
    const close = (): Promise<void> =>
      closeClient().finally(() => {
        handler?.close();
        this.#open.delete(client);
      });
    this.#open.add(Object.assign(client, { close, [Symbol.asyncDispose]: close }));
    if (this.#isClosed) await close();
    return client;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(Array.from(this.#open, (client) => client.close()));
  }

  /** Serves the requests for files of one client. No listener leads to it. */
  #handlerFor(user: User): HttpHandler {
    const app = { ...this.#server.app, authenticate: () => user };
    return createHttpHandler({
      server: Object.create(this.#server, { app: { value: app } }) as RoomServer,
      path: PATH,
      verify: undefined,
      allowedHosts: [],
      bufferBytes: BUFFER_BYTES,
      clock: createNodeClock(),
      random: createNodeRandom(),
      logger: this.#logger,
    });
  }
}

/** The WebSockets of the pages, from one waking to the next sleep. */
import { identifyBy, packRequest, type Identification } from '@odradek/http';
import type { Clock, Logger, Random } from '@odradek/ports';
import type { Identify, RoomServer, SuspendedPage } from '@odradek/rooms/server';
import { SUBPROTOCOL } from '@odradek/rooms/wire';
import { StrangerQueue } from '@odradek/transport/strangers';
import { addressOf, upgrade, type HibernatingSocket, type ObjectState } from '../runtime.ts';
import { attach, detachAll } from './attachments.ts';
import { PageSocket, closeSocket, type SocketPool } from './page-socket.ts';

const SERVICE_RESTART = 1012;
const TRY_AGAIN_LATER = 1013;

export interface PageSocketsOptions {
  readonly state: ObjectState;
  readonly server: RoomServer;
  readonly identification: Identification;
  readonly maxConnections: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export class PageSockets {
  readonly #options: PageSocketsOptions;
  readonly #open = new Map<HibernatingSocket, PageSocket>();
  /** None of them lasts through a sleep: only a page that is welcome gets an attachment. */
  readonly #strangers: StrangerQueue<PageSocket>;
  readonly #pool: SocketPool;

  constructor(options: PageSocketsOptions) {
    this.#options = options;
    this.#strangers = new StrangerQueue(options.clock, (page) =>
      page.end(TRY_AGAIN_LATER, 'the page has not signed in, and another needs its place'),
    );
    const onEnd = (page: PageSocket): void => {
      this.#open.delete(page.socket);
      this.#strangers.remove(page);
    };
    this.#pool = { sharedBytes: 0, heldBytes: 0, random: options.random, onEnd };
  }

  /** Whether another page may come. May end one that has not signed in for that. */
  makeRoom(): boolean {
    return this.#strangers.makeRoom(this.#options.maxConnections - this.#open.size);
  }

  get(socket: HibernatingSocket): PageSocket | undefined {
    return this.#open.get(socket);
  }

  /** The caller has checked the request, and made room. */
  accept(request: Request): Response {
    const { state, server, identification } = this.#options;
    const [response, socket] = upgrade({ 'sec-websocket-protocol': SUBPROTOCOL });
    state.acceptWebSocket(socket);
    const remoteAddress = `${addressOf(request)}:0`;
    const page = this.#add(socket, {
      remoteAddress,
      request: packRequest(request),
      bufferedBytes: 0,
    });
    this.#strangers.add(page);
    server.accept(page, this.#admitting(page, identifyBy(page.request, identification)));
    page.askForReceipt();
    return response;
  }

  /** `closed` has the sockets that the runtime no longer lists, and of whose leaving the others have yet to hear. */
  async resume(closed: Iterable<HibernatingSocket>): Promise<void> {
    const { state, server, identification, logger } = this.#options;
    const sockets = new Set([...state.getWebSockets(), ...closed]);
    const pages: SuspendedPage[] = [];
    const onUnreadable = (error: unknown): void =>
      logger.warn('a page cannot be read from the storage, and has to connect again', { error });
    for (const [socket, attachment] of await detachAll(sockets, state.storage, onUnreadable)) {
      if (attachment === undefined) closeSocket(socket, SERVICE_RESTART);
      else
        pages.push({
          connection: this.#add(socket, attachment),
          identify: identifyBy(attachment.request, identification),
          saved: attachment.saved,
        });
    }
    server.suspension.resume(pages);
  }

  async suspend(): Promise<void> {
    const { state, server, logger } = this.#options;
    for (const [connection, saved] of await server.suspension.suspend()) {
      const page = connection as PageSocket;
      const { socket, remoteAddress, request, bufferedBytes } = page;
      try {
        await attach(socket, { remoteAddress, request, bufferedBytes, saved }, state.storage);
      } catch (error) {
        logger.warn('a page cannot be kept during the sleep, and has to connect again', { error });
        page.end(SERVICE_RESTART);
      }
    }
  }

  #admitting(page: PageSocket, identify: Identify): Identify {
    return async (...question) => {
      const identity = await identify(...question);
      if (identity !== undefined) this.#strangers.remove(page);
      return identity;
    };
  }

  #add(socket: HibernatingSocket, about: ConstructorParameters<typeof PageSocket>[2]): PageSocket {
    const page = new PageSocket(this.#pool, socket, about);
    this.#open.set(socket, page);
    return page;
  }
}

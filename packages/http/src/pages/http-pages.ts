/**
 * Serves `/pages/ACTION` for pages without a WebSocket. As with a WebSocket, the user is that of the request which opens
 * the connection. Later requests prove with a secret that they belong to it.
 */
import type { Random } from '@odradek/ports';
import { bytesToBase64 } from '@odradek/protocol/base64';
import type { Identify, RoomServer } from '@odradek/rooms/server';
import * as protocol from '@odradek/transport/http';
import { HttpError, unavailable, type Reply } from '../call.ts';
import { STRANGERS_MAX, type Front, type OpenCall } from '../front/open-call.ts';
import { identifyBy, packRequest } from '../identify.ts';
import { PageLink, type Backlog } from './page-link.ts';

/** A page sends only `hello` before it is welcome. */
export const STRANGER_BYTES_MAX = 20 * 1024;
/** After this time a stranger has to give way to a new one, so idle connections cannot lock users out. */
export const STRANGER_PATIENCE_MS = 2_000;
const PREFIX_BYTES = 6;
const SECRET_BYTES = 24;
const HEADERS = {
  'content-type': protocol.CONTENT_TYPE,
  'cache-control': 'no-store, no-transform',
};
const UNKNOWN =
  'this server does not have the connection: it has started again, or a load balancer does not send all its requests to one server (docs/guides/rooms-servers.md)';

interface Page {
  readonly link: PageLink;
  readonly openedMs: number;
  userId?: string;
}

export class HttpPages {
  readonly #server: RoomServer;
  readonly #front: Front;
  readonly #random: Random;
  readonly #backlog: Backlog;
  /** The beginning of all secrets. It tells a connection that has ended from one of another server. */
  readonly #prefix: string;
  /** By secret. */
  readonly #pages = new Map<string, Page>();
  /** Oldest first. */
  readonly #strangers = new Set<Page>();

  constructor(server: RoomServer, front: Front, random: Random, backlogBytes: number) {
    this.#server = server;
    this.#front = front;
    this.#random = random;
    this.#prefix = bytesToBase64(random.bytes(PREFIX_BYTES));
    this.#backlog = { bytes: 0, bytesMax: backlogBytes };
  }

  get count(): number {
    return this.#pages.size;
  }

  async serve(call: OpenCall, action: string): Promise<Reply> {
    // Only with POST does a browser always send the origin, and no cache keeps the answer.
    if (call.method !== 'POST') throw new HttpError(405, 'pages use POST', { allow: 'POST' });
    return { status: 200, headers: HEADERS, body: await this.#bodyFor(call, action) };
  }

  close(): void {
    for (const { link } of this.#pages.values()) link.destroy();
  }

  async #bodyFor(call: OpenCall, action: string): Promise<Reply['body']> {
    if (action === 'open') return this.#open(call);
    if (action !== 'send' && action !== 'receive' && action !== 'close')
      throw new HttpError(404, 'the actions of a page are open, send, receive and close');
    const secret = call.header(protocol.SECRET_HEADER) ?? '';
    const page = this.#pages.get(secret);
    if (action === 'close') return void page?.link.destroy();
    if (page === undefined) {
      if (secret.startsWith(this.#prefix))
        throw new HttpError(protocol.STATUS_UNKNOWN, 'the connection has ended');
      this.#front.logRefusal(`a page's request was refused: ${UNKNOWN}`, {
        remoteAddress: call.address,
      });
      throw new HttpError(protocol.STATUS_UNKNOWN, UNKNOWN);
    }
    const { link, userId } = page;
    const position = call.header(protocol.POSITION_HEADER) ?? '';
    if (!/^\d{1,15}$/.test(position))
      throw new HttpError(400, `the header ${protocol.POSITION_HEADER} must be a number`);
    if (userId !== undefined) call.belongTo(userId);
    if (action === 'receive') return link.give(call, Number(position));
    const bytesMax =
      userId === undefined
        ? Math.max(0, STRANGER_BYTES_MAX - Number(position))
        : protocol.BODY_BYTES_MAX;
    await link.take(call, Number(position), bytesMax);
    return String(link.received);
  }

  #open(call: OpenCall): string {
    const { clock, identification, waitingMax } = this.#front;
    // The handler may have closed while the rooms were starting.
    if (call.isOver) throw unavailable('the request has ended');
    for (const { link, openedMs } of this.#strangers) {
      if (this.#strangers.size < STRANGERS_MAX && this.count < waitingMax) break;
      if (clock.monotonicMs() - openedMs < STRANGER_PATIENCE_MS)
        throw unavailable('too many pages are signing in');
      link.destroy();
    }
    if (this.count >= waitingMax)
      throw unavailable(`${waitingMax} connections are open, which is the limit`);
    const secret = this.#prefix + bytesToBase64(this.#random.bytes(SECRET_BYTES));
    const request = packRequest(call, identification.entrance);
    const identify = identifyBy(request, identification);
    const page = this.#add(secret, call.address ?? 'unknown');
    this.#server.accept(page.link, this.#admitting(page, identify), request);
    return secret;
  }

  /** These two are methods of their own, so that their closures do not keep the request in memory. */
  #add(secret: string, address: string): Page {
    const { clock } = this.#front;
    const link = new PageLink(address, clock, this.#backlog, () => {
      this.#pages.delete(secret);
      this.#strangers.delete(page);
    });
    const page: Page = { link, openedMs: clock.monotonicMs() };
    this.#pages.set(secret, page);
    this.#strangers.add(page);
    return page;
  }

  #admitting(page: Page, identify: Identify): Identify {
    return async (...question) => {
      const identity = await identify(...question);
      if (identity !== undefined && this.#strangers.delete(page)) page.userId = identity.user.id;
      return identity;
    };
  }
}

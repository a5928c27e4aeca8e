/** The requests of one connection over HTTP (see protocol.ts). */
import { TransportError, type Clock, type Random } from '@odradek/ports';
import { withoutQuotedQuery } from '@odradek/ports/errors';
import * as protocol from './protocol.ts';

export interface RequestOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Further headers, outside a browser. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly fetch?: (url: string, init: RequestInit) => Promise<Response>;
}

export interface Sent {
  readonly position?: number;
  readonly body?: Uint8Array<ArrayBuffer>;
  readonly signal?: AbortSignal;
}

export class RequestFailed extends TransportError {
  /** Whether repeating the request cannot help. */
  isFinal = false;
  /** Whether the server has closed the connection regularly. */
  isClosed = false;
}

/** The server answers within 20 s, and the largest body needs 52 s on the slowest link. */
const TIMEOUT_MS = 75_000;
const SHORT_TIMEOUT_MS = 12_000;
const REASON_LENGTH_MAX = 300;

export class Requests {
  readonly url: string;
  readonly clock: Clock;
  readonly #options: RequestOptions;
  readonly #address: URL;
  readonly #headers: Record<string, string>;

  /** `url` is that of the WebSocket. */
  constructor(url: string, options: RequestOptions) {
    this.#address = new URL(url.replace(/^ws/, 'http'));
    this.url = `${this.#address.origin}${protocol.baseOf(this.#address.pathname)}/pages/`;
    this.clock = options.clock;
    this.#options = options;
    this.#headers = {
      ...options.headers,
      'content-type': protocol.CONTENT_TYPE,
      [protocol.ROUTE_HEADER]: options.random.uint32().toString(36),
    };
  }

  async open(): Promise<void> {
    const secret = await this.post('open', {}, (response) => response.text());
    this.#headers[protocol.SECRET_HEADER] = secret;
  }

  /** If the server does not learn of it, it ends the connection when no more requests come. */
  close(): void {
    this.post('close', {}, (response) => response.text()).catch(() => {});
  }

  /** Rejects with RequestFailed. */
  async post<T>(
    action: protocol.Action,
    { position = 0, body, signal }: Sent,
    read: (response: Response) => Promise<T>,
  ): Promise<T> {
    const ending = new AbortController();
    const abort = (): void => ending.abort();
    const timer = this.clock.setTimeout(
      () => ending.abort(new Error('no answer in time')),
      action === 'open' || action === 'close' ? SHORT_TIMEOUT_MS : TIMEOUT_MS,
    );
    signal?.addEventListener('abort', abort);
    try {
      // The query may have a token or a tenant.
      const response = await (this.#options.fetch ?? fetch)(
        this.url + action + this.#address.search,
        {
          method: 'POST',
          headers: { ...this.#headers, [protocol.POSITION_HEADER]: String(position) },
          body: body ?? null,
          credentials: 'include',
          redirect: 'error',
          keepalive: action === 'close',
          signal: ending.signal,
        },
      );
      const { status, headers } = response;
      const type = headers.get('content-type') ?? '';
      if (status === 200 && type.startsWith(protocol.CONTENT_TYPE)) return await read(response);
      const reason = type.startsWith('text/plain') ? await response.text() : 'no room server';
      abort();
      throw Object.assign(
        new RequestFailed(
          `${this.url} answered ${status}: ${reason.trim().slice(0, REASON_LENGTH_MAX)}`,
        ),
        {
          isFinal: status < 500 && ![408, 409, 429].includes(status),
          isClosed: status === protocol.STATUS_CLOSED,
        },
      );
    } catch (error) {
      if (error instanceof RequestFailed) throw error;
      const cause = withoutQuotedQuery(error);
      throw new RequestFailed(`Cannot reach ${this.url}: ${String(cause)}`, { cause });
    } finally {
      this.clock.clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
    }
  }
}

/** Sends the requests of files with the client's login, and ends those that stall. */
import type { AbortSignalLike, Clock } from '@odradek/ports';
import { messageOf, withoutQuotedQuery } from '@odradek/ports/errors';
import type { FileHome } from '@odradek/rooms/client';
import { HttpFailure, Timer, USER_HEADER } from '@odradek/rooms/client/files';
import { within } from '../timing.ts';

export interface Sent {
  readonly method: string;
  /** Below `PATH/files/`. */
  readonly route: string;
  readonly query?: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | string | undefined;
}

/** How long an answer, or the next bytes of one, may take. */
const STALL_MS = 30_000;
const LOGIN_MS = 10_000;
/** `credentials` may ask the app's server, so it is not called for each request. */
const TOKEN_MS = 30_000;
const REASON_LENGTH_MAX = 300;

/** The life of one request. Its owner must call `end`. */
export class Exchange {
  readonly #ending = new AbortController();
  readonly signal = this.#ending.signal;
  readonly #timer: Timer;
  readonly #caller: AbortSignalLike;

  constructor(clock: Clock, caller: AbortSignalLike) {
    this.#timer = new Timer(clock);
    this.#caller = caller;
    caller.addEventListener('abort', this.end);
    if (caller.aborted) this.end();
  }

  /** Aborts the request unless `progress` settles in time. */
  expect<T>(progress: Promise<T>): Promise<T> {
    this.#timer.limit(STALL_MS, () =>
      this.#ending.abort(new Error(`the server has not answered for ${STALL_MS / 1000} s`)),
    );
    return progress.finally(() => this.#timer.clear());
  }

  readonly end = (): void => {
    this.#caller.removeEventListener('abort', this.end);
    this.#ending.abort();
  };
}

export class Requests {
  readonly clock: Clock;
  readonly #home: FileHome;
  readonly #user: () => string;
  #token: { readonly text: string; readonly untilMs: number } | undefined;

  constructor(home: FileHome, clock: Clock, user: () => string) {
    this.#home = home;
    this.clock = clock;
    this.#user = user;
  }

  /** Whether each request of the page has the login, as with a cookie of its own origin. */
  get isLoginImplied(): boolean {
    return !this.#home.credentials && new URL(this.urlOf('')).origin === globalThis.origin;
  }

  /** The query of the address stays, because it may have a token or a tenant. */
  urlOf(route: string, ...parameters: string[]): string {
    const { origin, pathname, search } = new URL(this.#home.address.replace(/^ws/, 'http'));
    const query = [...parameters, search.slice(1)].filter(Boolean).join('&');
    return `${origin}${pathname.replace(/\/$/, '')}/files/${route}${query && `?${query}`}`;
  }

  /** For a request with a short answer. */
  async ask(sent: Sent, signal: AbortSignalLike): Promise<{ response: Response; text: string }> {
    const exchange = new Exchange(this.clock, signal);
    try {
      const response = await this.send(sent, exchange);
      return { response, text: await exchange.expect(response.text()) };
    } finally {
      exchange.end();
    }
  }

  async send(
    { method, route, query = '', headers, body }: Sent,
    exchange: Exchange,
  ): Promise<Response> {
    const late = (): Promise<never> => Promise.reject(new Error('it takes too long'));
    const login = await within(LOGIN_MS, this.#login(), late).catch((error: unknown) => {
      throw new HttpFailure(401, `the client cannot log in: ${messageOf(error)}`);
    });
    const send = (this.#home.fetch as typeof fetch | undefined) ?? fetch;
    const response = await exchange.expect(
      send(this.urlOf(route, query), {
        method,
        headers: { ...headers, ...login },
        body: (body as BodyInit | undefined) ?? null,
        credentials: 'include',
        // Neither a sign-out nor an erasure could remove a copy from the browser's cache.
        cache: 'no-store',
        redirect: 'error',
        signal: exchange.signal,
      }).catch((error: unknown) => Promise.reject(withoutQuotedQuery(error))),
    );
    if (response.ok) return response;
    if (response.status === 401) this.#token = undefined;
    const isText = response.headers.get('content-type')?.startsWith('text/plain');
    const text = isText ? await exchange.expect(response.text()) : '';
    const reason = text.trim().slice(0, REASON_LENGTH_MAX) || 'the server has refused the request';
    throw new HttpFailure(response.status, reason);
  }

  async #login(): Promise<Record<string, string>> {
    const { credentials, isOwnApp } = this.#home;
    if (isOwnApp && !(await isOwnApp())) throw new Error('the address may lead to another app');
    const named = { [USER_HEADER]: encodeURIComponent(this.#user()) };
    if (!credentials) return named;
    const nowMs = this.clock.monotonicMs();
    if (!this.#token || nowMs > this.#token.untilMs)
      this.#token = { text: await credentials(), untilMs: nowMs + TOKEN_MS };
    return { ...named, authorization: `Bearer ${this.#token.text}` };
  }
}

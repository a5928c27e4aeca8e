/**
 * Chooses between a WebSocket and HTTP, anew for each connection. HTTP wins only if the server answers over it, and a
 * WebSocket still does not open after that. So a server or a network that was down does not count against WebSockets.
 */
import { TransportError, type Connection } from '@odradek/ports';
import { HttpClientConnection } from './client-connection.ts';
import { BODY_BYTES_MAX } from './protocol.ts';
import { Requests, type RequestOptions } from './requests.ts';

export type TransportChoice = 'auto' | 'websocket' | 'http';

export interface FallbackOptions extends RequestOptions {
  readonly transport: TransportChoice;
  readonly dialWebSocket: (signal?: AbortSignal) => Promise<Connection>;
}

/** A WebSocket has this time before HTTP is tried, and again when HTTP has worked. */
export const HEAD_START_MS = 2_500;

/** Throws RangeError. */
export function transportOf(given: unknown): TransportChoice {
  if (given === 'auto' || given === 'websocket' || given === 'http') return given;
  throw new RangeError(`\`transport\` is ${JSON.stringify(given)}: use auto, websocket or http`);
}

export interface Dialer {
  (): Promise<Connection>;
  /** Makes the next connection use HTTP. Undefined if the app has chosen a transport. */
  readonly fallBack?: (() => void) | undefined;
}

export function dialerWithFallback(url: string, options: FallbackOptions): Dialer {
  let next = options.transport;
  const dial = (): Promise<Connection> => {
    const transport = next;
    next = options.transport;
    return dialWithFallback(url, { ...options, transport });
  };
  const fallBack = (): void => void (next = 'http');
  return Object.assign(dial, { fallBack: next === 'auto' ? fallBack : undefined });
}

/** `url` is that of the WebSocket. */
export async function dialWithFallback(url: string, options: FallbackOptions): Promise<Connection> {
  if (options.transport === 'websocket') return options.dialWebSocket();
  const requests = new Requests(url, options);
  if (options.transport === 'http') await requests.open();
  else {
    const socket = await webSocketOrHttp(requests, options);
    if (socket !== undefined) return socket;
  }
  return new HttpClientConnection(requests, BODY_BYTES_MAX);
}

/** Undefined if `requests` is open, and no WebSocket. */
async function webSocketOrHttp(
  requests: Requests,
  options: FallbackOptions,
): Promise<Connection | undefined> {
  const first = new Attempt(options);
  if (await first.soon()) return first.opened;
  const opening = requests.open().then(
    () => undefined,
    (error: Error) => error,
  );
  await Promise.race([opening, first.opened.then(async (socket) => socket ?? opening)]);
  let attempt = first;
  if (!first.isOpen) {
    const failure = await opening;
    if (failure !== undefined) {
      if (await first.opened) return first.opened;
      const { error } = first;
      throw new TransportError(`${error!.message} (${failure.message})`, { cause: error });
    }
    // The first attempt may have begun while the server or the network was down.
    first.abort();
    attempt = new Attempt(options);
    if (!(await attempt.soon())) return void attempt.abort();
  }
  void opening.then((failure) => failure ?? requests.close());
  return attempt.opened;
}

class Attempt {
  /** Undefined if it has failed. */
  readonly opened: Promise<Connection | undefined>;
  isOpen = false;
  error: Error | undefined;
  readonly #clock: FallbackOptions['clock'];
  readonly #ending = new AbortController();

  constructor({ dialWebSocket, clock }: FallbackOptions) {
    this.#clock = clock;
    this.opened = dialWebSocket(this.#ending.signal).then(
      (socket) => ((this.isOpen = true), socket),
      (error: Error) => void (this.error = error),
    );
  }

  /** Whether it opens within the head start. */
  soon(): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = this.#clock.setTimeout(() => resolve(false), HEAD_START_MS);
      void this.opened.then(() => {
        this.#clock.clearTimeout(timer);
        resolve(this.isOpen);
      });
    });
  }

  abort(): void {
    this.#ending.abort();
    void this.opened.then((socket) => socket?.destroy());
  }
}

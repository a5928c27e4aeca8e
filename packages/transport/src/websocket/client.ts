import {
  TransportError,
  type AbortSignalLike,
  type Connection,
  type Dial,
  type TimerHandle,
} from '@odradek/ports';
import { withoutQuery, withoutQuotedQuery } from '@odradek/ports/errors';
import {
  WebSocketClientConnection,
  describeError,
  type ConnectionOptions,
  type WebSocketLike,
} from './client-connection.ts';

export { connectionOf, type WebSocketLike } from './client-connection.ts';
export { slowLinkMessageBytes } from './messages.ts';

export type WebSocketClass = new (url: string, protocols?: string[]) => WebSocketLike;

export interface WebSocketDialOptions extends ConnectionOptions {
  readonly WebSocket: WebSocketClass;
  readonly protocols?: readonly string[];
  /** Default: 10 seconds. */
  readonly connectTimeoutMs?: number;
}

/** Creates a Dial for the endpoints in Metadata responses. */
export function createWebSocketDial(
  options: WebSocketDialOptions & { readonly path?: string; readonly secure?: boolean },
): Dial {
  return ({ host, port }, signal) => {
    const authority = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
    return dialWebSocket(
      `${options.secure ? 'wss' : 'ws'}://${authority}${options.path ?? '/kafka'}`,
      options,
      signal,
    );
  };
}

export function dialWebSocket(
  url: string,
  options: WebSocketDialOptions,
  signal?: AbortSignalLike,
): Promise<Connection> {
  const address = withoutQuery(url);
  if (signal?.aborted)
    return Promise.reject(
      new TransportError(`Connecting to ${address} was aborted.`, { cause: signal.reason }),
    );
  return new Promise((resolve, reject) => {
    let webSocket: WebSocketLike;
    try {
      webSocket =
        options.protocols === undefined
          ? new options.WebSocket(url)
          : new options.WebSocket(url, [...options.protocols]);
    } catch (error) {
      const cause = withoutQuotedQuery(error);
      reject(new TransportError(`Cannot connect to ${address}: ${String(cause)}`, { cause }));
      return;
    }
    const connection = new WebSocketClientConnection(webSocket, address, options);
    let failure: unknown;
    let isSettled = false;
    const settle = (): boolean => {
      if (isSettled) return false;
      isSettled = true;
      options.clock.clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
      return true;
    };
    const fail = (message: string, cause?: unknown): void => {
      if (!settle()) return;
      reject(new TransportError(message, { cause }));
      connection.destroy();
    };
    const abort = (): void => fail(`Connecting to ${address} was aborted.`, signal?.reason);
    const timer: TimerHandle = options.clock.setTimeout(
      () => fail(`${address} did not answer in time.`),
      options.connectTimeoutMs ?? connectTimeoutMsDefault,
    );
    signal?.addEventListener('abort', abort);

    webSocket.addEventListener('open', () => {
      if (settle()) resolve(connection);
    });
    webSocket.addEventListener('error', (event) => {
      failure ??= withoutQuotedQuery(event.error ?? event.message);
    });
    webSocket.addEventListener('close', () =>
      fail(`Cannot connect to ${address}: ${describeError(failure)}`, failure),
    );
  });
}

/** Kafka's default for `socket.connection.setup.timeout.ms`. */
const connectTimeoutMsDefault = 10_000;

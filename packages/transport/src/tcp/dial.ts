import { connect, type Socket, type TcpNetConnectOpts } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import {
  TransportError,
  type AbortSignalLike,
  type Connection,
  type Dial,
  type Endpoint,
} from '@odradek/ports';
import { formatAddress } from '../address.ts';
import { dialError } from '../errors.ts';
import { Inbox } from '../inbox.ts';
import type { ClientTls } from '../tls/client-tls.ts';
import { TcpConnection } from './connection.ts';
import {
  onReadOptions,
  readBufferBytes,
  readByData,
  readerDefault,
  type ReaderName,
} from './readers.ts';

export interface TcpDialOptions {
  readonly reader?: ReaderName;
  /** Default: 10 seconds, as Kafka's `socket.connection.setup.timeout.ms`. */
  readonly connectTimeoutMs?: number;
  /** How long to wait after `close` until the other end has received everything and closes, too. Default: 5 seconds. */
  readonly closeGraceMs?: number;
  /** Connects over TLS. True trusts the public authorities that Node knows. */
  readonly tls?: ClientTls | true | undefined;
  /** Options for Node's `tls.connect`. They take precedence over those that follow from `tls`. */
  readonly tlsOptions?: ConnectionOptions | undefined;
}

const PORT_MAX = 65_535;

/** Creates a Dial. With the reader 'onread' all of its connections share one read buffer (see readers.ts). */
export function createTcpDial(options: TcpDialOptions = {}): Dial {
  const { reader, tls, tlsOptions } = options;
  const shared =
    (reader ?? readerDefault()) === 'onread' ? new Uint8Array(readBufferBytes) : undefined;
  if (tls === undefined)
    return (endpoint, signal) => dial(endpoint, signal, shared, plainCarrier, options);
  let carrier: Promise<Carrier> | undefined;
  return async (endpoint, signal) => {
    // Node's TLS is loaded only when it is needed, so that other clients start faster.
    carrier ??= import('./secure-carrier.ts').then((it) => it.createSecureCarrier(tls, tlsOptions));
    const loaded = await carrier.catch((error: unknown) => {
      // The next connection tries again, because the cause may have been temporary, such as too many open files.
      carrier = undefined;
      throw error;
    });
    return dial(endpoint, signal, shared, loaded, options);
  };
}

/** Opens a single connection. To open several, use `createTcpDial`, so that they share a buffer. */
export const dialTcp: Dial = (endpoint, signal) => createTcpDial()(endpoint, signal);

/** The differences between connections with and without TLS. */
export interface Carrier {
  readonly connect: (options: TcpNetConnectOpts & Endpoint) => Socket;
  /** The socket's event after which data can be sent. */
  readonly connectedEvent: 'connect' | 'secureConnect';
  readonly explain: (cause: unknown, address: string) => TransportError;
  /** Why the other end has closed a connection on which it never sent anything. */
  readonly explainSilentEnd: (address: string) => TransportError | undefined;
}

const plainCarrier: Carrier = {
  connect,
  connectedEvent: 'connect',
  explain: dialError,
  explainSilentEnd: () => undefined,
};

function dial(
  { host, port }: Endpoint,
  signal: AbortSignalLike | undefined,
  shared: Uint8Array | undefined,
  carrier: Carrier,
  { connectTimeoutMs = 10_000, closeGraceMs }: TcpDialOptions,
): Promise<Connection> {
  const address = formatAddress(host, port);
  if (signal?.aborted) return Promise.reject(abandoned(address, signal));
  return new Promise((resolve, reject) => {
    const inbox = new Inbox({ resume: () => socket.resume() });
    let socket: Socket;
    try {
      // Node creates the socket before it checks the port, and then nobody can close it.
      if (!(port >= 0 && port <= PORT_MAX && port % 1 === 0)) throw new BadPortError();
      const to = { host, port, noDelay: true, keepAlive: true };
      socket = carrier.connect(
        shared === undefined ? to : { ...to, onread: onReadOptions(shared, inbox) },
      );
    } catch (cause) {
      reject(carrier.explain(cause, address));
      return;
    }
    socket.pause();
    if (shared === undefined) readByData(socket, inbox);

    const refuse = (cause: unknown): void => fail(carrier.explain(cause, address));
    const abort = (): void => fail(abandoned(address, signal));
    const timer = setTimeout(() => refuse(new TimeoutError()), connectTimeoutMs);
    const settle = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
      socket.off('error', refuse);
    };
    const fail = (error: TransportError): void => {
      settle();
      socket.on('error', () => {});
      socket.destroy();
      reject(error);
    };
    signal?.addEventListener('abort', abort);
    socket.once('error', refuse);
    socket.once(carrier.connectedEvent, () => {
      settle();
      const explainSilentEnd = (): TransportError | undefined => carrier.explainSilentEnd(address);
      resolve(
        new TcpConnection(socket, inbox, address, {
          closeGraceMs,
          flushTime: 'microtask',
          explainSilentEnd,
        }),
      );
    });
  });
}

class BadPortError extends RangeError {
  readonly code = 'ERR_SOCKET_BAD_PORT';
}

class TimeoutError extends Error {
  readonly code = 'ETIMEDOUT';
}

function abandoned(address: string, signal: AbortSignalLike | undefined): TransportError {
  return new TransportError(`Connecting to ${address} was aborted.`, { cause: signal?.reason });
}

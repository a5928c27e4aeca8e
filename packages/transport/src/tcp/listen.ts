/**
 * Listens for TCP connections, with or without TLS. Accepted sockets use TCP_NODELAY, so that small responses are sent
 * immediately, and TCP keep-alive, so that dead peers are detected.
 */
import { createServer, type Server, type Socket } from 'node:net';
import { setImmediate } from 'node:timers';
import { TransportError, type Connection, type Listener } from '@odradek/ports';
import { listenError } from '../errors.ts';
import { Inbox } from '../inbox.ts';
import type { ServerTls } from '../tls/server-tls.ts';
import { connectionsMaxDefault, remoteAddressOf, socketOptions } from './accepted-socket.ts';
import { TcpConnection } from './connection.ts';
import {
  moveToOnRead,
  readBufferBytes,
  readByData,
  readerDefault,
  type ReaderName,
} from './readers.ts';

export interface ListenTcpOptions {
  readonly host: string;
  /** With 0 the system chooses a free port. */
  readonly port: number;
  readonly onConnection: (connection: Connection) => void;
  /** Called when the operating system reports an error while accepting a connection. The listener continues. */
  readonly onError: (error: Error) => void;
  /** Called instead of `onConnection` when `maxConnections` is reached or the TLS handshake has failed. */
  readonly onRejected?: (remoteAddress: string, reason: string) => void;
  /** Accepts only TLS connections. */
  readonly tls?: ServerTls | undefined;
  /** Default: 10,000. */
  readonly maxConnections?: number;
  /** How many connections the kernel queues until they are accepted. Default: 511. */
  readonly backlog?: number;
  /** Lets workers of `node:cluster` share the port, which suits only servers without data of their own. */
  readonly isShared?: boolean | undefined;
  /** How plain TCP sockets are read. Ignored with TLS. */
  readonly reader?: ReaderName;
  /** How long to wait after `close` until the other end has received everything and closes, too. Default: 5 seconds. */
  readonly closeGraceMs?: number;
  /** Called when a chunk was sent and its memory can be used again. Not called for small chunks. */
  readonly onSent?: (chunk: Uint8Array) => void;
  /** The command line option that changes the port, for error messages. */
  readonly portOption?: string;
}

export async function listenTcp(options: ListenTcpOptions): Promise<Listener> {
  if (options.tls === undefined) return listening(createPlainServer(options), options);
  // Node's TLS is loaded only when it is needed, so that a broker without TLS starts faster.
  const { createSecureServer } = await import('./secure-server.ts');
  return listening(createSecureServer(options, options.tls), options);
}

function createPlainServer(options: ListenTcpOptions): Server {
  const connectionsMax = options.maxConnections ?? connectionsMaxDefault;
  const accept = acceptor(options.reader ?? readerDefault(), options);
  let open = 0;
  return createServer({ ...socketOptions, pauseOnConnect: true }, (socket) => {
    const remoteAddress = remoteAddressOf(socket);
    if (remoteAddress === undefined) {
      // The client has disconnected before its connection was accepted.
      socket.destroy();
      return;
    }
    if (open >= connectionsMax) {
      socket.destroy();
      options.onRejected?.(
        remoteAddress,
        `${connectionsMax} connections are open, which is the limit`,
      );
      return;
    }
    open++;
    const connection = accept(socket, remoteAddress, () => open--);
    options.onConnection(connection);
  });
}

type Accept = (socket: Socket, remoteAddress: string, onClosed: () => void) => Connection;

function acceptor(reader: ReaderName, { closeGraceMs, onSent }: ListenTcpOptions): Accept {
  const shared = reader === 'onread' ? new Uint8Array(readBufferBytes) : undefined;
  return (accepted, remoteAddress, onClosed) => {
    const inbox = new Inbox({ resume: () => socket.resume() });
    const moved = shared && moveToOnRead(accepted, shared, inbox);
    const socket = moved ?? accepted;
    if (moved === undefined) readByData(socket, inbox);
    const connection = new TcpConnection(socket, inbox, remoteAddress, { closeGraceMs, onSent });
    socket.once('close', onClosed);
    return connection;
  };
}

function listening(server: Server, options: ListenTcpOptions): Promise<Listener> {
  const { host, port, backlog = 511 } = options;
  return new Promise((resolve, reject) => {
    const refuse = (cause: unknown): void =>
      reject(listenError(cause, host, port, options.portOption ?? '--port'));
    server.once('error', refuse);
    try {
      server.listen({ host, port, backlog, exclusive: !options.isShared }, () => {
        server.off('error', refuse);
        server.on('error', (cause) =>
          options.onError(
            new TransportError(`A connection cannot be accepted: ${cause.message}`, { cause }),
          ),
        );
        resolve({ address: addressOf(server), close: () => closeServer(server) });
      });
    } catch (cause) {
      refuse(cause);
    }
  });
}

function addressOf(server: Server): Listener['address'] {
  const address = server.address();
  if (address === null || typeof address === 'string')
    throw new Error('the TCP server has no address although it listens');
  return { host: address.address, port: address.port };
}

/** Resolves when the port is free. The callback of `server.close` would also wait until all connections are closed. */
function closeServer(server: Server): Promise<void> {
  if (server.listening) server.close();
  return new Promise((resolve) => setImmediate(resolve));
}

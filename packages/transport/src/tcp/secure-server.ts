import { createServer, type Server, type TLSSocket } from 'node:tls';
import { formatAddress } from '../address.ts';
import { Inbox } from '../inbox.ts';
import type { ServerTls } from '../tls/server-tls.ts';
import { connectionsMaxDefault, remoteAddressOf, socketOptions } from './accepted-socket.ts';
import { TcpConnection } from './connection.ts';
import type { ListenTcpOptions } from './listen.ts';
import { readTogether } from './readers.ts';

/**
 * Creates a server for TLS connections. A connection counts towards `maxConnections` from the start of its handshake.
 */
export function createSecureServer(options: ListenTcpOptions, tls: ServerTls): Server {
  const { closeGraceMs, onSent, onConnection, onRejected = () => {} } = options;
  const accept = (socket: TLSSocket): void => {
    const remoteAddress = remoteAddressOf(socket);
    const peerCertificate = tls.certificateOf(socket);
    if (remoteAddress === undefined || typeof peerCertificate === 'string') {
      socket.destroy();
      if (typeof peerCertificate === 'string')
        onRejected(remoteAddress ?? 'unknown', peerCertificate);
      return;
    }
    const inbox = new Inbox({ resume: () => socket.resume() });
    readTogether(socket, inbox);
    onConnection(
      new TcpConnection(socket, inbox, remoteAddress, { closeGraceMs, onSent, peerCertificate }),
    );
  };
  const server = createServer({ ...socketOptions, ...tls.serverOptions() }, accept);
  server.maxConnections = options.maxConnections ?? connectionsMaxDefault;
  server.on('drop', (dropped) =>
    onRejected(
      formatAddress(dropped?.remoteAddress ?? 'unknown', dropped?.remotePort ?? 0),
      `${server.maxConnections} connections are open, which is the limit`,
    ),
  );
  tls.attach(server, onRejected);
  return server;
}

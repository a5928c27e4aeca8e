/**
 * Creates the environment of a client in Node: its network connections, clock, random numbers, compression and
 * checksums.
 */
import type { ClientHost } from '@odradek/client';
import { createNodeCompression } from '@odradek/compression/node';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { createTcpDial, toConnectionOptions, type ClientTls } from '@odradek/transport/tcp';
import { createNodeClock, createNodeCrc32c, createNodeRandom } from './host.ts';
import { TLS_OPTIONS } from './tls-options.ts';

export type { ClientTls } from '@odradek/transport/tcp';

export interface ClientHostOptions {
  /**
   * Connects over TLS. With `true`, the client trusts the public certificate authorities that Node knows. The host name
   * that the client connects to must be in the broker's certificate.
   *
   * @defaultValue false
   */
  readonly tls?: boolean | ClientTls;
}

const HOST_OPTIONS: OptionTable<ClientHostOptions> = { tls: ['truthy', TLS_OPTIONS] };

/**
 * Returns the environment of a client in Node: TCP connections, the clock, random numbers, compression and checksums.
 * `connect` of `odradek` uses it by default.
 */
export function createClientHost(options: ClientHostOptions = {}): ClientHost {
  checkOptions('createClientHost', options, HOST_OPTIONS);
  const { tls = false } = options;
  return {
    dial: createTcpDial(tls === false ? {} : { tls }),
    clock: createNodeClock(),
    random: createNodeRandom(),
    compression: createNodeCompression(),
    crc32c: createNodeCrc32c(),
    // oxlint-disable-next-line no-console -- the application has named no other place
    reportError: (error) => console.error(error),
    // A getter, because Node loads WebCrypto when a program first reads it.
    get subtleCrypto() {
      return crypto.subtle;
    },
  };
}

export interface WebSocketHostOptions {
  /**
   * The path at which the broker accepts WebSockets.
   *
   * @defaultValue '/kafka'
   */
  readonly path?: string;
  /**
   * Whether to connect with TLS (`wss:`).
   *
   * @defaultValue false
   */
  readonly secure?: boolean;
  /** Certificates for `secure`, if the broker's certificate is not signed by a public authority. */
  readonly tls?: ClientTls;
}

const WEB_SOCKET_OPTIONS: OptionTable<WebSocketHostOptions> = {
  path: 'string',
  secure: 'truthy',
  tls: ['truthy', TLS_OPTIONS],
};

/**
 * Returns the environment of `createClientHost` with WebSocket connections instead of TCP, for example for a broker
 * behind an HTTP proxy. Odradek brokers accept WebSockets on port 9094 by default.
 */
export async function createWebSocketClientHost(
  given: WebSocketHostOptions = {},
): Promise<ClientHost> {
  checkOptions('createWebSocketClientHost', given, WEB_SOCKET_OPTIONS);
  const { tls, ...options } = given;
  const { createWebSocketDial, loadNodeWebSocket } = await import('@odradek/transport/websocket');
  const host = createClientHost();
  const WebSocket = await loadNodeWebSocket(tls && { tls: () => toConnectionOptions(tls) });
  return { ...host, dial: createWebSocketDial({ WebSocket, clock: host.clock, ...options }) };
}

/** The module `odradek` for Node, Bun and Deno. It exports the client, which connects over TCP or TLS. */
import { connect as connectWith } from '@odradek/client';
import type { Bus, ClientHost, ConnectOptions as HostedConnectOptions } from '@odradek/client';
import { connectOptions } from '@odradek/client/bus';
import { checkOptions, pickOptions, type OptionTable } from '@odradek/ports/options';
import type { RoomClient, RoomClientOptions } from '@odradek/rooms/client';
import { createClientHost, type ClientTls } from '../client-host.ts';
import type { NodeRoomOptions } from '../room-client.ts';
import { TLS_OPTIONS } from '../tls-options.ts';

export * from '@odradek/client';
export { createClientHost, createWebSocketClientHost } from '../client-host.ts';
export type { ClientHostOptions, ClientTls, WebSocketHostOptions } from '../client-host.ts';

export type { NodeRoomOptions } from '../room-client.ts';

export interface ConnectOptions extends Omit<HostedConnectOptions, 'host'> {
  /**
   * The environment of the client: network, clock, random numbers, compression and checksums. The default is
   * `createClientHost()`.
   */
  readonly host?: ClientHost;
  /**
   * Connects over TLS. Pass `true` if the broker's certificate is signed by a public certificate authority. Otherwise,
   * pass an object with the certificates to use. You cannot combine this option with `host`: if you create the host
   * yourself, pass `tls` to `createClientHost` instead.
   *
   * @defaultValue false
   */
  readonly tls?: boolean | ClientTls;
  /**
   * Logs in with the tokens that this function returns (SASL OAUTHBEARER). The client calls the function each time it
   * opens a connection. If the broker limits how long a login is valid, the client calls it again to renew the login
   * before it expires. This option is the same as `sasl: { mechanism: 'oauthbearer', token }`.
   */
  readonly credentials?: () => Promise<string>;
}

const nodeConnectOptions = (): OptionTable<ConnectOptions> => ({
  ...connectOptions(),
  tls: ['truthy', TLS_OPTIONS],
  credentials: 'function',
});

/**
 * Connects to a cluster over TCP. Resolves with a bus when a broker has answered. Rejects as soon as every address has
 * failed once. If the broker may still be starting, catch the error and call `connect` again until it succeeds. Once
 * you have a bus, it reconnects by itself when it loses its connection.
 *
 * @throws NoBrokerReachable when no address can be reached
 * @throws RangeError when an address is not `host:port`
 * @throws ClientClosed when `signal` is aborted before a broker has answered
 *
 * @example
 * ```js
 * import { connect } from 'odradek';
 *
 * const bus = await connect({
 *   brokers: '127.0.0.1:9092',
 *   producer: { mayCreateTopics: true },
 * });
 * await bus.send('greetings', { value: 'hello' });
 * await bus.close();
 * ```
 *
 * @example
 * ```js
 * import { readFile } from 'node:fs/promises';
 * import { connect } from 'odradek';
 *
 * const bus = await connect({
 *   brokers: 'kafka.example.org:9093',
 *   tls: { ca: await readFile('ca.pem') },
 * });
 * ```
 */
export function connect(
  options: ConnectOptions & { readonly brokers: `${string}/${'' | 'kafka'}` },
): Promise<Bus>;
/**
 * Connects to the rooms of an app, at an address with a path, such as "wss://app.example.org/bus". Resolves when the server has welcomed the
 * user. After that the client reconnects by itself. It keeps its pending writes and its copies in memory.
 * Prefer it to `openRooms` of `odradek/app` in a script or a worker that need not store anything.
 *
 * @throws NoBrokerReachable when the server cannot be reached
 * @throws AuthenticationFailed when the app's `authenticate` finds no user
 * @throws RangeError when the address is invalid
 */
export function connect(options: RoomClientOptions & NodeRoomOptions): Promise<RoomClient>;
/** Connects to the brokers of a cluster. */
export function connect(options: ConnectOptions): Promise<Bus>;
export async function connect(
  options: ConnectOptions | RoomClientOptions,
): Promise<Bus | RoomClient> {
  const { brokers, rooms } = options as RoomClientOptions;
  if (rooms === undefined && !(typeof brokers === 'string' && HAS_PATH.test(brokers)))
    return connectToBrokers(options as ConnectOptions);
  return (await import('../room-client.ts')).connectInNode(options as RoomClientOptions);
}

const HAS_PATH = /^(\/|wss?:\/\/[^/,]+\/(?!(.*\/)?kafka$)[^,]+$)/;

const connectToBrokers = async (given: ConnectOptions): Promise<Bus> => {
  // Without `brokers`, the caller may have misspelt `rooms`.
  const address = given.brokers === undefined && { rooms: 'url' as const };
  checkOptions('connect', given, { ...nodeConnectOptions(), ...address });
  const { host, tls = false, credentials, ...options } = given;
  if (host !== undefined && tls !== false)
    throw new TypeError('`host` and `tls` are both set: pass `tls` to createClientHost instead');
  if (credentials !== undefined && options.sasl !== undefined)
    throw new TypeError('`credentials` and `sasl` are both set: choose one');
  return connectWith({
    ...pickOptions(options, connectOptions()),
    ...(credentials && { sasl: { mechanism: 'oauthbearer', token: credentials } }),
    host: host ?? createClientHost({ tls }),
  });
};

/**
 * The entry point of the package `odradek` in web pages and web workers. Exports the client, which connects to brokers
 * over WebSocket.
 */
import { connect as connectWith } from '@odradek/client';
import type { Bus, ClientHost, ConnectOptions as HostedConnectOptions } from '@odradek/client';
import { connectOptions } from '@odradek/client/bus';
import { checkOptions, pickOptions, type OptionTable } from '@odradek/ports/options';
import type { RoomClient, RoomClientOptions } from '@odradek/rooms/client';
import { loaded } from '../bus/loaded.ts';
import { createBrowserClientHost, type BrowserClientHostOptions } from '../client-host.ts';
import type { Credentials } from '../credentials/token-source.ts';
import { parseAddress } from './broker-address.ts';

export * from '@odradek/client';
export { createBrowserClientHost as createClientHost } from '../client-host.ts';
export type { Credentials } from '../credentials/token-source.ts';

/**
 * The same as `createClientHost`, because a browser only has WebSockets. It exists so that code for Node also runs in a
 * page.
 */
export const createWebSocketClientHost = async (
  options: BrowserClientHostOptions = {},
): Promise<ClientHost> => createBrowserClientHost(options);

export interface ConnectOptions extends Omit<HostedConnectOptions, 'host'> {
  /**
   * The environment of the client: network, clock, random numbers, compression and checksums. The default is
   * `createClientHost()`.
   */
  readonly host?: ClientHost;
  /**
   * Whether to connect with TLS (`wss:`). The default is the protocol of the address, or else that of the page. The
   * browser checks the certificate. This option cannot be combined with `host`.
   */
  readonly tls?: boolean;
  /**
   * Returns a token for the user of the page, for brokers that require a login. The client calls this function
   * again before the token expires. This option cannot be combined with `sasl`.
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   *
   * const credentials = async () => (await fetch('/token')).text();
   * const bus = await connect({ brokers: 'wss://events.example.org:9094', credentials });
   * ```
   */
  readonly credentials?: Credentials;
}

const pageConnectOptions = (): OptionTable<ConnectOptions> => ({
  ...connectOptions(),
  tls: 'truthy',
  credentials: 'function',
});

/**
 * Connects to a cluster over WebSocket. Resolves with a bus when a broker has answered, and rejects as soon as every
 * address has failed once. To wait for a broker, call `connect` again. Once connected, the client reconnects by itself.
 *
 * `brokers` are the addresses of the brokers' WebSocket listeners: "events.example.org:9094", or with the protocol
 * "wss://events.example.org:9094".
 *
 * @throws NoBrokerReachable when no address can be reached
 * @throws AuthenticationFailed when a broker rejects the login in `credentials` or `sasl`
 * @throws RangeError when an address is neither `host:port` nor an address with `ws://` or `wss://`
 * @throws ClientClosed when `signal` is aborted before a broker has answered
 *
 * @example
 * ```js
 * import { connect } from 'odradek';
 *
 * const bus = await connect({
 *   brokers: '127.0.0.1:9094',
 *   producer: { mayCreateTopics: true },
 * });
 * await bus.send('greetings', { value: 'hello' });
 * await bus.close();
 * ```
 */
export function connect(
  options: ConnectOptions & { readonly brokers: `${string}/${'' | 'kafka'}` },
): Promise<Bus>;
/**
 * Connects to the rooms of an app, at an address with a path, such as "/bus". Resolves when the server has welcomed the
 * user. After that the client reconnects by itself. It keeps its pending writes and its copies in memory.
 * Prefer it to `openRooms` of `odradek/app` in a script or a worker that need not store anything.
 *
 * @throws NoBrokerReachable when the server cannot be reached
 * @throws AuthenticationFailed when the app's `authenticate` finds no user
 * @throws RangeError when the address is invalid
 */
export function connect(options: RoomClientOptions): Promise<RoomClient>;
/** Connects to the brokers of a cluster. */
export function connect(options: ConnectOptions): Promise<Bus>;
export async function connect(
  options: ConnectOptions | RoomClientOptions,
): Promise<Bus | RoomClient> {
  const { brokers, rooms } = options as RoomClientOptions;
  const toBrokers = (): Promise<Bus> => connectToBrokers(options as ConnectOptions);
  if (rooms === undefined && !(typeof brokers === 'string' && HAS_PATH.test(brokers)))
    return toBrokers();
  const part = await loaded('rooms', import('../rooms/connect.ts'));
  return part.connectInPage(options as RoomClientOptions, toBrokers, pageConnectOptions());
}

/** A path alone, or one address with a path other than that of Kafka listeners. */
const HAS_PATH = /^(\/|wss?:\/\/[^/,]+\/(?!(.*\/)?kafka$)[^,]+$)/;

const connectToBrokers = async (given: ConnectOptions): Promise<Bus> => {
  // Without `brokers`, the caller may have misspelt `rooms`.
  const ofRooms = given.brokers === undefined && { rooms: 'url' as const };
  checkOptions('connect', given, { ...pageConnectOptions(), ...ofRooms });
  const { host, brokers, tls, credentials, ...options } = pickOptions(given, pageConnectOptions());
  const { bootstrap, ...address } = parseAddress(brokers, tls);
  if (host !== undefined && address.secure !== undefined)
    throw new TypeError(
      '`host` decides about TLS: pass `secure` to createClientHost, and `host:port` as `brokers`',
    );
  const environment = { ...options, host: host ?? createBrowserClientHost(address) };
  if (credentials === undefined) return connectWith({ ...environment, brokers: bootstrap });
  if (options.sasl !== undefined)
    throw new TypeError('`credentials` and `sasl` are both set: choose one');
  const part = await loaded('authentication', import('../credentials/connect.ts'));
  return part.connectWithCredentials({ ...environment, bootstrap, credentials });
};

/** Connects a Node program to a room server, as a page does. `connect` loads this module when it is needed. */
import { withoutQuery } from '@odradek/ports/errors';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { SUBPROTOCOL, connectToRooms } from '@odradek/rooms/client';
import type { RoomClient, RoomClientOptions } from '@odradek/rooms/client';
import { roomClientOptions } from '@odradek/rooms/client/option-tables';
import { dialerWithFallback, transportOf, type Dialer } from '@odradek/transport/fallback';
import { toConnectionOptions, type ClientTls } from '@odradek/transport/tcp';
import { dialRoomServer } from '@odradek/transport/to-the-edge';
import { loadNodeWebSocket } from '@odradek/transport/websocket';
import { fileFetchOf } from './file-fetch.ts';
import { createNodeClock, createNodeRandom } from './host.ts';
import { TLS_OPTIONS } from './tls-options.ts';

export { fileFetchOf };

/** The options of `connect` for a room server that only Node has. */
export interface NodeRoomOptions {
  /** HTTP headers of the request that opens the WebSocket, such as `cookie`. The app's `authenticate` sees them. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Certificates for a `wss:` address, if the server's certificate is not signed by a public authority. */
  readonly tls?: ClientTls;
}

const NODE_OPTIONS: OptionTable<NodeRoomOptions> = {
  headers: 'record',
  tls: ['truthy', TLS_OPTIONS],
};

export async function connectInNode(
  given: RoomClientOptions & NodeRoomOptions,
): Promise<RoomClient> {
  checkOptions('connect to rooms', given, { ...roomClientOptions(given), ...NODE_OPTIONS });
  const { brokers, rooms, ...options } = given;
  if (brokers !== undefined && rooms !== undefined)
    throw new TypeError('`brokers` and `rooms` are both set: choose one');
  const address = rooms ?? brokers;
  const dial = await dialerInNode(address, options);
  return connectToRooms({
    ...options,
    address,
    clock: createNodeClock(),
    random: createNodeRandom(),
    dial,
    fallBack: dial.fallBack,
    files: { address, credentials: options.credentials, fetch: fileFetchOf(options) },
    // oxlint-disable-next-line no-console -- the application has named no other place
    onError: options.onError ?? ((error) => console.error(error)),
  });
}

/** Rejects with RangeError for invalid options. */
export async function dialerInNode(
  url: string,
  {
    headers,
    tls,
    transport: given = 'websocket',
  }: NodeRoomOptions & { readonly transport?: unknown },
): Promise<Dialer> {
  if (!/^wss?:\/\//.test(url) || !URL.canParse(url))
    throw new RangeError(
      `${JSON.stringify(withoutQuery(url))} is not an address of a room server: outside a page, use wss://host/path`,
    );
  if (tls && !url.startsWith('wss:')) throw new RangeError('`tls` needs an address with wss://');
  const transport = transportOf(given);
  if (tls && transport !== 'websocket')
    throw new RangeError('`tls` applies only to WebSockets: for HTTP, set NODE_EXTRA_CA_CERTS');
  const [clock, random] = [createNodeClock(), createNodeRandom()];
  const WebSocket = await loadNodeWebSocket({
    headers,
    tls: tls && (() => toConnectionOptions(tls)),
  });
  return dialerWithFallback(url, {
    clock,
    random,
    transport,
    headers,
    dialWebSocket: (signal) =>
      dialRoomServer(url, { WebSocket, clock, protocols: [SUBPROTOCOL] }, signal),
  });
}

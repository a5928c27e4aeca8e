/**
 * Defines `openBus`, which connects a web page to a broker that runs in the browser and is shared by all tabs of the
 * origin. The client that it returns is called a bus. With the `upstream` option, the bus also connects to a server.
 *
 * A page needs only this module before it renders. The rest of the client (tab-bus.ts) and the worker that runs the
 * broker are loaded lazily, in parallel, when the page calls `openBus`.
 */
import { Cluster } from '@odradek/client/cluster';
import type { Credentials } from '../credentials/token-source.ts';
import type { MirrorOptions, MirrorSelection } from '../mirror/selection.ts';
import { askToKeep } from '../origin-storage.ts';
import { HOSTED_ENDPOINT } from '../worker/endpoint.ts';
import { shareBroker } from '../worker/share-broker.ts';
import type { ShareBrokerOptions } from '../worker/share-broker.ts';
import type { BusNetwork } from './bus-network.ts';
import { loaded } from './loaded.ts';
import { PatientCluster } from './patient-cluster.ts';
import type { TabBus } from './tab-bus.ts';
import { untilOpen } from './until-open.ts';

export interface OpenBusOptions extends Omit<ShareBrokerOptions, 'mirror'> {
  /**
   * The address of a server's WebSocket listener, for example "wss://events.example.org:9094". Without `ws://` or
   * `wss://` the protocol of the page is used. For several brokers of the same cluster pass a list. `publish` sends
   * records to this server.
   */
  readonly upstream?: string | readonly string[];
  /**
   * Returns a token for the user of the page, for a server that requires a login. The bus calls this function again
   * before the token expires. While the server rejects the tokens, `getSnapshot().outbox.unauthenticated` has the
   * reason, and published records wait.
   */
  readonly credentials?: Credentials;
  /**
   * Topics of the server that this browser copies, by name or pattern: "orders", "news.*". `consume` reads the copies,
   * also without the server. Pass the same value in all tabs, because only the value of the leading tab (the one that
   * runs the broker) takes effect. Requires `upstream`.
   */
  readonly mirror?: readonly string[] | MirrorSelection;
  /**
   * Asks the browser not to delete the data when it needs space. Some browsers ask the user.
   *
   * @defaultValue false
   */
  readonly persist?: boolean;
  /** Simulates network failures, for demos and tests. */
  readonly network?: BusNetwork;
}

/**
 * Opens the bus of this page: one durable broker for all tabs of the origin, and a client of it. It works without a
 * server and offline.
 *
 * One of the tabs, called the leading tab, runs the broker in a web worker, and the other tabs connect to it. The
 * promise resolves when the broker answers. On the first visit, the page has to download the broker's code, which can
 * take a long time over a slow network.
 *
 * @throws HostedBrokerError when no tab can run the broker; the message has the reason
 * @throws ConnectionLost when the code of the client cannot be loaded
 * @throws NoBrokerReachable when no broker answers within 15 seconds, or within 60 seconds while a tab is still
 * starting the broker. Every tab loads the broker's code, and the time for loading it does not count towards either
 * limit.
 * @throws RangeError when `upstream` is not an address, or when `mirror` or `credentials` is set without `upstream`
 *
 * @example
 * ```js
 * import { openBus } from 'odradek/bus';
 *
 * const bus = await openBus({ name: 'my-app' });
 * await bus.send('events', { value: 'hello' });
 * for await (const { value } of bus.consume('events', { from: 'earliest' })) {
 *   console.log(value); // hello
 *   break;
 * }
 * await bus.close();
 * ```
 */
export async function openBus({
  upstream,
  credentials,
  mirror,
  persist = false,
  network,
  ...options
}: OpenBusOptions): Promise<TabBus> {
  if (credentials !== undefined && upstream === undefined)
    throw new RangeError('`credentials` are for a server: set `upstream`');
  const mirrored = mirror && mirrorOptions(mirror, upstream);
  const shared = shareBroker({
    ...options,
    ...(mirrored && { mirror: mirrored, ...(credentials && { credentials }) }),
  });
  const { dial } = shared.clientHost;
  const host = { ...shared.clientHost, dial: network?.through('tabs', dial) ?? dial };
  const address = { bootstrap: [HOSTED_ENDPOINT] };
  const local = mirrored
    ? new PatientCluster(host, address, options.name, mirrored)
    : new Cluster(host, address);
  try {
    const [client, uplink] = await untilOpen(host.clock, shared, async () => {
      const [clientPart, serverPart] = await Promise.all([
        loaded('the bus', import('./tab-bus.ts')),
        upstream === undefined
          ? undefined
          : loaded('the connection to the server', import('./uplink.ts')),
        local.metadata({ topics: [] }),
      ]);
      const server = { name: options.name, local, upstream: upstream!, network, credentials };
      return [clientPart, await serverPart?.Uplink.open(server)] as const;
    });
    if (persist) void askToKeep();
    // `bus.admin` needs this code. The page may be offline when it is first used.
    void import('@odradek/client/admin-functions').catch(() => {});
    return new client.TabBus({ name: options.name, local, shared, uplink });
  } catch (error) {
    local.close();
    await shared.close();
    throw error;
  }
}

function mirrorOptions(
  mirror: readonly string[] | MirrorSelection,
  upstream: OpenBusOptions['upstream'],
): MirrorOptions {
  if (upstream === undefined) throw new RangeError('`mirror` needs a server: set `upstream`');
  return { ...('topics' in mirror ? mirror : { topics: mirror }), upstream };
}

import type { MirrorSelection } from '../mirror/selection.ts';
import type { PageOptions } from '../rooms/page-api.ts';
import type { ShareBrokerOptions } from '../worker/share-broker.ts';
import type { BusNetwork } from './bus-network.ts';

/** The options of `openBus`. */
export interface OpenBusOptions
  extends PageOptions, Omit<ShareBrokerOptions, 'mirror' | keyof PageOptions> {
  /**
   * The address of a server's WebSocket listener, for example "wss://events.example.org:9094". Without `ws://` or
   * `wss://` the protocol of the page is used. For several brokers of the same cluster pass a list. `publish` sends
   * records to this server.
   *
   * A path, such as "/bus", names the room server of the page's own origin, and means the same as `rooms`.
   */
  readonly upstream?: string | readonly string[];
  /**
   * The address of a room server: a path on the page's origin, or "wss://host/path". The bus then has `room`. This
   * option can stand beside the `upstream` of a cluster.
   */
  readonly rooms?: string;
  /**
   * Topics of the server that this browser copies, by name or pattern: "orders", "news.*". `consume` reads the copies,
   * also without the server. The bus copies what any open tab wants. `bus.mirror` adds topics later. Requires
   * `upstream`.
   */
  readonly mirror?: readonly string[] | MirrorSelection;
  /** Simulates network failures, for demos and tests. */
  readonly network?: BusNetwork;
}

/**
 * Lets demos and tests simulate network failures by disconnecting a page from the other browser tabs or from the
 * server.
 */
import { TransportError } from '@odradek/ports';
import type { Dial } from '@odradek/ports';
import { Listeners } from '../listeners.ts';
import { OpenConnections } from '../worker/open-connections.ts';

/**
 * The kind of connection that `BusNetwork` cuts. `tabs` is the connection to the tab that runs the broker, through
 * which this tab reaches all other tabs. `server` is the connection to the server.
 */
export type BusWay = 'tabs' | 'server';

/**
 * Disconnects a page's bus from the other tabs or from the server, for demos and tests. The connections are really
 * closed, so the bus reacts as it does to a failure of the network. Pass it to `openBus` as `network`.
 *
 * @example
 * ```js
 * import { BusNetwork, openBus } from 'odradek/bus';
 *
 * const network = new BusNetwork();
 * const bus = await openBus({ name: 'demo', network });
 * network.cut('tabs');
 * network.mend('tabs');
 * await bus.close();
 * ```
 */
export class BusNetwork {
  readonly #cut = new Set<BusWay>();
  readonly #open = new OpenConnections<BusWay>();
  readonly #listeners = new Listeners();
  /** Calls `listener` after each `cut` and `mend`. Returns a function that removes the listener. */
  readonly subscribe = this.#listeners.add;

  /** Closes the connections of this kind, and prevents new ones until `mend`. */
  cut(way: BusWay): void {
    this.#cut.add(way);
    this.#open.end((to) => to === way);
    this.#listeners.call();
  }

  /** Allows connections again. */
  mend(way: BusWay): void {
    this.#cut.delete(way);
    this.#listeners.call();
  }

  /** Whether `cut` was called for this way, and `mend` has not been called since then. */
  isCut(way: BusWay): boolean {
    return this.#cut.has(way);
  }

  /**
   * Wraps `dial`, a function that opens a connection. The returned function does the same, but rejects while `way` is
   * cut. `openBus` calls this method.
   */
  through(way: BusWay, dial: Dial): Dial {
    return async (endpoint, signal) => {
      const connection = this.isCut(way) ? undefined : await dial(endpoint, signal);
      if (connection !== undefined && !this.isCut(way)) return this.#open.add(connection, way);
      connection?.destroy();
      throw new TransportError(`The connection to the ${way} is cut.`);
    };
  }
}

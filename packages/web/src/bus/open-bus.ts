/**
 * Defines `openBus`, which connects a web page to a broker that runs in the browser and is shared by all tabs of the
 * origin. The client that it returns is called a bus. With the `upstream` option, the bus also connects to a server.
 *
 * A page needs only this module before it renders. All that the call needs is loaded then, in parallel.
 */
import { makeWorker } from '#worker-maker';
import { checkOptions } from '@odradek/ports/options';
import { openBusOptions } from '../option-tables.ts';
import { loadedAtLast } from './loaded.ts';
import type { OpenBusOptions } from './options.ts';
import type { TabBus } from './tab-bus.ts';

/**
 * Opens the bus of this page: one durable broker for all tabs of the origin, and a client of it. It works without a
 * server and offline.
 *
 * One of the tabs, called the leading tab, runs the broker in a web worker, and the other tabs connect to it. The
 * promise resolves when the broker answers. On the first visit, the page has to download the broker's code, which can
 * take a long time over a slow network. A bus whose only server is a room server starts its broker at the first use.
 * Prefer it to `openRooms` of `odradek/app` only if the page needs whole topics.
 *
 * @throws HostedBrokerError when no tab can run the broker; the message has the reason
 * @throws ConnectionLost when the code of the client cannot be loaded
 * @throws NoBrokerReachable when no broker answers within 15 seconds, or within 60 seconds while a tab is still
 * starting the broker. Every tab loads the broker's code, and the time for loading it does not count towards either
 * limit.
 * @throws AuthenticationFailed when the token is not of `user`, or when the bus cannot tell whose data to open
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
export async function openBus(options: OpenBusOptions): Promise<TabBus> {
  checkOptions('openBus', options, openBusOptions());
  const checked = withRooms(options);
  const { upstream, rooms, mirror, credentials, worker, config, storage } = checked;
  if (credentials !== undefined && (upstream ?? rooms) === undefined)
    throw new RangeError('`credentials` are for a server: set `upstream`');
  if (mirror !== undefined && upstream === undefined)
    throw new RangeError('`mirror` needs a server: set `upstream` to the address of a cluster');
  // Only the outbox for topics and the mirrors have work for a broker that nobody calls.
  const isLate = rooms !== undefined && (upstream ?? worker ?? config) === undefined;
  const early = isLate
    ? []
    : [
        import('./local-bus.ts'),
        upstream && import('./uplink.ts'),
        worker ?? makeWorker('tab', storage),
      ];
  void Promise.allSettled(early);
  const [{ TabBus }, ofRooms] = await Promise.all([
    loadedAtLast('the bus', () => import('./tab-bus.ts')),
    rooms === undefined ? undefined : loadedAtLast('rooms', () => import('./bus-rooms.ts')),
  ]);
  return TabBus.open(checked, isLate, ofRooms);
}

/** Moves an `upstream` that is a path to `rooms`. */
function withRooms(options: OpenBusOptions): OpenBusOptions {
  const { upstream, rooms } = options;
  if (typeof upstream !== 'string' || !upstream.startsWith('/')) return options;
  if (rooms !== undefined) throw new RangeError('`upstream` and `rooms` both name a room server');
  return { ...options, upstream: undefined, rooms: upstream };
}

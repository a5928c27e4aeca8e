/**
 * The entry point `odradek/bus` for browsers. It exports `openBus`, which runs a broker in a web worker. The worker's
 * script ships already bundled, so the application's bundler does not have to build it.
 */
import { makeWorker } from '#worker-maker';
import { openBus as openBusWith } from '../bus/index.ts';
import type { OpenBusOptions, TabBus } from '../bus/index.ts';
import { withRooms } from '../bus/open-bus.ts';

export * from '../bus/index.ts';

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
export const openBus = async (options: OpenBusOptions): Promise<TabBus> => {
  // `openBusWith` needs these parts when the program of the worker is loaded. So both are loaded at the same time.
  void import('../bus/tab-bus.ts').catch(() => {});
  const { upstream, rooms } = withRooms(options);
  if (upstream !== undefined) void import('../bus/uplink.ts').catch(() => {});
  if (rooms !== undefined) void import('../rooms/bus-rooms.ts').catch(() => {});
  const worker = options.worker ?? (await makeWorker('tab', options.storage));
  return openBusWith({ ...options, ...(worker && { worker }) });
};

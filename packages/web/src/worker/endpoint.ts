/**
 * Defines the address that clients use for a broker that runs in a web worker. Connections to this address go through a
 * message port instead of the network.
 */
import type { Dial } from '@odradek/ports';

export const HOSTED_ENDPOINT = { host: 'odradek.worker', port: 9092 } as const;

/**
 * The brokers of a cluster in a page have names below that of a single broker, for example "broker-1.odradek.worker".
 */
const isHosted = (host: string): boolean =>
  host === HOSTED_ENDPOINT.host || host.endsWith(`.${HOSTED_ENDPOINT.host}`);

/** Connects to brokers in a worker over a port, and to the servers of their cluster over the network. */
export const dialHostedOr =
  (dialHosted: Dial, dialServer: Dial): Dial =>
  (endpoint, signal) =>
    (isHosted(endpoint.host) ? dialHosted : dialServer)(endpoint, signal);

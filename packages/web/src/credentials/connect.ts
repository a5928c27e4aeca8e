/**
 * Connects a web page to a cluster and logs in with a token. The public function `connect` uses this module when the
 * application passes the option `credentials`, a function that supplies the tokens.
 */
import { Bus } from '@odradek/client';
import type { ClientHost, ConnectOptions } from '@odradek/client';
import { abortable } from '@odradek/client/retry';
import type { Endpoint } from '@odradek/ports';
import { AuthenticatedCluster } from './authenticated-cluster.ts';
import type { Credentials } from './token-source.ts';

export interface AuthenticatedConnectOptions extends Omit<ConnectOptions, 'brokers' | 'sasl'> {
  readonly host: ClientHost;
  readonly bootstrap: readonly Endpoint[];
  readonly credentials: Credentials;
}

export async function connectWithCredentials({
  host,
  producer,
  signal,
  closeTimeoutMs,
  ...options
}: AuthenticatedConnectOptions): Promise<Bus> {
  const cluster = new AuthenticatedCluster(host, options);
  await abortable(cluster.metadata({ topics: [] }), signal).catch((error: unknown) => {
    cluster.close();
    throw error;
  });
  return new Bus(cluster, producer, signal, closeTimeoutMs);
}

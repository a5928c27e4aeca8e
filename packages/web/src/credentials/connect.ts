/**
 * Connects a web page to a cluster and logs in with a token. The public function `connect` uses this module when the
 * application passes the option `credentials`, a function that supplies the tokens.
 */
import { Bus, ClientClosed } from '@odradek/client';
import type { ClientHost, ConnectOptions } from '@odradek/client';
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
  let abort!: () => void;
  const aborted = new Promise<never>((_, reject) => {
    abort = () => reject(new ClientClosed('given up by the caller', { cause: signal?.reason }));
  });
  signal?.addEventListener('abort', abort);
  if (signal?.aborted === true) abort();
  try {
    await Promise.race([aborted, cluster.metadata({ topics: [] })]);
  } catch (error) {
    cluster.close();
    throw error;
  } finally {
    signal?.removeEventListener('abort', abort);
  }
  return new Bus(cluster, producer, signal, closeTimeoutMs);
}

/** Creates Kafka clients for the servers within a broker. They need no login, whatever the listeners demand. */
import type { AdvertisedListener, Broker } from '@odradek/broker';
import { Cluster } from '@odradek/client';
import { TransportError, type Dial } from '@odradek/ports';
import { createClientHost } from '../client-host.ts';
import { localConnection } from '../local-connection.ts';
import { SERVER_HOST, principalOf, type NamedClient, type PeerClients } from './peer-clients.ts';

export interface OwnCluster {
  readonly broker: Broker;
  /** In a cluster, the listener for brokers. Metadata then contains the addresses at which brokers reach each other. */
  readonly listener: AdvertisedListener;
  /** Undefined for a standalone broker. */
  readonly peerClients: PeerClients | undefined;
}

/** Without `client`, the result has all rights. */
export function connectToOwnCluster(
  { broker, listener, peerClients }: OwnCluster,
  clientId: string,
  client: NamedClient = { user: null, host: SERVER_HOST },
): Cluster {
  const dial: Dial = async (endpoint, signal) => {
    const isOwn = endpoint.host === listener.host && endpoint.port === listener.port;
    if (peerClients !== undefined && !isOwn)
      return peerClients.dialAs(client)(endpoint, signal).catch(explain);
    const [near, own] = localConnection(client.host);
    broker.acceptAs(principalOf(client), own, listener.name);
    return near;
  };
  return new Cluster({ ...createClientHost(), dial }, { bootstrap: [listener], clientId });
}

function explain(cause: Error): never {
  if (!/response: 404\b/.test(cause.message)) throw cause;
  throw new TransportError(
    'another broker does not accept this server: give all brokers the same app, or all an amqp.port',
    { cause },
  );
}

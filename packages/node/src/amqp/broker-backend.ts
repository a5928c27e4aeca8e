/**
 * Creates the Kafka clients through which a broker's AMQP server reads and writes the topics of its own cluster. Each
 * client acts either on behalf of a logged-in AMQP user or as the AMQP server itself.
 */
import type { Backend, Rights, User } from '@odradek/amqp';
import {
  Operation,
  ResourceType,
  type AccessService,
  type AdvertisedListener,
  type Broker,
} from '@odradek/broker';
import { Cluster } from '@odradek/client';
import type { Dial } from '@odradek/ports';
import { createClientHost } from '../client-host.ts';
import { localConnection } from '../local-connection.ts';
import { SERVER_HOST, principalOf, type PeerClients } from './peer-clients.ts';

export interface BrokerBackendOptions {
  readonly broker: Broker;
  /** In a cluster, the listener for brokers. Metadata then contains the addresses at which brokers reach each other. */
  readonly listener: AdvertisedListener;
  readonly peerClients: PeerClients;
}

export function createBrokerBackend({
  broker,
  listener,
  peerClients,
}: BrokerBackendOptions): Backend {
  const host = createClientHost();
  const connect = (user: User | undefined): Cluster => {
    const client = { user: user?.name ?? null, host: user?.host ?? SERVER_HOST };
    const dial: Dial = async (endpoint, signal) => {
      const isOwn = endpoint.host === listener.host && endpoint.port === listener.port;
      if (broker.isMember && !isOwn) return peerClients.dialAs(client)(endpoint, signal);
      const [near, own] = localConnection(client.host);
      broker.acceptAs(principalOf(client), own, listener.name);
      return near;
    };
    return new Cluster({ ...host, dial }, { bootstrap: [listener], clientId: 'odradek-amqp' });
  };
  return {
    connectAs: connect,
    connectAsServer: () => connect(undefined),
    rights: rightsIn(broker.access!),
  };
}

const rightsIn = (access: AccessService): Rights => ({
  get version(): number {
    return access.version;
  },
  mayRead: (user, kind, name) =>
    access.mayDo(
      { principal: principalOf({ user: user.name }), clientHost: user.host },
      Operation.READ,
      {
        type: kind === 'topic' ? ResourceType.TOPIC : ResourceType.GROUP,
        name,
      },
    ),
});

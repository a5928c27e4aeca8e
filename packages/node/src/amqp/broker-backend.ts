/**
 * Creates the Kafka clients through which a broker's AMQP server reads and writes the topics of its own cluster. Each
 * client acts either on behalf of a logged-in AMQP user or as the AMQP server itself.
 */
import type { Backend, Rights, User } from '@odradek/amqp';
import {
  AMQP_SERVER,
  Operation,
  ResourceType,
  type AccessService,
  type AdvertisedListener,
  type Broker,
  type Principal,
} from '@odradek/broker';
import { Cluster } from '@odradek/client';
import type { Connection, Dial } from '@odradek/ports';
import { createClientHost } from '../client-host.ts';
import { PEER_CLIENT_PATH } from '../listen-http.ts';
import { localConnection } from './local-connection.ts';

export interface BrokerBackendOptions {
  readonly broker: Broker;
  /** In a cluster, the listener for brokers. Metadata then contains the addresses at which brokers reach each other. */
  readonly listener: AdvertisedListener;
  /** Returns a function that connects to this path of another broker. */
  readonly dialPeer: (path: string) => Dial;
}

const SERVER_HOST = '127.0.0.1';

const principalOf = (name: string | null): Principal =>
  name === null ? AMQP_SERVER : { type: 'User', name };

export function createBrokerBackend({ broker, listener, dialPeer }: BrokerBackendOptions): Backend {
  const host = createClientHost();
  const connect = (user: User | undefined): Cluster => {
    const clientHost = user?.host ?? SERVER_HOST;
    // The AMQP server does not have the user's password or keys, so it passes on only the name. The remote broker
    // trusts the name after checking that the connection comes from a broker of the cluster (listen-http.ts). With
    // TLS, that check requires a broker's certificate.
    const query = new URLSearchParams({ host: clientHost, ...(user && { user: user.name }) });
    const remote = dialPeer(`${PEER_CLIENT_PATH}?${query}`);
    const dial: Dial = async (endpoint, signal) => {
      const isOwn = endpoint.host === listener.host && endpoint.port === listener.port;
      if (broker.isMember && !isOwn) return remote(endpoint, signal);
      const [client, own] = localConnection(clientHost);
      broker.acceptAs(principalOf(user?.name ?? null), own, listener.name);
      return client;
    };
    return new Cluster({ ...host, dial }, { bootstrap: [listener], clientId: 'odradek-amqp' });
  };
  const { access } = broker.attach((services) => ({ access: services.access, stop() {} }));
  return {
    connectAs: connect,
    connectAsServer: () => connect(undefined),
    rights: rightsIn(access),
  };
}

const rightsIn = (access: AccessService): Rights => ({
  get version(): number {
    return access.version;
  },
  mayRead: (user, kind, name) =>
    access.mayDo({ principal: principalOf(user.name), clientHost: user.host }, Operation.READ, {
      type: kind === 'topic' ? ResourceType.TOPIC : ResourceType.GROUP,
      name,
    }),
});

/** Accepts a connection from the AMQP server of another broker. The caller has checked that it comes from a broker. */
export function acceptPeerClient(
  broker: Broker,
  connection: Connection,
  url: string,
  listenerName: string,
): void {
  const query = new URLSearchParams(url.slice(url.indexOf('?')));
  // ACLs and quotas must see the machine of the user, and not the other broker.
  Object.assign(connection, { remoteAddress: `${query.get('host') ?? SERVER_HOST}:0` });
  broker.acceptAs(principalOf(query.get('user')), connection, listenerName);
}

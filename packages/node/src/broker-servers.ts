/** Creates the servers that stand on a broker. Each one's code is loaded only if the configuration asks for it. */
import type { BrokerAmqp, BrokerAmqpOptions } from './amqp/broker-amqp.ts';
import type { PeerClients, PeerClientsOptions } from './own-cluster/peer-clients.ts';
import type { RoomHost } from './rooms/room-host.ts';
import type { StartBrokerOptions } from './running-broker.ts';
import type { BrokerZooKeeper } from './zookeeper/broker-zookeeper.ts';

export interface Servers {
  amqp?: BrokerAmqp;
  zookeeper?: BrokerZooKeeper;
  rooms?: RoomHost;
  peerClients?: PeerClients;
}

/** Opens nothing yet. */
export async function createServers(
  parts: Omit<BrokerAmqpOptions, 'peerClients'> & PeerClientsOptions,
  { app, blobs, roomsLogger: logger = parts.logger }: StartBrokerOptions,
): Promise<Servers> {
  const { parsed, entrances } = parts;
  const servers: Servers = {};
  if (entrances.some(({ name }) => name === 'peerClient'))
    servers.peerClients = new (await import('./own-cluster/peer-clients.ts')).PeerClients(parts);
  const { peerClients } = servers;
  if (parsed.config['amqp.port'] !== null)
    servers.amqp = new (await import('./amqp/broker-amqp.ts')).BrokerAmqp({
      ...parts,
      peerClients,
    });
  if (parsed.config['zookeeper.port'] !== null)
    servers.zookeeper = new (await import('./zookeeper/broker-zookeeper.ts')).BrokerZooKeeper(
      parts,
    );
  if (app !== undefined) {
    const { RoomHost } = await import('./rooms/room-host.ts');
    servers.rooms = new RoomHost({ app, blobs, parsed, server: 'broker', logger });
  }
  return servers;
}

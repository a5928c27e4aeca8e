/**
 * Creates the Kafka clients through which a broker's AMQP server reads and writes the topics of its own cluster. Each
 * client acts either on behalf of a logged-in AMQP user or as the AMQP server itself.
 */
import type { Backend, Rights, User } from '@odradek/amqp';
import { Operation, ResourceType, type AccessService } from '@odradek/broker';
import type { Cluster } from '@odradek/client';
import { connectToOwnCluster, type OwnCluster } from '../own-cluster/connect.ts';
import { principalOf } from '../own-cluster/peer-clients.ts';

export function createBrokerBackend(own: OwnCluster): Backend {
  const connect = (user: User | undefined): Cluster =>
    connectToOwnCluster(own, 'odradek-amqp', user && { user: user.name, host: user.host });
  return {
    connectAs: connect,
    connectAsServer: () => connect(undefined),
    rights: rightsIn(own.broker.access!),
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

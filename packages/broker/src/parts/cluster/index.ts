import { randomUuid } from '../../lifecycle/identity-file.ts';
import type { BrokerFacts, Part } from '../../lifecycle/part.ts';
import { configuredVoters } from '../../membership/cluster-member.ts';
import type { BrokerServices } from '../../services.ts';
import { clusterHandlers } from './handlers/index.ts';
import { Cluster } from './cluster.ts';
import type { ClusterController } from './controller/cluster-controller.ts';
import { createClusterController } from './create-cluster-controller.ts';
import type { ClusterControl } from './services.ts';

export const clusterPart: Part<BrokerServices, ClusterControl> = {
  handlers: clusterHandlers,
  join,
  start({ cluster, quorum, image, settings, features }, host) {
    if (cluster instanceof Cluster)
      return {
        services: { clusterController: () => cluster.controller },
        actors: { peerLink: () => cluster.linkActors() },
      };
    // A standalone broker decides its own elections and reassignments.
    let own: ClusterController | undefined;
    const members = (): ReturnType<typeof features.members> => features.members();
    return {
      services: {
        clusterController: () =>
          (own ??= createClusterController(quorum, image, settings, host, members)),
      },
    };
  },
};

function join(broker: BrokerFacts): Cluster {
  const { options, nodeId, settings } = broker;
  const { clock, random } = options;
  return new Cluster({
    nodeId,
    voters: configuredVoters(settings),
    dial: options.dialPeer!,
    newToken: options.newPeerToken,
    isReachable: options.isReachable !== false,
    clock,
    random,
    logger: options.logger,
    image: broker.image,
    settings,
    features: broker.features,
    identity: () => broker.knownIdentity,
    processId: randomUuid(random),
    services: () => broker.core?.services,
    replicas: () => broker.core?.services.replicas,
    isBehind: () => broker.isBehind,
    probe: options.probe,
  });
}

// A gateway uses these, too.
export type { Peers } from './peers/peers.ts';
export { Relay, copiedRecords } from './relay.ts';

/**
 * Creates the `Cluster` object, which connects this broker to the other brokers. A standalone broker has no `Cluster`
 * object.
 */
import type { NodeId } from '@odradek/protocol';
import { BrokerFailure, type BrokerOptions } from '../../broker-options.ts';
import { Cluster } from './cluster.ts';
import { parseVoters, type Voter } from '../../config/voters.ts';
import type { Features } from '../../features/features.ts';
import { handlers } from '../all.ts';
import { randomUuid, type Identity } from '../../lifecycle/identity-file.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { ReplicaManager } from '../../replicas/replica-manager.ts';
import type { BrokerServices } from '../../services.ts';
import type { Settings } from '../../config/settings.ts';

/** The part of `BrokerState` that the cluster uses. Some of it exists only after the start. */
export interface ClusterContext {
  readonly options: BrokerOptions;
  readonly nodeId: NodeId;
  readonly image: MetadataImage;
  readonly settings: Settings;
  readonly features: Features;
  readonly isBroker: boolean;
  readonly isBehind: boolean;
  readonly knownIdentity: Identity;
  readonly parts:
    | { readonly services: BrokerServices; readonly replicas: ReplicaManager }
    | undefined;
}

/** Undefined for a standalone broker. */
export const createCluster = (broker: ClusterContext): Cluster | undefined => {
  const { options, nodeId, settings } = broker;
  const { clock, random, dialPeer } = options;
  const voters = configuredVoters(settings);
  const isStandalone =
    broker.isBroker && voters.length < 2 && voters.every(({ id }) => id === nodeId);
  if (isStandalone) return undefined;
  if (dialPeer === undefined)
    throw new BrokerFailure('a broker with other voters needs `dialPeer` to connect to them');
  return new Cluster({
    nodeId,
    voters,
    dial: dialPeer,
    newToken: options.newPeerToken,
    isReachable: options.isReachable !== false,
    clock,
    random,
    logger: options.logger,
    image: broker.image,
    settings,
    features: broker.features,
    handlers,
    identity: () => broker.knownIdentity,
    processId: randomUuid(random),
    services: () => broker.parts?.services,
    replicas: () => broker.parts?.replicas,
    isBehind: () => broker.isBehind,
    probe: options.probe,
  });
};

export const configuredVoters = (settings: Settings): readonly Voter[] => {
  const voters = parseVoters(settings.broker['controller.quorum.voters']);
  // The host has already rejected a value that cannot be parsed.
  return typeof voters === 'string' ? [] : voters;
};

/**
 * Contains the phases of a broker's start. The state machine in broker.machine.ts runs the phases in this order:
 *
 *   joinQuorum    reads the broker's identity, joins the quorum, creates the core, and starts the wanted parts
 *   recoverLogs   registers the broker as fenced (only in a cluster), and then opens all replicas
 *   register      registers a standalone broker, or unfences a broker of a cluster
 *   serve         starts the periodic work
 */
import type { QuorumMember } from '@odradek/quorum';
import type { ActorRefFrom } from 'xstate';
import { machineHasRestarted, rememberBoot } from './boot-file.ts';
import { BrokerFailure } from '../broker-options.ts';
import type { brokerMachine } from './broker.machine.ts';
import { takeCleanShutdown } from './clean-shutdown.ts';
import { whyTooOld } from '../features/levels.ts';
import { housekeeping } from './housekeeping.ts';
import { adoptCluster, establishIdentity, newClusterId, type Identity } from './identity-file.ts';
import type { ListenerAddress } from '../metadata/nodes.ts';
import { createCore } from './create-core.ts';
import type { BrokerCore, BrokerState } from './broker-state.ts';
import { startQuorumMember, untilClusterIsReady } from './quorum-member.ts';
import type { ClusterMember } from '../membership/cluster-member.ts';

type BrokerActor = ActorRefFrom<typeof brokerMachine>;

export const joinQuorum = async (broker: BrokerState, actor: BrokerActor): Promise<void> => {
  const cluster = await broker.parts.prepare();
  broker.cluster = cluster;
  const { options, nodeId } = broker;
  const { volume, random } = options;
  const identity = await establishIdentity(volume, nodeId, random, cluster === undefined);
  broker.identity = identity;
  broker.lastBrokerEpoch = await takeCleanShutdown(volume);
  broker.hasMachineRestarted = await machineHasRestarted(volume, options.bootId);
  const { log, quorum } = await startQuorumMember(broker, identity);
  broker.quorum = quorum;
  if (cluster !== undefined) log.onVolumeFull = () => stopServing(broker, quorum, cluster);
  quorum.subscribe(({ failure }) => {
    if (failure !== null && actor.getSnapshot().status === 'active')
      actor.send({ type: 'metadata.failed', reason: failure.message });
  });
  const { controller } = addCore(broker, quorum, actor).services;
  broker.changes.follow(quorum);
  if (cluster === undefined)
    await controller.formatCluster(identity.clusterId ?? newClusterId(random));
  else {
    cluster.attach(quorum, controller);
    await untilClusterIsReady(broker, quorum, cluster, () => {
      const state = actor.getSnapshot();
      return state.hasTag('isEnding') || state.context.isStopWanted;
    });
  }
  await checkClusterId(broker, identity);
  await broker.parts.startWanted();
  // The registration checks this too, but standalone brokers and controllers do not register with a controller.
  const tooOld = whyTooOld(nodeId, broker.features.software, broker.image);
  if (tooOld !== undefined) throw new BrokerFailure(tooOld);
};

const addCore = (broker: BrokerState, quorum: QuorumMember, actor: BrokerActor): BrokerCore => {
  const core = createCore(broker, quorum, {
    broker: () => [{ name: String(broker.nodeId), actor }],
    clientConnection: () => broker.core?.connections.actors() ?? [],
  });
  broker.core = core;
  return core;
};

/**
 * Called when this member has no disk space for the metadata. It then receives no metadata changes, and would direct
 * clients to outdated leaders. So other brokers take over its partitions, and its clients are sent to them, until there
 * is space again.
 */
const stopServing = (broker: BrokerState, quorum: QuorumMember, cluster: ClusterMember): void => {
  quorum.resign();
  cluster.fellBehind();
  broker.core?.connections.sendAway('there is no space for the metadata');
};

/** Stores the cluster id of a new member, and refuses data of two different clusters. */
const checkClusterId = async (broker: BrokerState, identity: Identity): Promise<void> => {
  const { options, image } = broker;
  const { volume } = options;
  if (identity.clusterId === null)
    broker.identity = await adoptCluster(volume, identity, image.clusterId);
  const { clusterId } = broker.knownIdentity;
  if (image.clusterId !== clusterId) {
    throw new BrokerFailure(
      `the metadata in ${volume.traits.location} belongs to cluster ${image.clusterId}, but meta.properties contains cluster ${clusterId}: restore the files of one cluster`,
    );
  }
};

export const recoverLogs = async (broker: BrokerState, core: BrokerCore): Promise<void> => {
  const { options, cluster, lastBrokerEpoch } = broker;
  const { replicas, services } = core;
  if (cluster !== undefined && broker.isBroker) {
    await cluster.register({
      listeners: options.isReachable === false ? [] : broker.listeners,
      previousBrokerEpoch: lastBrokerEpoch ?? -1,
    });
  }
  if (cluster === undefined && lastBrokerEpoch === undefined)
    await services.controller.beginNewBrokerEpoch(broker.nodeId);
  await replicas.recover();
  broker.isBootIdWritten = rememberBoot(options.volume, options.bootId);
  // The registration waits for this write. Listeners are opened meanwhile.
  broker.isBootIdWritten.catch(() => {});
  broker.changes.passTo((delta) => {
    replicas.apply(delta);
    broker.parts.metadataChanged(delta);
  });
  replicas.refresh();
};

export const register = async (
  broker: BrokerState,
  { services }: BrokerCore,
  listeners: readonly ListenerAddress[],
): Promise<void> => {
  const { cluster, nodeId, settings } = broker;
  if (cluster !== undefined) {
    await broker.isBootIdWritten;
    if (broker.isBroker) await cluster.serve();
    return;
  }
  await services.controller.registerBroker({
    nodeId,
    directoryId: broker.knownIdentity.directoryId,
    listeners,
    rack: settings.broker['broker.rack'],
  });
  await broker.isBootIdWritten;
};

export const serve = (broker: BrokerState, { replicas, connections }: BrokerCore): void => {
  broker.housekeeping = housekeeping({
    clock: broker.options.clock,
    logger: broker.logger,
    settings: broker.settings,
    replicas,
    connections,
  });
  broker.parts.serve();
};

/** Creates the services that the broker's handlers need to answer requests from clients. */
import type { QuorumMember } from '@odradek/quorum';
import type { LiveActors } from '../actors/live-actor.ts';
import { controllerHandlers } from '../parts/cluster/controller-role.ts';
import type { ControllerApi } from '../parts/cluster/routed-controller.ts';
import { CodecLoader } from '../produce/codec-loader.ts';
import { RequestBudget } from '../connection/request-budget.ts';
import type { Controller } from '../controller/controller.ts';
import { Coordination } from '../parts/tree/coordination.ts';
import { ZooKeeperLink } from '../parts/tree/zookeeper-link.ts';
import { FetchSessions } from '../fetch/fetch-sessions.ts';
import { FollowedPartitions } from '../fetch/followed-partitions.ts';
import { handlers } from '../parts/all.ts';
import { InternalTopics } from '../replicas/internal-topics.ts';
import type { BrokerState } from './broker-state.ts';
import {
  ANSWER_BYTES_UNDER_WAY_MAX,
  APPENDED_PER_QUEUED_REQUEST,
  REQUEST_BYTES_IN_FLIGHT_MAX,
  WAITING_REQUEST_BYTES_MAX,
} from '../limits.ts';
import { isCopiedByLink } from '../metadata/copied-topics.ts';
import { ClientQuotas } from '../parts/quotas/client-quotas.ts';
import type { ReplicaManager } from '../replicas/replica-manager.ts';
import { AccessControl } from '../parts/security/access/access-control.ts';
import type { BrokerServices } from '../services.ts';
import type { Settings } from '../config/settings.ts';
import { DeadLetterTopics } from '../parts/share-groups/dead-letters/dead-letter-topics.ts';
import { Shares } from '../parts/share-groups/delivery/shares.ts';
import { CoordinatorProxy } from '../parts/transactions/coordinator-proxy.ts';
import { TransactionGate } from '../parts/transactions/transaction-gate.ts';
import { standaloneController } from './create-controller.ts';
import type { Coordinators } from './create-coordinators.ts';

interface ServiceParts {
  readonly quorum: QuorumMember;
  readonly controller: Controller;
  readonly controllerApi: ControllerApi;
  readonly replicas: ReplicaManager;
  readonly coordinators: Coordinators;
  readonly ownActors: LiveActors;
}

export const createServices = (broker: BrokerState, parts: ServiceParts): BrokerServices => {
  const { options, nodeId, image, settings, cluster, logger } = broker;
  const { clock, random, volume } = options;
  const { quorum, controller, replicas, coordinators } = parts;
  const { groups, transactions, markers, producerIds, sendToPeer } = coordinators;
  const internalTopics = new InternalTopics({
    controller: parts.controllerApi,
    image,
    replicas,
    settings,
    logger,
    isMirrored: (topic) =>
      options.isMirrored?.(topic) === true || isCopiedByLink(topic, image.links),
  });
  const shares = createShares(broker, parts, internalTopics);
  return {
    access: new AccessControl({ image, settings, clock, logger }),
    quotas: new ClientQuotas({ image, settings, clock }),
    nodeId,
    image,
    features: broker.features,
    controller,
    quorum,
    ...(cluster === undefined
      ? { clusterController: standaloneController(broker, quorum) }
      : {
          clusterController: () => cluster.controller,
          forwarding: cluster.forwarding,
          relay: cluster.relay,
          throttle: cluster.replication.throttle,
        }),
    coordination: new Coordination({
      quorum,
      clock,
      ...(cluster === undefined ? {} : { leader: cluster.leaderProxy }),
    }),
    zookeeper: new ZooKeeperLink(cluster?.leaderProxy),
    producerIds,
    replicas,
    groups,
    transactions,
    markers,
    shareStates: coordinators.shareStates,
    sharePersister: coordinators.sharePersister,
    transactionGate: new TransactionGate(
      new CoordinatorProxy({ nodeId, image, coordinator: transactions, sendToPeer }),
    ),
    internalTopics,
    fetchSessions: new FetchSessions(
      settings.broker['max.incremental.fetch.session.cache.slots'],
      clock,
      random,
    ),
    followed: new FollowedPartitions(clock),
    shares,
    links: { manager: undefined },
    budget: createRequestBudget(settings),
    decompressionLimit: broker.decompressionLimit,
    codecLoader: new CodecLoader(options.compression),
    settings,
    clock,
    random,
    cryptography: options.cryptography,
    createTokenVerifier: options.createTokenVerifier,
    logger,
    ...servedApis(broker),
    ownListeners: () => broker.listeners,
    dataLocation: volume.traits.location,
    // If the disk fails, the result is undefined. Writes report the failure.
    dataSpace: async () => volume.space?.().catch(() => undefined),
    actors: {
      ...parts.ownActors,
      quorumMember: () => [{ name: String(nodeId), actor: quorum.actor }],
      partitionReplica: () => replicas.actors(),
      group: () => groups.actors('classic'),
      consumerGroup: () => groups.actors('consumer'),
      shareGroup: () => groups.actors('share'),
      sharePartition: () => shares.partitions.actors(),
      ...(cluster && { peerLink: () => cluster.linkActors() }),
    },
  };
};

const createShares = (
  { options, nodeId, image, settings, logger }: BrokerState,
  { replicas, coordinators }: ServiceParts,
  internalTopics: InternalTopics,
): Shares => {
  const { clock, crc32c, compression } = options;
  const common = { image, replicas, settings, clock, logger };
  return new Shares({
    ...common,
    persister: coordinators.sharePersister,
    sessionsMax: () => settings.broker['group.share.max.share.sessions'],
    deadLetterTopics: new DeadLetterTopics({
      ...common,
      nodeId,
      internalTopics,
      sendToPeer: coordinators.sendToPeer,
      crc32c,
      compression,
    }),
  });
};

export const createRequestBudget = (settings: Settings): RequestBudget =>
  new RequestBudget({
    requestBytesMax: REQUEST_BYTES_IN_FLIGHT_MAX,
    requestsMax: () => settings.broker['queued.max.requests'],
    appendedMax: () => settings.broker['queued.max.requests'] * APPENDED_PER_QUEUED_REQUEST,
    waitingBytesMax: WAITING_REQUEST_BYTES_MAX,
    answerBytesMax: ANSWER_BYTES_UNDER_WAY_MAX,
  });

const servedApis = (broker: BrokerState): Pick<BrokerServices, 'handlers' | 'controllerAddress'> =>
  broker.isBroker
    ? { handlers }
    : {
        handlers: controllerHandlers(handlers),
        controllerAddress: (name) => broker.listeners.find((it) => it.name === name),
      };

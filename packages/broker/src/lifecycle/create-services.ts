/** Creates the services that the broker's handlers need to answer requests from clients. */
import type { QuorumMember } from '@odradek/quorum';
import type { LiveActors } from '../actors/live-actor.ts';
import { CodecLoader } from '../produce/codec-loader.ts';
import { RequestBudget, type BudgetLimits } from '../connection/request-budget.ts';
import type { Controller } from '../controller/controller.ts';
import { FetchSessions } from '../fetch/fetch-sessions.ts';
import { FollowedPartitions } from '../fetch/followed-partitions.ts';
import { InternalTopics } from '../replicas/internal-topics.ts';
import type { BrokerState } from './broker-state.ts';
import {
  ANSWER_BYTES_UNDER_WAY_MAX,
  APPENDED_PER_QUEUED_REQUEST,
  REQUEST_BYTES_IN_FLIGHT_MAX,
  WAITING_REQUEST_BYTES_MAX,
} from '../limits.ts';
import { isCopiedByLink } from '../metadata/copied-topics.ts';
import type { ReplicaManager } from '../replicas/replica-manager.ts';
import type { BrokerServices } from '../services.ts';
import type { Settings } from '../config/settings.ts';
import type { ControllerApi } from '../controller/controller-api.ts';
import { AccessGate } from '../security/access-gate.ts';
import { ProducerIds } from '../controller/producer-ids.ts';

interface Components {
  readonly quorum: QuorumMember;
  readonly controller: Controller;
  readonly controllerApi: ControllerApi;
  readonly replicas: ReplicaManager;
  readonly ownActors: LiveActors;
}

export const createServices = (broker: BrokerState, given: Components): BrokerServices => {
  const { options, nodeId, image, settings, cluster, logger } = broker;
  const { clock, random, volume } = options;
  const { quorum, controller, replicas } = given;
  const internalTopics = new InternalTopics({
    controller: given.controllerApi,
    image,
    replicas,
    settings,
    logger,
    isMirrored: (topic) =>
      options.isMirrored?.(topic) === true || isCopiedByLink(topic, image.links),
  });
  return {
    access: new AccessGate(settings, image),
    whyReadOnly: options.whyReadOnly,
    restoredMs: options.restoredMs,
    copiesAside: options.copiesAside,
    inspectRooms: options.inspectRooms,
    nodeId,
    image,
    features: broker.features,
    controller,
    quorum,
    cluster,
    sendToPeer: cluster && ((to, api, body, timeoutMs) => cluster.ask(to, api, body, timeoutMs)),
    ...(cluster && {
      forwarding: cluster.forwarding,
      relay: cluster.relay,
      followerFetches: cluster.replication.followerFetches,
    }),
    producerIds: new ProducerIds(given.controllerApi),
    replicas,
    internalTopics,
    fetchSessions: new FetchSessions(
      settings.broker['max.incremental.fetch.session.cache.slots'],
      clock,
      random,
    ),
    followed: new FollowedPartitions(clock),
    budget: createRequestBudget(settings, options.budgets?.requests),
    decompressionLimit: broker.decompressionLimit,
    codecLoader: new CodecLoader(options.compression),
    settings,
    clock,
    random,
    cryptography: options.cryptography,
    createTokenVerifier: options.createTokenVerifier,
    logger,
    apis: broker.parts,
    ...(!broker.isBroker && {
      controllerAddress: (name: string) => broker.listeners.find((it) => it.name === name),
    }),
    ownListeners: () => broker.listeners,
    dataLocation: volume.traits.location,
    // If the disk fails, the result is undefined. Writes report the failure.
    dataSpace: async () => volume.space?.().catch(() => undefined),
    actors: () => ({
      ...given.ownActors,
      quorumMember: () => [{ name: String(nodeId), actor: quorum.actor }],
      partitionReplica: () => replicas.actors(),
      ...broker.parts.actors(),
    }),
  };
};

export const createRequestBudget = (
  settings: Settings,
  limits?: Partial<BudgetLimits>,
): RequestBudget =>
  new RequestBudget({
    requestBytesMax: REQUEST_BYTES_IN_FLIGHT_MAX,
    requestsMax: () => settings.broker['queued.max.requests'],
    appendedMax: () => settings.broker['queued.max.requests'] * APPENDED_PER_QUEUED_REQUEST,
    waitingBytesMax: WAITING_REQUEST_BYTES_MAX,
    answerBytesMax: ANSWER_BYTES_UNDER_WAY_MAX,
    ...limits,
  });

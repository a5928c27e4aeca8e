/**
 * Creates the coordinators for consumer groups, share groups and transactions. Each coordinator stores its state in an
 * internal topic, and is responsible only for those partitions of the topic that this broker currently leads.
 */
import {
  GroupCoordinator,
  ShareStateClient,
  ShareStateCoordinator,
  TransactionCoordinator,
  type ShareGroupHost,
} from '@odradek/coordinator';
import { ErrorCode } from '@odradek/protocol';
import type { ControllerApi } from '../parts/cluster/routed-controller.ts';
import { ProducerIds } from '../controller/producer-ids.ts';
import { appendMarker, appendRecords } from '../replicas/coordinator-log.ts';
import { rememberingGroupConfig } from '../parts/groups/group-config.ts';
import { transactionConfigOf } from '../parts/transactions/transaction-config.ts';
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC, type InternalTopics } from '../replicas/internal-topics.ts';
import type { BrokerState } from './broker-state.ts';
import type { ReplicaManager } from '../replicas/replica-manager.ts';
import { CoordinatorRoutes } from '../parts/share-groups/state/coordinator-routes.ts';
import { endOffsets } from '../parts/share-groups/state/end-offsets.ts';
import { shareGroupConfigOf } from '../parts/share-groups/state/share-group-config.ts';
import { shareStateConfigOf } from '../parts/share-groups/state/state-config.ts';
import { shareStateLog } from '../parts/share-groups/state/state-log.ts';
import { MarkerWriter } from '../parts/transactions/marker-writer.ts';
import type { SendToPeer } from '../parts/transactions/peer-apis.ts';

export interface Coordinators {
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly markers: MarkerWriter;
  readonly producerIds: ProducerIds;
  readonly shareStates: ShareStateCoordinator;
  readonly sharePersister: ShareStateClient;
  /** Sends requests to other brokers. Undefined for a standalone broker. */
  readonly sendToPeer: SendToPeer | undefined;
}

export const createCoordinators = (
  broker: BrokerState,
  replicas: ReplicaManager,
  controllerApi: ControllerApi,
  internalTopics: () => InternalTopics,
): Coordinators => {
  const { nodeId, image, cluster, options } = broker;
  const { clock, crc32c } = options;
  const sendToPeer: SendToPeer | undefined =
    cluster && ((to, api, body, timeoutMs) => cluster.ask(to, api, body, timeoutMs));
  const shareStates = createShareStateCoordinator(broker, replicas);
  const routes = new CoordinatorRoutes({
    nodeId,
    image,
    coordinator: shareStates,
    internalTopics,
    sendToPeer,
  });
  const sharePersister = new ShareStateClient({
    clock,
    coordinatorOf: (key) => routes.coordinatorOf(key),
  });
  const groups = createGroupCoordinator(broker, replicas, {
    states: sharePersister,
    config: (groupId) => shareGroupConfigOf(broker.settings, groupId),
    endOffsets: (partitions) => endOffsets(partitions, { nodeId, image, replicas, sendToPeer }),
  });
  const markers = new MarkerWriter({ nodeId, image, replicas, groups, sendToPeer, clock, crc32c });
  const producerIds = new ProducerIds(controllerApi);
  const transactions = createTransactionCoordinator(broker, replicas, markers, producerIds);
  return { groups, transactions, markers, producerIds, shareStates, sharePersister, sendToPeer };
};

const createGroupCoordinator = (
  { options, image, settings, logger }: BrokerState,
  replicas: ReplicaManager,
  shareGroups: ShareGroupHost,
): GroupCoordinator => {
  const { clock, random, compression } = options;
  const groupConfig = rememberingGroupConfig(settings, image);
  return new GroupCoordinator({
    clock,
    random,
    logger: logger.child({ part: 'groups' }),
    compression,
    get config() {
      return groupConfig();
    },
    append: (partition, records, producer) =>
      appendRecords(replicas.get(OFFSETS_TOPIC, partition), records, producer, options),
    appendMarker: (partition, marker) =>
      appendMarker(replicas.get(OFFSETS_TOPIC, partition), marker, options),
    topicExists: (topic, partition) => image.partition(topic, partition) !== undefined,
    topicName: (topicId) => image.topicsById.get(topicId)?.name,
    topicId: (topic) => image.topics.get(topic)?.topicId,
    shareGroups,
    partitionCount: (topic) => image.topics.get(topic)?.partitions.length ?? 0,
    isPaused: (topic) => settings.topic(topic)['odradek.paused'],
    topicNames: () => image.topics.keys(),
    loadPatternEngine: options.loadPatternEngine,
  });
};

const createTransactionCoordinator = (
  { options, image, settings, logger }: BrokerState,
  replicas: ReplicaManager,
  markers: MarkerWriter,
  producerIds: ProducerIds,
): TransactionCoordinator =>
  new TransactionCoordinator({
    clock: options.clock,
    logger: logger.child({ part: 'transactions' }),
    compression: options.compression,
    get config() {
      return transactionConfigOf(settings, image);
    },
    append: (partition, records) =>
      appendRecords(replicas.get(TRANSACTIONS_TOPIC, partition), records, undefined, options),
    async nextProducerId() {
      const next = await producerIds.next();
      return next.ok
        ? { producerId: next.value }
        : { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE };
    },
    writeMarkers: (marker, partitions) => markers.write(marker, partitions),
  });

const createShareStateCoordinator = (
  { options, image, settings, logger }: BrokerState,
  replicas: ReplicaManager,
): ShareStateCoordinator =>
  new ShareStateCoordinator({
    clock: options.clock,
    logger: logger.child({ part: 'share groups' }),
    compression: options.compression,
    get config() {
      return shareStateConfigOf(settings, image);
    },
    ...shareStateLog(replicas, options),
    partitionCount: (topicId) => image.topicsById.get(topicId)?.partitions.length,
  });

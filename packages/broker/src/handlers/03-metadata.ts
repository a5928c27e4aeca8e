/**
 * Metadata: returns the brokers of the cluster and the partitions of the requested topics. Missing topics are created
 * automatically if both the request and the broker's configuration allow it.
 */
import {
  ErrorCode,
  ZERO_UUID,
  metadataRequest,
  metadataResponse,
  type Input,
  type Uuid,
} from '@odradek/protocol';
import {
  CLUSTER_OPERATIONS,
  OPERATIONS_NOT_ASKED,
  TOPIC_OPERATIONS,
} from '../security/authorized-operations.ts';
import { topicNameProblem } from '../controller/topic-name.ts';
import { PARTITIONS_PER_REQUEST_MAX } from '../limits.ts';
import type { TopicImage } from '../metadata/image.ts';
import type { BrokerServices } from '../services.ts';
import { addressesOf } from './addresses.ts';
import { leaderForClients } from './current-leader.ts';
import { handler } from './handler.ts';

/** Versions 10 and 11 have a field for the topic id, but no error code for an unknown id. */
const TOPIC_ID_VERSION = 12;

type Requested = { readonly name: string | null; readonly topicId: Uuid };
type Response = Input<typeof metadataResponse>;
type TopicResponse = Response['topics'][number];

export const metadata = handler({
  name: 'Metadata',
  request: metadataRequest,
  response: metadataResponse,
  versions: [0, 13],
  notes:
    'Creates missing topics if enabled. Supports topic ids. Returns the broker addresses for the listener on which the request arrived.',
  async handle(broker, request, context) {
    // Version 0 requests all topics with an empty list, later versions with null.
    const isAll =
      request.topics === null || (context.apiVersion === 0 && request.topics.length === 0);
    const operations = request.includeTopicAuthorizedOperations
      ? TOPIC_OPERATIONS
      : OPERATIONS_NOT_ASKED;
    // Before version 4 the request lacks this field, whose default is true.
    const mayCreate =
      request.allowAutoTopicCreation && broker.settings.broker['auto.create.topics.enable'];
    const requested = isAll ? [] : eachOnce(request.topics!);
    const numPartitions = broker.settings.broker['num.partitions'];
    const isTooMuch =
      mayCreate &&
      partitionsOfMissing(broker, requested, numPartitions) > PARTITIONS_PER_REQUEST_MAX;
    // A client that exceeds controller_mutation_rate gets the error of a missing topic, and asks again.
    const admitsTopic = (): boolean =>
      mayCreate && !isTooMuch && !context.quota?.mutates(numPartitions, true);
    const find = (each: Requested): TopicResponse | Promise<TopicResponse> => {
      if (each.name === null && context.apiVersion < TOPIC_ID_VERSION)
        return absent('', each.topicId, ErrorCode.INVALID_REQUEST);
      const found = findTopic(broker, each, admitsTopic, operations);
      // Kafka's controller refuses such a request, too. No topic is created.
      return isTooMuch && isMissing(found)
        ? { ...found, errorCode: ErrorCode.POLICY_VIOLATION }
        : found;
    };
    const topics = isAll
      ? [...broker.image.topics.values()].map((it) => describe(broker, it, operations))
      : // Missing topics are created concurrently.
        await Promise.all(requested.map(find));
    return {
      // Each broker is listed with its address for the listener through which this client connected.
      brokers: addressesOf(broker, context.listenerName),
      clusterId: broker.image.clusterId,
      controllerId: broker.nodeId,
      topics,
      clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
        ? CLUSTER_OPERATIONS
        : OPERATIONS_NOT_ASKED,
      errorCode: ErrorCode.NONE,
    };
  },
});

/** Removes duplicates. The Java admin client sends an empty name together with a topic id. */
const eachOnce = (requested: readonly Requested[]): readonly Requested[] => [
  ...new Map(
    requested
      .map(({ name, topicId }) => ({
        name: name === '' && topicId !== ZERO_UUID ? null : name,
        topicId,
      }))
      .map((it) => [it.name ?? it.topicId, it]),
  ).values(),
];

const partitionsOfMissing = (
  { image }: BrokerServices,
  requested: readonly Requested[],
  numPartitions: number,
): number =>
  numPartitions * requested.filter(({ name }) => name !== null && !image.topics.has(name)).length;

const isMissing = (found: TopicResponse | Promise<TopicResponse>): found is TopicResponse =>
  !(found instanceof Promise) && found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;

const findTopic = (
  broker: BrokerServices,
  { name, topicId }: Requested,
  admitsTopic: () => boolean,
  operations: number,
): TopicResponse | Promise<TopicResponse> => {
  if (name === null) {
    const topic = broker.image.topicsById.get(topicId);
    return topic === undefined
      ? absent(null, topicId, ErrorCode.UNKNOWN_TOPIC_ID)
      : describe(broker, topic, operations);
  }
  const known = broker.image.topics.get(name);
  if (known !== undefined) return describe(broker, known, operations);
  if (topicNameProblem(name) !== null)
    return absent(name, ZERO_UUID, ErrorCode.INVALID_TOPIC_EXCEPTION);
  return admitsTopic()
    ? create(broker, name, operations)
    : absent(name, ZERO_UUID, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
};

/** Creates a missing topic. The response is delayed until clients can write to the new topic. */
const create = async (
  broker: BrokerServices,
  name: string,
  operations: number,
): Promise<TopicResponse> => {
  const errorCode = await broker.internalTopics.autoCreate(name);
  const made = broker.image.topics.get(name);
  if (made === undefined) {
    return absent(
      name,
      ZERO_UUID,
      errorCode === ErrorCode.NONE ? ErrorCode.LEADER_NOT_AVAILABLE : errorCode,
    );
  }
  return describe(broker, made, operations);
};

const absent = (name: string | null, topicId: Uuid, errorCode: ErrorCode): TopicResponse => ({
  errorCode,
  name,
  topicId,
  partitions: [],
  topicAuthorizedOperations: OPERATIONS_NOT_ASKED,
});

const describe = (
  broker: BrokerServices,
  topic: TopicImage,
  operations: number,
): TopicResponse => ({
  errorCode: ErrorCode.NONE,
  name: topic.name,
  topicId: topic.topicId,
  isInternal: topic.isInternal,
  partitions: topic.partitions.map((it, partitionIndex) => ({
    errorCode: it.leader < 0 ? ErrorCode.LEADER_NOT_AVAILABLE : ErrorCode.NONE,
    partitionIndex,
    leaderId: leaderForClients(broker, it, partitionIndex),
    leaderEpoch: it.leaderEpoch,
    replicaNodes: it.replicas,
    isrNodes: it.isr,
    offlineReplicas: broker.replicas.offlineAmong(topic.name, partitionIndex, it.replicas),
  })),
  topicAuthorizedOperations: operations,
});

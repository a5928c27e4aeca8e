/** Creates, lists and deletes topics, adds partitions, and deletes records. */
import { ErrorCode } from '@odradek/protocol';
import {
  createPartitionsApi,
  createTopicsApi,
  deleteRecordsApi,
  deleteTopicsApi,
} from './admin-api.ts';
import type { Cluster, TopicMetadata } from '../cluster/cluster.ts';
import { BrokerError } from '../errors/errors.ts';
import { withRetries } from '../errors/retry.ts';
import { comparePartitions, groupByTopic, partitionKey } from '../consumer/topic-partition.ts';
import { ADMIN_TIMEOUT_MS, asController, check, missing } from './asking.ts';
import type { PartitionOffset } from './offsets.ts';

/** A topic to create. */
export interface NewTopic {
  readonly name: string;
  /** The number of partitions; the broker's `num.partitions` when left out. */
  readonly partitions?: number;
  /** The number of replicas of each partition; the broker's `default.replication.factor` when left out. */
  readonly replicationFactor?: number;
  /**
   * The node ids of the replicas of each partition, to choose them yourself. Leave out `partitions` and
   * `replicationFactor` then.
   */
  readonly assignments?: readonly (readonly number[])[];
  /** Configuration keys, such as `{ 'cleanup.policy': 'compact' }`. */
  readonly configs?: Readonly<Record<string, string>>;
}

const BROKER_DEFAULT = -1;
/** Above this size, `createdTopics` is emptied. By then all brokers are assumed to know its topics. */
const CREATED_TOPICS_MAX = 10_000;
/** Within this time every running broker has learned of the controller's decisions. */
const PROPAGATION_MS_MAX = 5_000;

export const createTopics = (
  cluster: Cluster,
  topics: readonly NewTopic[],
  validateOnly: boolean,
): Promise<void> => asController(cluster, () => createTopicsOnce(cluster, topics, validateOnly));

/** The same as `createTopics`, but does not repeat a failed request. */
export async function createTopicsOnce(
  cluster: Cluster,
  topics: readonly NewTopic[],
  validateOnly: boolean,
): Promise<void> {
  const answer = await cluster.askController(createTopicsApi, {
    topics: topics.map(
      ({ name, partitions, replicationFactor, assignments = [], configs = {} }) => ({
        name,
        numPartitions: partitions ?? BROKER_DEFAULT,
        replicationFactor: replicationFactor ?? BROKER_DEFAULT,
        assignments: assignments.map((brokerIds, partitionIndex) => ({
          partitionIndex,
          brokerIds,
        })),
        configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
      }),
    ),
    timeoutMs: ADMIN_TIMEOUT_MS,
    validateOnly,
  });
  const { createdTopics } = cluster.leadersSeen;
  if (createdTopics.size > CREATED_TOPICS_MAX) createdTopics.clear();
  const knownByMs = cluster.host.clock.monotonicMs() + PROPAGATION_MS_MAX;
  for (const { name, errorCode, errorMessage } of answer.topics) {
    // A topic that exists may be just as new: another client has created it, or an attempt whose answer was lost.
    if (errorCode ? errorCode === ErrorCode.TOPIC_ALREADY_EXISTS : !validateOnly)
      createdTopics.set(name, knownByMs);
    check(errorCode, { topic: name, detail: errorMessage });
  }
}

export const deleteTopics = (cluster: Cluster, names: readonly string[]): Promise<void> =>
  asController(cluster, async () => {
    const { responses } = await cluster.askController(deleteTopicsApi, {
      topicNames: names,
      timeoutMs: ADMIN_TIMEOUT_MS,
    });
    for (const { name, errorCode, errorMessage } of responses)
      check(errorCode, {
        topic: name ?? '',
        detail: errorMessage,
        ...missing(errorCode),
      });
    for (const name of names) {
      cluster.leadersSeen.createdTopics.delete(name);
      cluster.forgetLeaders(name);
    }
  });

export const createPartitions = (
  cluster: Cluster,
  name: string,
  count: number,
  validateOnly: boolean,
): Promise<void> =>
  asController(cluster, async () => {
    const { results } = await cluster.askController(createPartitionsApi, {
      topics: [{ name, count, assignments: null }],
      timeoutMs: ADMIN_TIMEOUT_MS,
      validateOnly,
    });
    for (const { errorCode, errorMessage } of results)
      check(errorCode, { topic: name, detail: errorMessage, ...missing(errorCode) });
    cluster.forgetLeaders(name);
  });

export const listTopics = (cluster: Cluster): Promise<readonly TopicMetadata[]> =>
  withRetries(cluster.host, cluster.retry, async () => {
    const { topics } = await cluster.metadata({ topics: null });
    return topics
      .filter(({ errorCode }) => errorCode === ErrorCode.NONE)
      .sort((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1));
  });

export async function deleteRecords(
  cluster: Cluster,
  before: readonly PartitionOffset[],
): Promise<readonly PartitionOffset[]> {
  const offsets = new Map(
    before.map(({ topic, partition, offset }) => [partitionKey(topic, partition), offset]),
  );
  return withRetries(cluster.host, cluster.retry, async () => {
    const topics = [...new Set(before.map(({ topic }) => topic))];
    if (before.some(({ topic, partition }) => cluster.leaderOf(topic, partition) === undefined))
      await cluster.metadata({ topics });
    const byLeader = new Map<number, PartitionOffset[]>();
    for (const each of before) {
      const leader = cluster.leaderOf(each.topic, each.partition);
      if (leader === undefined)
        throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, {
          topic: each.topic,
          partition: each.partition,
          retriable: false,
        });
      byLeader.set(leader, [...(byLeader.get(leader) ?? []), each]);
    }
    const left: PartitionOffset[] = [];
    for (const [leader, led] of byLeader) {
      const answer = await cluster.ask(leader, deleteRecordsApi, {
        topics: [...groupByTopic(led)].map(([name, partitions]) => ({
          name,
          partitions: partitions.map((partitionIndex) => ({
            partitionIndex,
            offset: offsets.get(partitionKey(name, partitionIndex))!,
          })),
        })),
        timeoutMs: ADMIN_TIMEOUT_MS,
      });
      for (const { name, partitions } of answer.topics)
        for (const { partitionIndex, lowWatermark, errorCode } of partitions) {
          if (errorCode !== ErrorCode.NONE) cluster.forgetLeaders(name);
          check(errorCode, { topic: name, partition: partitionIndex });
          left.push({ topic: name, partition: partitionIndex, offset: lowWatermark });
        }
    }
    return left.sort(comparePartitions);
  });
}

/**
 * Implements KafkaJS's admin functions for topics. The functions create and delete topics, add partitions, fetch
 * metadata and offsets, and delete records.
 */
import { ErrorCode } from '@odradek/protocol';
import { Admin as Administrator } from '../admin/admin.ts';
import { lookUpOffsets } from '../consumer/offset-lookup.ts';
import { partitionKey } from '../consumer/topic-partition.ts';
import { BrokerError } from '../errors/errors.ts';
import { withRetries } from '../errors/retry.ts';
import { toTimestampMs } from './bytes.ts';
import { EARLIEST_OFFSET, LATEST_OFFSET } from './constants.ts';
import { protocolInfo, toKafkaJS } from './error-mapping.ts';
import {
  KafkaJSAggregateError,
  KafkaJSCreateTopicError,
  KafkaJSDeleteTopicRecordsError,
  KafkaJSNonRetriableError,
  KafkaJSNotImplemented,
} from './errors.ts';
import type { Session } from './session.ts';
import { toPartitions } from './topic-metadata.ts';
import type { Admin, ITopicConfig, ITopicMetadata, SeekEntry } from './types.ts';

type Options<
  Name extends 'createTopics' | 'createPartitions' | 'deleteTopics' | 'deleteTopicRecords',
> = Parameters<Admin[Name]>[0];

const TRIED_ONCE = { isTriedOnce: true };

export class AdminTopics<B extends Uint8Array> {
  readonly #session: Session<B>;

  constructor(session: Session<B>) {
    this.#session = session;
  }

  list(): Promise<string[]> {
    return this.#session.run(async (cluster) =>
      (await new Administrator(cluster).listTopics()).map(({ name }) => name ?? ''),
    );
  }

  /** Resolves with false if some topics exist already and there is no other error. */
  async create({ topics, validateOnly = false }: Options<'createTopics'>): Promise<boolean> {
    checkTopics(topics);
    return this.#session.run(async (cluster) => {
      const administrator = new Administrator(cluster);
      const failures: KafkaJSCreateTopicError[] = [];
      await Promise.all(
        topics.map((each) =>
          administrator
            .createTopic(toNewTopic(each), { validateOnly: Boolean(validateOnly) })
            .catch((error: unknown) => {
              if (!(error instanceof BrokerError)) throw error;
              const info = protocolInfo(error.code, error, error.message);
              failures.push(new KafkaJSCreateTopicError(info, each.topic));
            }),
        ),
      );
      if (failures.some(({ code }) => code !== ErrorCode.TOPIC_ALREADY_EXISTS))
        throw new KafkaJSAggregateError('Topic creation errors', failures);
      if (failures.length > 0) return false;
      // Waits until the partitions have leaders, because partitions without a leader accept no records.
      if (!validateOnly) for (const { topic } of topics) await cluster.topic(topic);
      return true;
    });
  }

  async delete({ topics }: Options<'deleteTopics'>): Promise<void> {
    checkNames(topics);
    await this.#session.run((cluster) => new Administrator(cluster).deleteTopics(topics));
  }

  async createPartitions({
    topicPartitions,
    validateOnly = false,
  }: Options<'createPartitions'>): Promise<boolean> {
    if (!Array.isArray(topicPartitions) || topicPartitions.length === 0)
      throw new KafkaJSNonRetriableError(
        `Invalid topic partitions array ${String(topicPartitions)}`,
      );
    checkNames(topicPartitions.map(({ topic }) => topic));
    if (topicPartitions.some(({ assignments }) => assignments !== undefined))
      throw new KafkaJSNotImplemented(
        'createPartitions does not support `assignments`: leave them out, the cluster places the replicas',
      );
    return this.#session.run(async (cluster) => {
      for (const { topic, count } of topicPartitions)
        await new Administrator(cluster).createPartitions(topic, count, {
          validateOnly: Boolean(validateOnly),
        });
      return true;
    }, TRIED_ONCE);
  }

  /** An empty list asks for all topics. */
  async fetchMetadata({ topics = [] }: { topics: string[] } = { topics: [] }): Promise<{
    topics: ITopicMetadata[];
  }> {
    checkNames(topics);
    return this.#session.run(
      (cluster) =>
        withRetries(cluster.host, cluster.retry, async () => {
          const found = await cluster.metadata({ topics: topics.length === 0 ? null : topics });
          for (const { name, errorCode } of found.topics)
            if (errorCode !== ErrorCode.NONE)
              throw new BrokerError(errorCode, {
                topic: name ?? '',
                ...(errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && { retriable: false }),
              });
          return {
            topics: found.topics.map((topic) => ({
              name: topic.name ?? '',
              partitions: toPartitions(topic),
            })),
          };
        }),
      TRIED_ONCE,
    );
  }

  async fetchOffsets(topic: string): Promise<(SeekEntry & { high: string; low: string })[]> {
    checkNames([topic]);
    return offsetsOf(this.#session, topic);
  }

  /** A partition without a record at or after the timestamp has its log end offset. */
  async fetchOffsetsByTimestamp(topic: string, timestamp?: number): Promise<SeekEntry[]> {
    checkNames([topic]);
    return this.#session.run(async (cluster) => {
      const administrator = new Administrator(cluster);
      const latest = await administrator.listOffsets(topic, 'latest');
      // `toTimestampMs` also accepts a string, as messages have it.
      const found =
        timestamp === undefined
          ? latest
          : await administrator.listOffsets(topic, { timestampMs: toTimestampMs(timestamp) });
      return found.map(({ partition, offset }, index) => ({
        partition,
        offset: String(offset >= 0 ? offset : latest[index]!.offset),
      }));
    });
  }

  async deleteRecords({ topic, partitions }: Options<'deleteTopicRecords'>): Promise<void> {
    checkNames([topic]);
    if (!Array.isArray(partitions) || partitions.length === 0)
      throw new KafkaJSNonRetriableError('Invalid partitions');
    await this.#session.run((cluster) =>
      deleteRecords(new Administrator(cluster), topic, partitions),
    );
  }
}

/** Sends one request for each partition, because one leader may refuse while the others delete. */
async function deleteRecords(
  administrator: Administrator,
  topic: string,
  partitions: readonly SeekEntry[],
): Promise<void> {
  // Rejects with UNKNOWN_TOPIC_OR_PARTITION when there is no such topic.
  await administrator.listOffsets(topic, 'latest');
  const failures = await Promise.all(
    partitions.map(async ({ partition, offset }) => {
      try {
        await administrator.deleteRecords([{ topic, partition, offset: Number(offset) }]);
        return [];
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error;
        return [{ partition, offset, error: toKafkaJS(error) }];
      }
    }),
  );
  if (failures.flat().length === 0) return;
  const error = new KafkaJSDeleteTopicRecordsError({ partitions: failures.flat() });
  throw error.retriable ? error : new KafkaJSNonRetriableError(error, { cause: error });
}

export const offsetsOf = <B extends Uint8Array>(
  session: Session<B>,
  topic: string,
): Promise<(SeekEntry & { high: string; low: string })[]> =>
  session.run(async (cluster) => {
    const { partitions } = await cluster.topic(topic);
    const at = (timestamp: number) =>
      withRetries(cluster.host, cluster.retry, () =>
        lookUpOffsets(
          cluster,
          partitions.map(({ partitionIndex }) => ({ topic, partition: partitionIndex, timestamp })),
          false,
        ),
      );
    const [high, low] = await Promise.all([at(LATEST_OFFSET), at(EARLIEST_OFFSET)]);
    return partitions.map(({ partitionIndex: partition }) => {
      const key = partitionKey(topic, partition);
      const end = String(high.get(key)?.offset ?? LATEST_OFFSET);
      return { partition, offset: end, high: end, low: String(low.get(key)?.offset ?? 0) };
    });
  });

function checkNames(names: readonly string[]): void {
  if (!Array.isArray(names))
    throw new KafkaJSNonRetriableError(`Invalid topics array ${String(names)}`);
  const bad = names.find((name) => typeof name !== 'string' || name === '');
  if (bad !== undefined) throw new KafkaJSNonRetriableError(`Invalid topic ${String(bad)}`);
  if (new Set(names).size < names.length)
    throw new KafkaJSNonRetriableError(
      'Invalid topics array, it cannot have multiple entries for the same topic',
    );
}

function checkTopics(topics: readonly ITopicConfig[]): void {
  if (!Array.isArray(topics))
    throw new KafkaJSNonRetriableError(`Invalid topics array ${String(topics)}`);
  checkNames(topics.map(({ topic }) => topic));
  for (const { topic, configEntries } of topics as readonly ITopicConfig[]) {
    if (configEntries === undefined || configEntries === null) continue;
    if (
      !Array.isArray(configEntries) ||
      configEntries.some(
        (entry) => typeof entry?.name !== 'string' || typeof entry.value !== 'string',
      )
    )
      throw new KafkaJSNonRetriableError(
        `Invalid configEntries for topic "${topic}": each needs a name and a value that are strings`,
      );
  }
}

function toNewTopic({
  topic,
  numPartitions,
  replicationFactor,
  replicaAssignment,
  configEntries,
}: ITopicConfig): Parameters<Administrator['createTopic']>[0] {
  const byHand = replicaAssignment !== undefined && replicaAssignment.length > 0;
  return {
    name: topic,
    ...(!byHand && numPartitions !== undefined && { partitions: numPartitions }),
    ...(!byHand && replicationFactor !== undefined && { replicationFactor }),
    ...(byHand && {
      assignments: [...replicaAssignment]
        .sort((a, b) => a.partition - b.partition)
        .map(({ replicas }) => replicas),
    }),
    ...(configEntries && {
      configs: Object.fromEntries(configEntries.map(({ name, value }) => [name, value])),
    }),
  };
}

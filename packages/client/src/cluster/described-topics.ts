/**
 * Creates missing topics with the settings that the application has declared for them with `topic()`, such as the
 * number of partitions. Topics that were declared without settings are left to the broker, which creates them with its
 * defaults.
 */
import { ErrorCode } from '@odradek/protocol/core';
import { loadFunctions } from '../admin/load-functions.ts';
import { configsOf } from '../bus/topic-settings.ts';
import type { TopicCreator, TopicSettings } from '../bus/topic-settings.ts';
import type { Cluster, TopicMetadata } from './cluster.ts';
import { BrokerError } from '../errors/errors.ts';
import { withRetries } from '../errors/retry.ts';

/** A topic from `topic()`, or the part of it that matters here. */
type Described = Parameters<TopicCreator['add']>[0];

/**
 * From now on, `Cluster.metadata` creates this topic with these settings if it may create missing topics. If it is
 * called again for the same name, the new settings replace the old ones. Nothing changes for a topic without settings.
 */
export function noteSettings(cluster: Cluster, topic: Described): void {
  if (topic.keep === undefined && topic.partitions === undefined) return;
  cluster.describedTopics ??= new DescribedTopics(cluster);
  cluster.describedTopics.add(topic);
}

/**
 * Creates a topic as it is described, unless it exists. Resolves with whether this call has created it, as soon as the
 * topic can be used.
 */
export async function ensureTopic(cluster: Cluster, topic: Described): Promise<boolean> {
  const { name, partitions } = topic;
  const found = await withRetries(cluster.host, cluster.retry, () =>
    cluster.metadata({ topics: [name] }),
  );
  if (found.topics[0]?.errorCode === ErrorCode.NONE) return false;
  try {
    const { createTopics } = await loadFunctions(cluster);
    await createTopics(cluster, [{ name, partitions, configs: configsOf(topic) }], false);
    await cluster.topic(name);
    return true;
  } catch (error) {
    // Another program has created the topic in the meantime.
    if (error instanceof BrokerError && error.code === ErrorCode.TOPIC_ALREADY_EXISTS) return false;
    throw error;
  }
}

class DescribedTopics implements TopicCreator {
  readonly #cluster: Cluster;
  readonly #settings = new Map<string, TopicSettings>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  add(topic: Described): void {
    this.#settings.set(topic.name, topic);
  }

  async create(names: readonly string[]): Promise<readonly TopicMetadata[]> {
    const described = names.filter(
      (name) => this.#settings.has(name) && this.#cluster.isMirrored?.(name) !== true,
    );
    if (described.length === 0) return [];
    const { topics } = await this.#cluster.metadata({ topics: described });
    const missing = topics.filter(
      ({ errorCode }) => errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    );
    const codes = await Promise.all(missing.map(({ name }) => this.#create(name!)));
    return missing.flatMap((topic, index) =>
      codes[index] === ErrorCode.NONE ? [] : { ...topic, errorCode: codes[index]! },
    );
  }

  async #create(name: string): Promise<ErrorCode> {
    const settings = this.#settings.get(name)!;
    const topic = { name, partitions: settings.partitions, configs: configsOf(settings) };
    try {
      const { createTopicsOnce } = await loadFunctions(this.#cluster);
      await createTopicsOnce(this.#cluster, [topic], false);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      // Another program has created the topic in the meantime.
      if (error.code !== ErrorCode.TOPIC_ALREADY_EXISTS) return error.code as ErrorCode;
    }
    return ErrorCode.NONE;
  }
}

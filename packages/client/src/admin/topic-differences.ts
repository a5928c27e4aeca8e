/** Compares the settings of an existing topic with those that the application has declared with `topic()`. */
import type { TopicSettings } from '../bus/topic-settings.ts';
import { configsOf } from '../bus/topic-settings.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { describeConfig } from './configs.ts';

/** A setting whose value in an existing topic differs from the value that you gave to `topic()`. */
export interface TopicDifference {
  /** Kafka's configuration key, such as 'cleanup.policy', or 'partitions'. */
  readonly name: string;
  readonly described: string;
  /** Null if the broker does not show the value. */
  readonly actual: string | null;
}

export async function topicDifferences(
  cluster: Cluster,
  topic: TopicSettings & { readonly name: string },
): Promise<readonly TopicDifference[]> {
  const { name, partitions } = topic;
  const described = configsOf(topic);
  const found = await cluster.topic(name);
  const names = Object.keys(described);
  const entries = names.length === 0 ? [] : await describeConfig(cluster, { topic: name }, names);
  const actual = new Map(entries.map((entry) => [entry.name, entry.value]));
  const all = names.map((key) => ({
    name: key,
    described: described[key]!,
    actual: actual.get(key) ?? null,
  }));
  if (partitions !== undefined)
    all.push({
      name: 'partitions',
      described: String(partitions),
      actual: String(found.partitions.length),
    });
  return all.filter((each) => each.described !== each.actual);
}

/**
 * Defines `TopicPartition`, which identifies a partition by its topic and its number. The functions in this file
 * compare partitions for sorting, group them by topic, and create keys for maps.
 */
import { addTo } from '../support/add-to.ts';

/** A partition of a topic. */
export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export const partitionKey = (topic: string, partition: number): string => `${topic}/${partition}`;

export const keyOf = ({ topic, partition }: TopicPartition): string =>
  partitionKey(topic, partition);

export const compareText = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

export const comparePartitions = (a: TopicPartition, b: TopicPartition): number =>
  compareText(a.topic, b.topic) || a.partition - b.partition;

/** Groups partitions by topic: their numbers, or what `ofOne` returns for each. */
export function groupByTopic<T extends TopicPartition, V = number>(
  partitions: Iterable<T>,
  ofOne: (each: T) => V = ({ partition }) => partition as V,
): ReadonlyMap<string, V[]> {
  const topics = new Map<string, V[]>();
  for (const each of partitions) addTo(topics, each.topic, ofOne(each));
  return topics;
}

export const toTopicPartition = ({ topic, partition }: TopicPartition): TopicPartition => ({
  topic,
  partition,
});

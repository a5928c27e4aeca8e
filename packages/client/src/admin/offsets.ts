/**
 * Looks up offsets for the admin client: the first offset of a partition, its end offset, or the offset of the first
 * record at or after a given time.
 */
import type { Cluster } from '../cluster/cluster.ts';
import { lookUpOffsets, timestampOf } from '../consumer/offset-lookup.ts';
import type { StartingAt } from '../consumer/partition-state.ts';
import { comparePartitions, partitionKey } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { withRetries } from '../errors/retry.ts';

/** An offset in a partition. */
export interface PartitionOffset extends TopicPartition {
  readonly offset: number;
}

export async function listTopicOffsets(
  cluster: Cluster,
  topic: string,
  at: StartingAt,
  partitions?: readonly number[],
): Promise<readonly PartitionOffset[]> {
  const wanted =
    partitions ?? (await cluster.topic(topic)).partitions.map((each) => each.partitionIndex);
  const asked = wanted.map((partition) => ({ topic, partition, timestamp: timestampOf(at) }));
  const found = await withRetries(cluster.host, cluster.retry, () =>
    lookUpOffsets(cluster, asked, undefined),
  );
  return asked.sort(comparePartitions).map(({ partition }) => ({
    topic,
    partition,
    offset: found.get(partitionKey(topic, partition))?.offset ?? -1,
  }));
}

export async function listPartitionOffsets(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  at: StartingAt,
): Promise<readonly PartitionOffset[]> {
  const asked = partitions.map((each) => ({ ...each, timestamp: timestampOf(at) }));
  const found = await withRetries(cluster.host, cluster.retry, () =>
    lookUpOffsets(cluster, asked, undefined),
  );
  return asked.map(({ topic, partition }) => ({
    topic,
    partition,
    offset: found.get(partitionKey(topic, partition))?.offset ?? -1,
  }));
}

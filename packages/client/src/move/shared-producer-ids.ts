/**
 * When topics move from a source cluster to a target cluster (docs/move.md), this module finds the producer ids that
 * are in use in both clusters. The two clusters can give the same id to different producers, because Apache Kafka and
 * older versions of Odradek assign producer ids from 0 upwards. A producer keeps its id when it moves to the target. If
 * another producer there has the same id, the target rejects the records of the moved producer.
 */
import { describeProducers } from '../admin/cluster-info.ts';
import type { Cluster } from '../cluster.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';

export async function sharedProducerIds(
  clusters: readonly [Cluster, Cluster],
  partitions: readonly TopicPartition[],
): Promise<readonly number[]> {
  const [here, there] = await Promise.all(
    clusters.map(async (cluster) => {
      const producers = await describeProducers(cluster, partitions);
      return new Set(producers.map(({ producerId }) => producerId));
    }),
  );
  return [...here!].filter((id) => there!.has(id));
}

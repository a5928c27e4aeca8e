/**
 * Finds the producer ids that are in use in both clusters when topics move from a source cluster to a target cluster
 * (docs/operating/move.md). A producer keeps its id when it switches to the target, and its records are rejected there if another
 * producer already has that id. Such collisions happen because Apache Kafka and older versions of Odradek assign
 * producer ids from 0 upwards.
 */
import { SHARED_PRODUCER_ID } from '@odradek/protocol';
import { describeProducers } from '../admin/cluster-info.ts';
import type { Cluster } from '../cluster/cluster.ts';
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
  // Room servers and moves use the higher ids, and go by the sequence numbers that they find.
  return [...here!].filter((id) => there!.has(id) && id < SHARED_PRODUCER_ID);
}

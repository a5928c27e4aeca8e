/** Asks the cluster for the partitions of a topic and for the state of each replica. */
import type { Admin } from '@odradek/client';

export interface ReplicaFacts {
  readonly nodeId: number;
  readonly isLeader: boolean;
  readonly isInSync: boolean;
  /** The number of records behind the high watermark. Undefined if the broker is offline. */
  readonly lag: number | undefined;
  readonly sizeBytes: number | undefined;
}

export interface PartitionFacts {
  readonly partition: number;
  readonly leaderEpoch: number;
  /** The leader comes first. */
  readonly replicas: readonly ReplicaFacts[];
  /** Undefined if the partition has no leader. */
  readonly logStartOffset: number | undefined;
  readonly logEndOffset: number | undefined;
}

export const gatherPartitions = async (
  admin: Admin,
  topic: string,
): Promise<readonly PartitionFacts[]> => {
  const [{ partitions }, dirs] = await Promise.all([
    admin.describeTopic(topic),
    admin.describeLogDirs(),
  ]);
  const led = partitions
    .filter(({ leaderId }) => leaderId >= 0)
    .map(({ partitionIndex: partition }) => ({ topic, partition }));
  const [starts, ends] = await Promise.all([
    admin.listPartitionOffsets(led, 'earliest'),
    admin.listPartitionOffsets(led, 'latest'),
  ]);
  const at = (list: typeof starts, partition: number): number | undefined =>
    list.find((each) => each.partition === partition)?.offset;
  return partitions
    .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
    .map(({ partitionIndex: partition, leaderId, leaderEpoch, replicaNodes, isrNodes }) => ({
      partition,
      leaderEpoch,
      replicas: replicaNodes
        .map((nodeId) => {
          const replica = dirs
            .find((dir) => dir.nodeId === nodeId)
            ?.partitions.find((each) => each.topic === topic && each.partition === partition);
          return {
            nodeId,
            isLeader: nodeId === leaderId,
            isInSync: isrNodes.includes(nodeId),
            lag: replica?.lag,
            sizeBytes: replica?.sizeBytes,
          };
        })
        .sort((a, b) => Number(b.isLeader) - Number(a.isLeader)),
      logStartOffset: at(starts, partition),
      logEndOffset: at(ends, partition),
    }));
};

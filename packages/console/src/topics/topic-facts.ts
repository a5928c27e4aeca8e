/**
 * Fetches the data for the web console's list of topics, such as the partition count and the size of each topic. All
 * topics are queried together, so the number of requests does not grow with the number of topics.
 */
import type { Admin, TopicMetadata } from '@odradek/client';

export interface TopicFacts {
  readonly name: string;
  readonly isInternal: boolean;
  readonly partitions: number;
  readonly replicationFactor: number;
  /** The number of under-replicated partitions. */
  readonly underReplicated: number;
  readonly leaderless: number;
  /**
   * The number of offsets between the starts and the ends of the logs. It includes transaction markers and records
   * that compaction has removed. Undefined if a partition has no leader.
   */
  readonly records: number | undefined;
  /** The sum over all brokers. */
  readonly sizeBytes: number;
}

const NO_LEADER = -1;

export const gatherTopics = async (admin: Admin): Promise<readonly TopicFacts[]> => {
  const topics = await admin.listTopics();
  const led = topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ leaderId }) => leaderId !== NO_LEADER)
      .map(({ partitionIndex: partition }) => ({ topic: name ?? '', partition })),
  );
  const [starts, ends, dirs] = await Promise.all([
    admin.listPartitionOffsets(led, 'earliest'),
    admin.listPartitionOffsets(led, 'latest'),
    admin.describeLogDirs(),
  ]);
  const records = new Map<string, number>();
  ends.forEach(({ topic, offset }, index) =>
    records.set(topic, (records.get(topic) ?? 0) + offset - starts[index]!.offset),
  );
  const sizes = new Map<string, number>();
  for (const { topic, sizeBytes } of dirs.flatMap(({ partitions }) => partitions))
    sizes.set(topic, (sizes.get(topic) ?? 0) + sizeBytes);
  return topics.map((topic) => factsOf(topic, records, sizes));
};

const factsOf = (
  { name, isInternal, partitions }: TopicMetadata,
  records: ReadonlyMap<string, number>,
  sizes: ReadonlyMap<string, number>,
): TopicFacts => {
  const leaderless = partitions.filter(({ leaderId }) => leaderId === NO_LEADER).length;
  return {
    name: name ?? '',
    isInternal,
    partitions: partitions.length,
    replicationFactor: partitions[0]?.replicaNodes.length ?? 0,
    underReplicated: partitions.filter(
      ({ isrNodes, replicaNodes }) => isrNodes.length < replicaNodes.length,
    ).length,
    leaderless,
    records: leaderless > 0 ? undefined : (records.get(name ?? '') ?? 0),
    sizeBytes: sizes.get(name ?? '') ?? 0,
  };
};

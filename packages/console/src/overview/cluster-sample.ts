/**
 * Takes a sample of the cluster's state with Kafka requests: log end offsets, log sizes and the response times of the
 * brokers. Rates, such as records per second, are calculated from two samples.
 */
import type { Admin, BrokerInfo } from '@odradek/client';

export interface ClusterSample {
  readonly atMs: number;
  readonly brokers: readonly BrokerInfo[];
  readonly topics: readonly TopicSample[];
  /** The number of partitions that are under-replicated or have no leader. */
  readonly underReplicated: number;
  /** The response time of each broker that has answered. */
  readonly responseMs: ReadonlyMap<number, number>;
}

export interface TopicSample {
  readonly name: string;
  readonly partitions: number;
  /** The sum of the log end offsets of all partitions. */
  readonly endOffsets: number;
  /** The size of the leaders' logs. */
  readonly sizeBytes: number;
}

export interface TopicRate {
  readonly name: string;
  readonly recordsPerSecond: number;
  readonly bytesPerSecond: number;
}

export const takeSample = async (admin: Admin): Promise<ClusterSample> => {
  const [{ brokers }, topics, dirs] = await Promise.all([
    admin.describeCluster(),
    admin.listTopics(),
    admin.describeLogDirs(),
  ]);
  const own = topics.filter(({ isInternal }) => !isInternal);
  const led = own.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ leaderId }) => leaderId >= 0)
      .map(({ partitionIndex: partition, leaderId }) => ({
        topic: name ?? '',
        partition,
        leaderId,
      })),
  );
  const ends = await admin.listPartitionOffsets(led, 'latest');
  const atMs = Date.now();
  const endOffsets = new Map<string, number>();
  for (const { topic, offset } of ends)
    endOffsets.set(topic, (endOffsets.get(topic) ?? 0) + offset);
  const leaders = new Set(led.map((each) => `${each.leaderId} ${each.topic} ${each.partition}`));
  const sizes = new Map<string, number>();
  for (const { nodeId, partitions } of dirs)
    for (const { topic, partition, sizeBytes } of partitions)
      if (leaders.has(`${nodeId} ${topic} ${partition}`))
        sizes.set(topic, (sizes.get(topic) ?? 0) + sizeBytes);
  return {
    atMs,
    brokers,
    topics: own.map(({ name, partitions }) => ({
      name: name ?? '',
      partitions: partitions.length,
      endOffsets: endOffsets.get(name ?? '') ?? 0,
      sizeBytes: sizes.get(name ?? '') ?? 0,
    })),
    underReplicated: topics
      .flatMap(({ partitions }) => partitions)
      .filter((it) => it.leaderId < 0 || it.isrNodes.length < it.replicaNodes.length).length,
    responseMs: await probe(admin, brokers),
  };
};

/**
 * Returns the rates of all topics. The topic with the most records per second comes first. The rates of a new topic are
 * 0, and so is the rate of bytes if retention has made the topic smaller.
 */
export const ratesBetween = (before: ClusterSample, now: ClusterSample): readonly TopicRate[] => {
  const seconds = Math.max(0.001, (now.atMs - before.atMs) / 1000);
  const known = new Map(before.topics.map((each) => [each.name, each]));
  return now.topics
    .map(({ name, endOffsets, sizeBytes }) => {
      const was = known.get(name);
      const rate = (is: number, from: number | undefined): number =>
        from === undefined ? 0 : Math.max(0, is - from) / seconds;
      return {
        name,
        recordsPerSecond: rate(endOffsets, was?.endOffsets),
        bytesPerSecond: rate(sizeBytes, was?.sizeBytes),
      };
    })
    .sort((a, b) => b.recordsPerSecond - a.recordsPerSecond || (a.name < b.name ? -1 : 1));
};

const probe = async (
  admin: Admin,
  brokers: readonly BrokerInfo[],
): Promise<ReadonlyMap<number, number>> => {
  const responseMs = new Map<number, number>();
  // One broker after another, so that the requests do not delay each other.
  for (const { nodeId } of brokers) {
    const startMs = performance.now();
    // A small request that only this broker can answer, and that it answers from memory.
    const hasResponded = await admin.describeConfig({ broker: nodeId }, ['broker.id']).then(
      () => true,
      () => false,
    );
    if (hasResponded) responseMs.set(nodeId, performance.now() - startMs);
  }
  return responseMs;
};

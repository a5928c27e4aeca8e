/** Describes the brokers of a cluster, their log directories, and the producers that write to partitions. */
import { describeClusterApi, describeLogDirsApi, describeProducersApi } from './admin-api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { UnsupportedApi } from '../errors/errors.ts';
import { withRetries } from '../errors/retry.ts';
import { groupByTopic } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { check } from './asking.ts';

/** A broker of the cluster. */
export interface BrokerInfo {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

/** The brokers of a cluster. */
export interface ClusterInfo {
  readonly clusterId: string | null;
  readonly controllerId: number;
  readonly brokers: readonly BrokerInfo[];
}

/** A data directory of a broker. */
export interface LogDir {
  readonly nodeId: number;
  readonly path: string;
  /** The size of the volume; -1 when the broker does not report it. */
  readonly totalBytes: number;
  /** The free space of the volume; -1 when the broker does not report it. */
  readonly usableBytes: number;
  readonly partitions: readonly ReplicaSize[];
}

/** The size of one replica of a partition. */
export interface ReplicaSize extends TopicPartition {
  readonly sizeBytes: number;
  /** How many offsets the replica's log is behind the high watermark, as its broker knows it. */
  readonly lag: number;
}

/** A producer that has written to a partition. */
export interface ActiveProducer extends TopicPartition {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly lastSequence: number;
  readonly lastTimestampMs: number;
}

/** Sends DescribeCluster, or Metadata to brokers older than 2.8. */
export const describeCluster = (cluster: Cluster): Promise<ClusterInfo> =>
  withRetries(cluster.host, cluster.retry, async () => {
    try {
      const answer = await cluster.askAny(describeClusterApi, {
        includeClusterAuthorizedOperations: false,
        includeFencedBrokers: false,
      });
      check(answer.errorCode, { api: 'DescribeCluster', detail: answer.errorMessage });
      const brokers = answer.brokers.map(({ brokerId: nodeId, host, port, rack }) => ({
        nodeId,
        host,
        port,
        rack,
      }));
      return { clusterId: answer.clusterId, controllerId: answer.controllerId, brokers };
    } catch (error) {
      if (!(error instanceof UnsupportedApi)) throw error;
    }
    const { clusterId, controllerId, brokers } = await cluster.metadata({ topics: [] });
    return { clusterId, controllerId, brokers };
  });

export const describeLogDirs = (cluster: Cluster): Promise<readonly LogDir[]> =>
  withRetries(cluster.host, cluster.retry, async () => {
    await cluster.metadata({ topics: [] });
    const answers = await Promise.all(
      cluster.nodeIds.map(async (nodeId) => ({
        nodeId,
        answer: await cluster.ask(nodeId, describeLogDirsApi, { topics: null }),
      })),
    );
    return answers.flatMap(({ nodeId, answer }) => {
      check(answer.errorCode, { api: 'DescribeLogDirs' });
      return answer.results.map(({ errorCode, logDir: path, topics, totalBytes, usableBytes }) => {
        check(errorCode, { api: `DescribeLogDirs of ${path}` });
        const partitions = topics.flatMap(({ name, partitions: list }) =>
          list.map(({ partitionIndex: partition, partitionSize: sizeBytes, offsetLag: lag }) => ({
            topic: name,
            partition,
            sizeBytes,
            lag,
          })),
        );
        return { nodeId, path, totalBytes, usableBytes, partitions };
      });
    });
  });

export const describeProducers = (
  cluster: Cluster,
  partitions: readonly TopicPartition[],
): Promise<readonly ActiveProducer[]> =>
  withRetries(cluster.host, cluster.retry, async () => {
    await cluster.metadata({ topics: [...groupByTopic(partitions).keys()] });
    const found: ActiveProducer[] = [];
    for (const { topic, partition } of partitions) {
      const leader = cluster.leaderOf(topic, partition);
      const body = { topics: [{ name: topic, partitionIndexes: [partition] }] };
      const { topics } =
        leader === undefined
          ? await cluster.askAny(describeProducersApi, body)
          : await cluster.ask(leader, describeProducersApi, body);
      for (const answer of topics.flatMap((each) => each.partitions)) {
        check(answer.errorCode, { topic, partition, detail: answer.errorMessage });
        for (const {
          producerId,
          producerEpoch,
          lastSequence,
          lastTimestamp,
        } of answer.activeProducers)
          found.push({
            topic,
            partition,
            producerId,
            producerEpoch,
            lastSequence,
            lastTimestampMs: lastTimestamp,
          });
      }
    }
    return found;
  });

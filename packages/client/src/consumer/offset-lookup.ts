/**
 * Looks up offsets in the logs of partitions. The functions find a log's start offset, its end offset, or the offset
 * for a timestamp. They also find the end offset of a leader epoch (KIP-320).
 */
import { ErrorCode } from '@odradek/protocol/core';
import { addTo } from '../support/add-to.ts';
import { listOffsetsApi, offsetForLeaderEpochApi } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { BrokerError, ClientError, check } from '../errors/errors.ts';
import type { StartingAt } from './partition-state.ts';
import { groupByTopic, keyOf, partitionKey } from './topic-partition.ts';
import type { TopicPartition } from './topic-partition.ts';

const EARLIEST = -2;
const LATEST = -1;

export interface FoundOffset {
  /** -1 when no record is that recent. */
  readonly offset: number;
  readonly leaderEpoch: number;
  /** Of the record that a search by time has found. */
  readonly timestamp: number;
}

export interface EndOfEpoch {
  /** -1 when the leader does not know the epoch. */
  readonly leaderEpoch: number;
  readonly endOffset: number;
  /**
   * The epoch of the leader that was asked, -1 when not known. By the time of its answer, there may be a new leader.
   */
  readonly askedEpoch: number;
}

export const timestampOf = (at: StartingAt): number =>
  at === 'earliest' ? EARLIEST : at === 'latest' ? LATEST : at.timestampMs;

/**
 * Asks once, without retries. With `isReadCommitted` undefined, the request has the replica id -2 (Kafka's debugging
 * consumer): a new leader then answers with the offsets that it knows. Other consumers must wait until the leader knows
 * the high watermark, because they continue reading at the end that it reports.
 */
export async function lookUpOffsets(
  cluster: Cluster,
  wanted: readonly (TopicPartition & { readonly timestamp: number })[],
  isReadCommitted: boolean | undefined,
): Promise<ReadonlyMap<string, FoundOffset>> {
  const found = new Map<string, FoundOffset>();
  await eachLeader(cluster, wanted, async (nodeId, led) => {
    const { topics } = await cluster.ask(nodeId, listOffsetsApi, {
      replicaId: isReadCommitted === undefined ? -2 : -1,
      isolationLevel: isReadCommitted ? 1 : 0,
      topics: [
        ...groupByTopic(led, ({ partition, timestamp }) => ({
          partitionIndex: partition,
          timestamp,
        })),
      ].map(([name, partitions]) => ({ name, partitions })),
      timeoutMs: 0,
    });
    for (const { name, partitions } of topics)
      for (const { partitionIndex, errorCode, offset, leaderEpoch, timestamp } of partitions) {
        checkPartition(cluster, errorCode, name, partitionIndex);
        found.set(partitionKey(name, partitionIndex), { offset, leaderEpoch, timestamp });
      }
  });
  return found;
}

/** Asks once, without retries. */
export async function endsOfEpochs(
  cluster: Cluster,
  wanted: readonly (TopicPartition & { readonly leaderEpoch: number })[],
): Promise<ReadonlyMap<string, EndOfEpoch>> {
  const found = new Map<string, EndOfEpoch>();
  await eachLeader(cluster, wanted, async (nodeId, led) => {
    const asked = new Map(
      led.map((each) => [keyOf(each), cluster.leader(each.topic, each.partition)?.epoch ?? -1]),
    );
    const { topics } = await cluster.ask(nodeId, offsetForLeaderEpochApi, {
      replicaId: -1,
      topics: [
        ...groupByTopic(led, (each) => ({
          partition: each.partition,
          currentLeaderEpoch: asked.get(keyOf(each))!,
          leaderEpoch: each.leaderEpoch,
        })),
      ].map(([topic, partitions]) => ({ topic, partitions })),
    });
    for (const { topic, partitions } of topics)
      for (const { partition, errorCode, leaderEpoch, endOffset } of partitions) {
        checkPartition(cluster, errorCode, topic, partition);
        const key = partitionKey(topic, partition);
        found.set(key, { leaderEpoch, endOffset, askedEpoch: asked.get(key)! });
      }
  });
  return found;
}

function checkPartition(
  cluster: Cluster,
  errorCode: number,
  topic: string,
  partition: number,
): void {
  if (errorCode !== 0) cluster.forgetLeaders(topic);
  check(errorCode, { topic, partition });
}

/** Asks each leader for the partitions that it leads. Looks up unknown leaders first. */
export async function eachLeader<T extends TopicPartition>(
  cluster: Cluster,
  partitions: readonly T[],
  ask: (nodeId: number, led: readonly T[]) => Promise<void>,
): Promise<void> {
  const unknown = partitions.filter(
    ({ topic, partition }) => cluster.leaderOf(topic, partition) === undefined,
  );
  if (unknown.length > 0) await cluster.metadata({ topics: [...groupByTopic(unknown).keys()] });
  const byNode = new Map<number, T[]>();
  for (const each of partitions) {
    const leader = cluster.leaderOf(each.topic, each.partition);
    if (leader === undefined) throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, each);
    addTo(byNode, leader, each);
  }
  try {
    await Promise.all([...byNode].map(([nodeId, led]) => ask(nodeId, led)));
  } catch (error) {
    if (error instanceof ClientError && !(error instanceof BrokerError))
      for (const { topic } of partitions) cluster.forgetLeaders(topic);
    throw error;
  }
}

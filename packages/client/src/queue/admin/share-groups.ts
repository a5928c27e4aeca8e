/**
 * Functions that list, set and delete the start offsets of share groups (KIP-932). A start offset is the position from
 * which a group continues to read a partition.
 */
import { ErrorCode } from '@odradek/protocol';
import type { Cluster } from '../../cluster/cluster.ts';
import { GroupCoordinator } from '../../consumer/group-coordinator.ts';
import { comparePartitions, groupByTopic } from '../../consumer/topic-partition.ts';
import type { TopicPartition } from '../../consumer/topic-partition.ts';
import { withRetries } from '../../errors/retry.ts';
import {
  alterShareGroupOffsetsApi,
  deleteShareGroupOffsetsApi,
  describeShareGroupOffsetsApi,
} from '../../admin/admin-api.ts';
import { check } from '../../admin/asking.ts';
import type { PartitionOffset } from '../../admin/offsets.ts';

/** Where a share group continues in a partition. */
export interface ShareGroupOffset extends TopicPartition {
  /** All earlier messages are finished. Some of the later ones may be finished, too. */
  readonly startOffset: number;
  /** How many messages are not finished; undefined from brokers that do not report it. */
  readonly lag: number | undefined;
}

const UNKNOWN = -1;

export const listShareGroupOffsets = (
  cluster: Cluster,
  groupId: string,
): Promise<readonly ShareGroupOffset[]> => {
  const coordinator = new GroupCoordinator(cluster, groupId);
  return withRetries(cluster.host, cluster.retry, async () => {
    const api = 'DescribeShareGroupOffsets';
    const { groups } = await coordinator.ask(describeShareGroupOffsetsApi, {
      groups: [{ groupId, topics: null }],
    });
    const [group] = groups;
    coordinator.check(
      group?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
      api,
      group?.errorMessage ?? null,
    );
    return group!.topics
      .flatMap(({ topicName: topic, partitions }) =>
        partitions.map(
          ({ partitionIndex: partition, startOffset, lag, errorCode, errorMessage }) => {
            check(errorCode, { topic, partition, detail: errorMessage });
            return { topic, partition, startOffset, lag: lag === UNKNOWN ? undefined : lag };
          },
        ),
      )
      .filter(({ startOffset }) => startOffset !== UNKNOWN)
      .sort(comparePartitions);
  });
};

export const setShareGroupOffsets = (
  cluster: Cluster,
  groupId: string,
  offsets: readonly PartitionOffset[],
): Promise<void> => {
  const coordinator = new GroupCoordinator(cluster, groupId);
  return withRetries(cluster.host, cluster.retry, async () => {
    const { errorCode, errorMessage, responses } = await coordinator.ask(
      alterShareGroupOffsetsApi,
      {
        groupId,
        topics: [
          ...groupByTopic(offsets, ({ partition: partitionIndex, offset: startOffset }) => ({
            partitionIndex,
            startOffset,
          })),
        ].map(([topicName, partitions]) => ({ topicName, partitions })),
      },
    );
    coordinator.check(errorCode, 'AlterShareGroupOffsets', adviceFor(errorCode) ?? errorMessage);
    for (const { topicName: topic, partitions } of responses)
      for (const each of partitions)
        check(each.errorCode, {
          topic,
          partition: each.partitionIndex,
          detail: each.errorMessage,
        });
  });
};

export const deleteShareGroupOffsets = (
  cluster: Cluster,
  groupId: string,
  topics: readonly string[],
): Promise<void> => {
  const coordinator = new GroupCoordinator(cluster, groupId);
  return withRetries(cluster.host, cluster.retry, async () => {
    const { errorCode, errorMessage, responses } = await coordinator.ask(
      deleteShareGroupOffsetsApi,
      { groupId, topics: topics.map((topicName) => ({ topicName })) },
    );
    coordinator.check(errorCode, 'DeleteShareGroupOffsets', adviceFor(errorCode) ?? errorMessage);
    for (const { topicName: topic, errorCode: code, errorMessage: detail } of responses)
      check(code, { topic, detail });
  });
};

const adviceFor = (errorCode: number): string | null =>
  errorCode === ErrorCode.NON_EMPTY_GROUP ? 'the group has members: stop them first' : null;

/**
 * Admin operations that list and delete groups, and read, set and delete their offsets. Offsets can be set only while a
 * group has no members.
 */
import { ErrorCode } from '@odradek/protocol';
import { deleteGroupsApi, listGroupsApi, offsetDeleteApi } from './admin-api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { GroupCoordinator } from '../consumer/group-coordinator.ts';
import type { CommittedOffset, OffsetToCommit } from '../consumer/group-coordinator.ts';
import { comparePartitions, groupByTopic, keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { BrokerError } from '../errors/errors.ts';
import { withRetries } from '../errors/retry.ts';
import { check } from './asking.ts';
import { describeGroup } from './group-description.ts';
import type { GroupType } from './group-description.ts';
import type { PartitionOffset } from './offsets.ts';
import { listShareGroupOffsets } from '../queue/admin/share-groups.ts';

/** A group in a list. */
export interface GroupListing {
  readonly groupId: string;
  /** "consumer" for consumer groups, and "share" for the members of a queue. */
  readonly protocolType: string;
  /** The state of the group, such as 'Stable' or 'Empty'; '' from brokers older than 2.6. */
  readonly state: string;
  /** The type, see `GroupType`; '' from older brokers. */
  readonly type: string;
}

/** Which groups to list. By default, all groups are listed. Older brokers ignore the filter. */
export interface GroupFilter {
  readonly types?: readonly GroupType[];
  /** States such as 'Stable' or 'Empty'. */
  readonly states?: readonly string[];
}

/** How far a group is behind in one partition. */
export interface GroupLag extends TopicPartition {
  /** -1 when nothing is committed. */
  readonly committedOffset: number;
  readonly logEndOffset: number;
  /** How many offsets lie between the committed offset and the end of the log; undefined when nothing is committed. */
  readonly lag: number | undefined;
  /** The member that reads the partition. */
  readonly memberId: string | undefined;
}

/**
 * Looks up the ends of logs. This function is a parameter and not an import: web pages have already loaded its code,
 * and with an import, bundlers would move this code to a separate file.
 */
type EndsOf = (partitions: readonly TopicPartition[]) => Promise<readonly PartitionOffset[]>;

/** Asks all brokers, because each reports only the groups that it coordinates. */
export const listGroups = (
  cluster: Cluster,
  { types: typesFilter = [], states: statesFilter = [] }: GroupFilter = {},
): Promise<readonly GroupListing[]> =>
  withRetries(cluster.host, cluster.retry, async () => {
    await cluster.metadata({ topics: [] });
    const answers = await Promise.all(
      cluster.nodeIds.map((nodeId) =>
        cluster.ask(nodeId, listGroupsApi, { statesFilter, typesFilter }),
      ),
    );
    return answers
      .flatMap(({ errorCode, groups }) => {
        check(errorCode, { api: 'ListGroups' });
        return groups.map(({ groupId, protocolType, groupState: state, groupType: type }) => ({
          groupId,
          protocolType,
          state,
          type,
        }));
      })
      .sort((a, b) => (a.groupId < b.groupId ? -1 : 1));
  });

export const listGroupOffsets = async (
  cluster: Cluster,
  groupId: string,
): Promise<readonly CommittedOffset[]> =>
  [...(await new GroupCoordinator(cluster, groupId).committed(null, false)).values()].sort(
    comparePartitions,
  );

export async function groupLag(
  cluster: Cluster,
  groupId: string,
  endsOf: EndsOf,
): Promise<readonly GroupLag[]> {
  const { type, members } = await describeGroup(cluster, groupId);
  if (type === 'share') return queueLag(cluster, groupId, endsOf);
  const offsets = await new GroupCoordinator(cluster, groupId).committed(null, false);
  const owners = new Map(
    members.flatMap(({ memberId, assignment }) =>
      assignment.map((each) => [keyOf(each), memberId] as const),
    ),
  );
  const partitions = new Map<string, TopicPartition>();
  for (const each of [...offsets.values(), ...members.flatMap(({ assignment }) => assignment)])
    partitions.set(keyOf(each), { topic: each.topic, partition: each.partition });
  const ends = byPartition(await endsOf([...partitions.values()]));
  return [...partitions]
    .sort(([, a], [, b]) => comparePartitions(a, b))
    .map(([key, topicPartition]) => {
      const committedOffset = offsets.get(key)?.offset ?? -1;
      const logEndOffset = ends.get(key) ?? -1;
      return {
        ...topicPartition,
        committedOffset,
        logEndOffset,
        lag: committedOffset < 0 ? undefined : Math.max(0, logEndOffset - committedOffset),
        memberId: owners.get(key),
      };
    });
}

/** `memberId` is undefined, because several members of a share group can read a partition. */
async function queueLag(
  cluster: Cluster,
  groupId: string,
  endsOf: EndsOf,
): Promise<readonly GroupLag[]> {
  const offsets = await listShareGroupOffsets(cluster, groupId);
  const ends = byPartition(await endsOf(offsets));
  return offsets.map(({ topic, partition, startOffset, lag }) => {
    const logEndOffset = ends.get(keyOf({ topic, partition })) ?? -1;
    return {
      topic,
      partition,
      committedOffset: startOffset,
      logEndOffset,
      lag: lag ?? Math.max(0, logEndOffset - startOffset),
      memberId: undefined,
    };
  });
}

const byPartition = (offsets: readonly PartitionOffset[]): ReadonlyMap<string, number> =>
  new Map(offsets.map((each) => [keyOf(each), each.offset]));

export const setGroupOffsets = (
  cluster: Cluster,
  groupId: string,
  offsets: readonly OffsetToCommit[],
): Promise<void> => new GroupCoordinator(cluster, groupId).commit(offsets);

export const deleteGroup = (cluster: Cluster, groupId: string): Promise<void> => {
  const coordinator = new GroupCoordinator(cluster, groupId);
  return withRetries(cluster.host, cluster.retry, async () => {
    const { results } = await coordinator.ask(deleteGroupsApi, { groupsNames: [groupId] });
    for (const { errorCode } of results)
      coordinator.check(
        errorCode,
        'DeleteGroups',
        errorCode === ErrorCode.NON_EMPTY_GROUP ? 'the group has members: stop them first' : null,
      );
  });
};

export const deleteGroupOffsets = (
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<void> => {
  const coordinator = new GroupCoordinator(cluster, groupId);
  return withRetries(cluster.host, cluster.retry, async () => {
    const { errorCode, topics } = await coordinator.ask(offsetDeleteApi, {
      groupId,
      topics: [...groupByTopic(partitions)].map(([name, list]) => ({
        name,
        partitions: list.map((partitionIndex) => ({ partitionIndex })),
      })),
    });
    coordinator.check(errorCode, 'OffsetDelete');
    for (const { name, partitions: answered } of topics)
      for (const { partitionIndex, errorCode: code } of answered)
        if (code !== ErrorCode.NONE)
          throw new BrokerError(code, { topic: name, partition: partitionIndex });
  });
};

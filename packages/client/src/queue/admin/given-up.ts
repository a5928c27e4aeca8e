/** Lists the messages that a share group has given up. */
import { ErrorCode, GiveUpReason } from '@odradek/protocol';
import type { DescribeShareGroupOffsetsResponse } from '@odradek/protocol';
import type { Cluster } from '../../cluster/cluster.ts';
import { GroupCoordinator } from '../../consumer/group-coordinator.ts';
import { comparePartitions, keyOf } from '../../consumer/topic-partition.ts';
import type { TopicPartition } from '../../consumer/topic-partition.ts';
import { withRetries } from '../../errors/retry.ts';
import { describeShareGroupOffsetsApi } from '../../admin/admin-api.ts';
import { check } from '../../admin/asking.ts';
import type { PartitionOffset } from '../../admin/offsets.ts';

/**
 * Why a share group has given up a message: its last attempt has failed, a member has rejected it, or it was deleted
 * from the topic before a member had processed it.
 */
export type GivenUpReason = 'deliveryLimit' | 'rejected' | 'deleted';

/** Consecutive messages of a partition that were given up. */
export interface GivenUpMessages extends TopicPartition {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly reason: GivenUpReason;
  /** How many attempts they have had. */
  readonly deliveryCount: number;
  /** When the last of them was given up. Undefined for deleted messages that no member has asked for since. */
  readonly timestampMs: number | undefined;
}

/** How many messages of a partition were given up for each reason, since the group's offset was last set. */
export interface GivenUpCounts extends TopicPartition {
  readonly deliveryLimit: number;
  readonly rejected: number;
  /** Counts offsets, so it includes the markers of transactions. */
  readonly deleted: number;
  /** Further messages that are given up, but are not in the dead-letter topic yet. */
  readonly waiting: number;
}

/** What a share group has given up. */
export interface GivenUp {
  /** False for Apache Kafka and earlier versions of Odradek, which keep no count. Then only `deleted` can be above 0. */
  readonly isCounted: boolean;
  /** The group's `errors.deadletterqueue.topic.name`. */
  readonly deadLetterTopic: string | undefined;
  /** Why the configuration does not let the broker write to that topic. */
  readonly deadLetterProblem: string | undefined;
  /** Sorted by topic and partition. */
  readonly partitions: readonly GivenUpCounts[];
  /** The last 20 entries for each partition and reason, sorted by topic, partition and offset. */
  readonly latest: readonly GivenUpMessages[];
}

type Described = TopicPartition &
  DescribeShareGroupOffsetsResponse['groups'][number]['topics'][number]['partitions'][number];
type OffsetsOf = (
  partitions: readonly TopicPartition[],
  at: 'earliest' | 'latest',
) => Promise<readonly PartitionOffset[]>;

const REASONS = [
  [GiveUpReason.DELIVERY_LIMIT, 'deliveryLimit'],
  [GiveUpReason.REJECTED, 'rejected'],
  [GiveUpReason.DELETED, 'deleted'],
] as const;

export async function listGivenUp(
  cluster: Cluster,
  groupId: string,
  offsetsOf: OffsetsOf,
): Promise<GivenUp> {
  const { deadLetterTopic, deadLetterProblem, described } = await describe(cluster, groupId);
  const [starts, ends] = await Promise.all(
    (['earliest', 'latest'] as const).map(
      async (at) => new Map((await offsetsOf(described, at)).map((it) => [keyOf(it), it.offset])),
    ),
  );
  const all = described.map((it) => givenUpIn(it, starts!.get(keyOf(it))!, ends!.get(keyOf(it))!));
  return {
    isCounted: deadLetterTopic !== null,
    deadLetterTopic: deadLetterTopic || undefined,
    deadLetterProblem: deadLetterProblem || undefined,
    partitions: all.map(({ counts }) => counts),
    latest: all.flatMap(({ latest }) => latest),
  };
}

const describe = (cluster: Cluster, groupId: string) => {
  const coordinator = new GroupCoordinator(cluster, groupId);
  return withRetries(cluster.host, cluster.retry, async () => {
    const { groups } = await coordinator.ask(describeShareGroupOffsetsApi, {
      groups: [{ groupId, topics: null }],
      includeGivenUp: true,
    });
    const [group] = groups;
    const errorCode = group?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
    coordinator.check(errorCode, 'DescribeShareGroupOffsets', group?.errorMessage ?? null);
    const described: readonly Described[] = group!.topics
      .flatMap(({ topicName: topic, partitions }) =>
        partitions.map((it) => {
          check(it.errorCode, { topic, partition: it.partitionIndex, detail: it.errorMessage });
          return { ...it, topic, partition: it.partitionIndex };
        }),
      )
      .filter(({ startOffset }) => startOffset >= 0)
      .sort(comparePartitions);
    return { ...group!, described };
  });
};

function givenUpIn(
  { topic, partition, startOffset, lag, givenUp, archivingCount }: Described,
  logStartOffset: number,
  logEndOffset: number,
): { readonly counts: GivenUpCounts; readonly latest: readonly GivenUpMessages[] } {
  const counts = { deliveryLimit: 0, rejected: 0, deleted: 0 };
  const latest: GivenUpMessages[] = [];
  for (const [code, reason] of REASONS) {
    const found = givenUp.find((it) => it.reason === code);
    counts[reason] = found?.count ?? 0;
    latest.push(...(found?.latest ?? []).map((it) => ({ topic, partition, ...it, reason })));
  }
  // The partition's leader notes deleted messages only when a member fetches, and a group may have no members.
  if (logStartOffset > startOffset) {
    const finished = lag < 0 ? 0 : Math.max(0, logEndOffset - startOffset - lag);
    counts.deleted += Math.max(1, logStartOffset - startOffset - finished);
    latest.push({
      ...{ topic, partition, firstOffset: startOffset, lastOffset: logStartOffset - 1 },
      ...{ reason: 'deleted', deliveryCount: 0, timestampMs: undefined },
    });
  }
  return {
    counts: { topic, partition, ...counts, waiting: archivingCount },
    latest: latest.sort((a, b) => a.firstOffset - b.firstOffset),
  };
}

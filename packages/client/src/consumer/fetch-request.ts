/**
 * Builds a Fetch request. In a fetch session, the request names a partition only if the partition was added or removed
 * since the previous request, or if its fetch offset or leader epoch has changed. Without a session, the request names
 * all partitions.
 */
import { ZERO_UUID } from '@odradek/protocol/core';
import type { Input, Uuid, fetchRequest } from '@odradek/protocol';
import type { ConsumerSettings } from './consumer-options.ts';
import { FetchSession } from './fetch-session.ts';
import type { FetchPartition } from './fetch-session.ts';
import type { PartitionState } from './partition-state.ts';
import { groupByTopic } from './topic-partition.ts';

export function nextFetch(
  session: FetchSession | undefined,
  states: readonly PartitionState[],
  settings: ConsumerSettings,
  maxWaitMs: number,
  answerPartsMs = 0,
): Input<typeof fetchRequest> {
  const { minBytes, fetchMaxBytes, partitionMaxBytes, isolation, rackId } = settings;
  const wanted = states.map(({ topic, topicId, partition, fetchOffset, checkedEpoch = -1 }) => ({
    topic,
    topicId,
    partition,
    offset: fetchOffset,
    leaderEpoch: checkedEpoch,
  }));
  const { sessionId, sessionEpoch, changed, forgotten } =
    session?.next(wanted) ?? FetchSession.none(wanted);
  return {
    maxWaitMs,
    minBytes,
    maxBytes: fetchMaxBytes,
    isolationLevel: isolation === 'read_committed' ? 1 : 0,
    sessionId,
    sessionEpoch,
    topics: [...groupByTopic(changed, itself)].map(([topic, all]) => ({
      topic,
      topicId: idOf(all),
      partitions: all.map(({ partition, offset, leaderEpoch }) => ({
        partition,
        fetchOffset: offset,
        currentLeaderEpoch: leaderEpoch,
        partitionMaxBytes,
      })),
    })),
    forgottenTopicsData: [...groupByTopic(forgotten, itself)].map(([topic, all]) => ({
      topic,
      topicId: idOf(all),
      partitions: all.map(({ partition }) => partition),
    })),
    rackId,
    answerPartsMs,
  };
}

const itself = (each: FetchPartition): FetchPartition => each;

/** The zero id if the request identifies topics by name. */
const idOf = (all: readonly FetchPartition[]): Uuid => (all[0]!.topicId ?? ZERO_UUID) as Uuid;

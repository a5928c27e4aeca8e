/**
 * Answers the fetches of followers in a simulated cluster that has only one partition. If there are no new records, the
 * response is sent when records arrive, or when the maximum wait time of the fetch is over.
 */
import { joinedCopy } from '@odradek/ports/joined';
import {
  ErrorCode,
  leaderEpoch,
  nodeId,
  offset,
  type Body,
  type FetchResponse,
  type fetchResponse,
} from '@odradek/protocol';
import type { PartitionRead, PartitionReplica, ReadRequest } from '@odradek/replication';
import type { SimClock } from './sim-clock.ts';
import type { FetchInput } from './sim-cluster.ts';

type PartitionAnswer = FetchResponse['responses'][number]['partitions'][number];

export const serveFetch = async (
  replica: PartitionReplica,
  request: FetchInput,
  clock: SimClock,
  isOver: () => boolean,
): Promise<FetchResponse> => {
  const topic = request.topics[0];
  const asked = topic?.partitions[0];
  const answer = (partitions: readonly PartitionAnswer[]): FetchResponse => ({
    throttleTimeMs: 0,
    errorCode: ErrorCode.NONE,
    sessionId: 0,
    responses:
      partitions.length === 0
        ? []
        : [{ topic: replica.topic, topicId: topic!.topicId!, partitions }],
    nodeEndpoints: [],
    isPart: false,
    clusterContact: 0,
  });
  if (asked === undefined) return answer([]);
  const { replicaState } = request;
  const readRequest = (isRepeat: boolean): ReadRequest => ({
    fetchOffset: offset(asked.fetchOffset),
    currentLeaderEpoch: asked.currentLeaderEpoch ?? -1,
    lastFetchedEpoch: asked.lastFetchedEpoch ?? -1,
    maxBytes: asked.partitionMaxBytes,
    atLeastOneBatch: true,
    isolation: 'readUncommitted',
    replica: {
      nodeId: nodeId(replicaState!.replicaId ?? -1),
      brokerEpoch: replicaState!.replicaEpoch ?? -1,
      logStartOffset: offset(asked.logStartOffset ?? 0),
      isRepeat,
    },
  });
  const first = await replica.read(readRequest(false));
  const isDone = first.errorCode !== ErrorCode.NONE || first.sizeBytes > 0 || first.divergingEpoch;
  if (isDone || isOver()) return answer([answerOf(first)]);
  await untilMore(replica, clock, request.maxWaitMs);
  return answer([answerOf(await replica.read(readRequest(true)))]);
};

const untilMore = (replica: PartitionReplica, clock: SimClock, maxWaitMs: number): Promise<void> =>
  new Promise((resolve) => {
    const done = (): void => {
      clock.clearTimeout(timer);
      replica.unwatch(done);
      resolve();
    };
    const timer = clock.setTimeout(done, maxWaitMs);
    replica.watch(done, { ofAppends: true });
  });

const answerOf = (
  read: PartitionRead,
): Body<typeof fetchResponse>['responses'][number]['partitions'][number] => ({
  partitionIndex: 0,
  errorCode: read.errorCode,
  highWatermark: read.highWatermark,
  lastStableOffset: read.lastStableOffset,
  logStartOffset: read.logStartOffset,
  divergingEpoch: read.divergingEpoch ?? { epoch: -1, endOffset: -1 },
  currentLeader: { leaderId: -1, leaderEpoch: leaderEpoch(-1) },
  snapshotId: { endOffset: -1, epoch: -1 },
  abortedTransactions: null,
  preferredReadReplica: -1,
  records: joinedCopy(read.records),
});

/** Builds the responses to fetch requests. */
import {
  ErrorCode,
  ZERO_UUID,
  type Body,
  type Input,
  type Uuid,
  type fetchRequest,
  type fetchResponse,
} from '@odradek/protocol';
import type { FetchTarget, SessionPartition } from '../fetch/fetch-session.ts';
import type { SessionContext } from '../fetch/fetch-sessions.ts';
import type { GatheredRead } from '../fetch/gather.ts';
import type { FetchServices } from '../services.ts';
import { currentLeader, isWrongBroker, type CurrentLeader } from './current-leader.ts';

export type FetchResponse = Input<typeof fetchResponse>;
type PartitionResponse = FetchResponse['responses'][number]['partitions'][number];

/** Since this version requests identify topics by id (KIP-516). */
export const TOPIC_ID_VERSION = 13;
export const SESSION_VERSION_MIN = 7;
/** Older clients do not treat KAFKA_STORAGE_ERROR as retriable. */
const STORAGE_ERROR_VERSION_MIN = 6;
/** The session id of requests without a session. */
export const NO_SESSION = 0;

export const buildFetchResponse = (
  broker: FetchServices,
  context: SessionContext,
  partitions: readonly SessionPartition[] | undefined,
  targets: readonly FetchTarget[],
  reads: readonly GatheredRead[],
  apiVersion: number,
  isReplica: boolean,
): FetchResponse => {
  const session =
    context.kind === 'incremental'
      ? context.session
      : context.kind === 'full'
        ? broker.fetchSessions.begin(targets, apiVersion >= TOPIC_ID_VERSION)
        : undefined;
  const sessionId = session?.id ?? NO_SESSION;
  if (context.kind === 'incremental' && context.session.nextEpoch !== context.nextEpoch) {
    // Another request of the session arrived while this one waited, so the client does not expect this response any
    // more.
    return { errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH, sessionId, responses: [] };
  }
  const known = partitions ?? session?.partitions();
  const responses: { topic: string; topicId: Uuid | null; partitions: PartitionResponse[] }[] = [];
  const byTopic = new Map<string, (typeof responses)[number]>();
  reads.forEach((read, i) => {
    const target = targets[i]!;
    const mustInclude = known === undefined || session!.noteRead(known[i]!, read);
    if (!mustInclude && context.kind === 'incremental') return;
    const key = target.topicId ?? target.topic;
    let topic = byTopic.get(key);
    if (topic === undefined) {
      topic = { topic: target.topic, topicId: target.topicId, partitions: [] };
      byTopic.set(key, topic);
      responses.push(topic);
    }
    topic.partitions.push(partitionResponse(broker, target, read, apiVersion, isReplica));
  });
  return {
    sessionId,
    errorCode: ErrorCode.NONE,
    responses: responses.map((it) => ({ ...it, topicId: it.topicId ?? ZERO_UUID })),
  };
};

/** A response without a session for a single partition. */
export const responseWith = (
  broker: FetchServices,
  target: FetchTarget,
  read: GatheredRead,
  apiVersion: number,
): FetchResponse => ({
  errorCode: ErrorCode.NONE,
  sessionId: NO_SESSION,
  responses: [
    {
      topic: target.topic,
      topicId: target.topicId ?? ZERO_UUID,
      partitions: [partitionResponse(broker, target, read, apiVersion, false)],
    },
  ],
});

/** For a client that is over its quota, or whose login has ended. It gets no records, and the session does not change. */
export const throttledResponse = (
  context: SessionContext,
  throttleTimeMs: number,
): FetchResponse => {
  const session = context.kind === 'incremental' ? context.session : undefined;
  const isOutdated = context.kind === 'incremental' && session?.nextEpoch !== context.nextEpoch;
  return {
    throttleTimeMs,
    errorCode: isOutdated ? ErrorCode.INVALID_FETCH_SESSION_EPOCH : ErrorCode.NONE,
    sessionId: session?.id ?? NO_SESSION,
    responses: [],
  };
};

export const leadersIn = ({ responses }: FetchResponse): readonly CurrentLeader[] => {
  const leaders: CurrentLeader[] = [];
  for (const { partitions } of responses)
    for (const { currentLeader: leader } of partitions)
      if (leader !== undefined) leaders.push(leader as CurrentLeader);
  return leaders;
};

const partitionResponse = (
  broker: FetchServices,
  target: FetchTarget,
  read: GatheredRead,
  apiVersion: number,
  isReplica: boolean,
): PartitionResponse => {
  if (read.errorCode !== ErrorCode.NONE) {
    const error = errorResponse(broker, target, read.errorCode, apiVersion);
    // A follower whose offset does not exist any more continues at the leader's log start offset.
    return isReplica && read.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE
      ? { ...error, highWatermark: read.highWatermark, logStartOffset: read.logStartOffset }
      : error;
  }
  const response: PartitionResponse = {
    partitionIndex: target.partition,
    errorCode: ErrorCode.NONE,
    highWatermark: read.highWatermark,
    lastStableOffset: read.lastStableOffset,
    logStartOffset: read.logStartOffset,
    abortedTransactions: read.abortedTransactions,
    records: read.records,
  };
  if (read.divergingEpoch !== undefined)
    return { ...response, divergingEpoch: read.divergingEpoch };
  return read.preferredReadReplica === undefined
    ? response
    : { ...response, preferredReadReplica: read.preferredReadReplica };
};

/** An error response contains no offsets, as in Kafka. */
const errorResponse = (
  broker: FetchServices,
  target: FetchTarget,
  errorCode: ErrorCode,
  apiVersion: number,
): PartitionResponse => {
  const response: PartitionResponse = {
    partitionIndex: target.partition,
    errorCode,
    highWatermark: -1,
    lastStableOffset: -1,
    logStartOffset: -1,
    abortedTransactions: null,
    records: [],
  };
  switch (errorCode) {
    case ErrorCode.KAFKA_STORAGE_ERROR:
      return apiVersion < STORAGE_ERROR_VERSION_MIN
        ? { ...response, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }
        : response;
    default: {
      const { topicId, topic, partition } = target;
      const leader = isWrongBroker(errorCode)
        ? currentLeader(broker, topicId, topic, partition)
        : undefined;
      return leader === undefined ? response : { ...response, currentLeader: leader };
    }
  }
};

/**
 * A client that fetches as a replica could advance the high watermark (CVE-2018-1288). Replicas use separate
 * connections between brokers.
 */
export const refuseReplica = (
  request: Body<typeof fetchRequest>,
  apiVersion: number,
): FetchResponse => ({
  errorCode:
    apiVersion >= SESSION_VERSION_MIN ? ErrorCode.CLUSTER_AUTHORIZATION_FAILED : ErrorCode.NONE,
  sessionId: NO_SESSION,
  responses:
    apiVersion >= SESSION_VERSION_MIN
      ? []
      : request.topics.map((topic) => ({
          topic: topic.topic,
          topicId: topic.topicId,
          partitions: topic.partitions.map((it) => ({
            partitionIndex: it.partition,
            errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
            highWatermark: -1,
            abortedTransactions: null,
            records: [],
          })),
        })),
});

/** Builds and reads the requests and responses that replicate the metadata log: Fetch and FetchSnapshot. */
import {
  ErrorCode,
  leaderEpoch,
  nodeId,
  offset,
  ZERO_UUID,
  type FetchRequest,
  type FetchResponse,
  type FetchSnapshotRequest,
  type FetchSnapshotResponse,
  type LeaderEpoch,
  type NodeId,
  type Offset,
  type Uuid,
} from '@odradek/protocol';
import type { SnapshotId } from '../tree/snapshot.ts';
import {
  METADATA_TOPIC_ID,
  METADATA_TOPIC_NAME,
  NO_NODE,
  PARTITION,
  type LeaderAndEpoch,
} from './messages.ts';

const NO_BYTES = new Uint8Array(0);

/** The replica id of a request that does not fetch records, but only asks for the leader and the high watermark. */
export const PROBE_ID = nodeId(-1);
const ANY_EPOCH = leaderEpoch(-1);

export interface FetchFields {
  readonly clusterId: string | null;
  readonly replicaId: NodeId;
  readonly directoryId: Uuid;
  readonly epoch: LeaderEpoch;
  readonly fetchOffset: Offset;
  readonly lastEpoch: LeaderEpoch;
  readonly highWatermark: Offset;
  readonly maxWaitMs: number;
  readonly maxBytes: number;
}

export function fetchRequestOf(fields: FetchFields): FetchRequest {
  const partition = {
    partition: PARTITION,
    currentLeaderEpoch: fields.epoch,
    fetchOffset: fields.fetchOffset,
    lastFetchedEpoch: fields.lastEpoch,
    logStartOffset: -1,
    partitionMaxBytes: fields.maxBytes,
    replicaDirectoryId: fields.directoryId,
    highWatermark: fields.highWatermark,
  };
  return {
    clusterId: fields.clusterId,
    replicaId: fields.replicaId,
    replicaState: { replicaId: fields.replicaId, replicaEpoch: -1 },
    maxWaitMs: fields.maxWaitMs,
    minBytes: 0,
    maxBytes: fields.maxBytes,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    topics: [{ topic: METADATA_TOPIC_NAME, topicId: METADATA_TOPIC_ID, partitions: [partition] }],
    forgottenTopicsData: [],
    rackId: '',
    answerPartsMs: 0,
    wantsContact: false,
  };
}

/**
 * Asks for the leader and its high watermark. Fetches no records, and the leader does not treat the sender as a
 * replica.
 */
export const probeOf = (clusterId: string | null): FetchRequest =>
  fetchRequestOf({
    clusterId,
    replicaId: PROBE_ID,
    directoryId: ZERO_UUID,
    epoch: ANY_EPOCH,
    fetchOffset: offset(0),
    lastEpoch: leaderEpoch(0),
    highWatermark: offset(0),
    maxWaitMs: 0,
    maxBytes: 0,
  });

/** The sender's id has two fields: one until version 14 of Fetch, the other from version 15 on. */
export const replicaIdOf = ({ replicaId, replicaState }: FetchRequest): NodeId =>
  nodeId(replicaState.replicaId >= 0 ? replicaState.replicaId : replicaId);

export function fetchPartitionOf(request: FetchRequest) {
  const [topic, ...otherTopics] = request.topics;
  const [partition, ...others] = topic?.partitions ?? [];
  if (otherTopics.length + others.length > 0 || partition?.partition !== PARTITION)
    return undefined;
  const isOurs = topic!.topic === METADATA_TOPIC_NAME || topic!.topicId === METADATA_TOPIC_ID;
  return isOurs ? partition : undefined;
}

export interface FetchResponseFields {
  readonly errorCode?: ErrorCode;
  readonly leaderAndEpoch: LeaderAndEpoch;
  readonly highWatermark: Offset;
  readonly logStartOffset: Offset;
  readonly records?: Uint8Array;
  readonly divergingEpoch?: { readonly epoch: number; readonly endOffset: number };
  readonly snapshotId?: SnapshotId;
}

export const fetchErrorOf = (errorCode: ErrorCode): FetchResponse => ({
  throttleTimeMs: 0,
  errorCode,
  sessionId: 0,
  responses: [],
  nodeEndpoints: [],
  isPart: false,
  clusterContact: 0,
});

export function fetchResponseOf(fields: FetchResponseFields): FetchResponse {
  const { leaderAndEpoch, snapshotId } = fields;
  const partition = {
    partitionIndex: PARTITION,
    errorCode: fields.errorCode ?? ErrorCode.NONE,
    highWatermark: fields.highWatermark,
    lastStableOffset: fields.highWatermark,
    logStartOffset: fields.logStartOffset,
    divergingEpoch: fields.divergingEpoch ?? { epoch: -1, endOffset: -1 },
    currentLeader: {
      leaderId: leaderAndEpoch.leaderId ?? NO_NODE,
      leaderEpoch: leaderAndEpoch.epoch,
    },
    snapshotId:
      snapshotId === undefined
        ? { endOffset: -1, epoch: -1 }
        : { endOffset: snapshotId.nextOffset, epoch: snapshotId.epoch },
    abortedTransactions: null,
    preferredReadReplica: -1,
    records: fields.records ?? NO_BYTES,
  };
  return {
    ...fetchErrorOf(ErrorCode.NONE),
    responses: [
      { topic: METADATA_TOPIC_NAME, topicId: METADATA_TOPIC_ID, partitions: [partition] },
    ],
  };
}

export const fetchedPartitionOf = (response: FetchResponse) => response.responses[0]?.partitions[0];

export interface FetchSnapshotFields {
  readonly clusterId: string | null;
  readonly replicaId: NodeId;
  readonly directoryId: Uuid;
  readonly epoch: LeaderEpoch;
  readonly id: SnapshotId;
  readonly position: number;
  readonly maxBytes: number;
}

export function fetchSnapshotRequestOf(fields: FetchSnapshotFields): FetchSnapshotRequest {
  const partition = {
    partition: PARTITION,
    currentLeaderEpoch: fields.epoch,
    snapshotId: { endOffset: fields.id.nextOffset, epoch: fields.id.epoch },
    position: fields.position,
    replicaDirectoryId: fields.directoryId,
  };
  return {
    clusterId: fields.clusterId,
    replicaId: fields.replicaId,
    maxBytes: fields.maxBytes,
    topics: [{ name: METADATA_TOPIC_NAME, partitions: [partition] }],
  };
}

export interface FetchSnapshotResponseFields {
  readonly errorCode?: ErrorCode;
  readonly leaderAndEpoch: LeaderAndEpoch;
  readonly id: SnapshotId;
  readonly sizeBytes?: number;
  readonly position?: number;
  readonly bytes?: Uint8Array;
}

export const fetchSnapshotErrorOf = (errorCode: ErrorCode): FetchSnapshotResponse => ({
  throttleTimeMs: 0,
  errorCode,
  topics: [],
  nodeEndpoints: [],
});

export function fetchSnapshotResponseOf(
  fields: FetchSnapshotResponseFields,
): FetchSnapshotResponse {
  const { leaderAndEpoch, id } = fields;
  const partition = {
    index: PARTITION,
    errorCode: fields.errorCode ?? ErrorCode.NONE,
    snapshotId: { endOffset: id.nextOffset, epoch: id.epoch },
    currentLeader: {
      leaderId: leaderAndEpoch.leaderId ?? NO_NODE,
      leaderEpoch: leaderAndEpoch.epoch,
    },
    size: fields.sizeBytes ?? 0,
    position: fields.position ?? 0,
    unalignedRecords: fields.bytes ?? NO_BYTES,
  };
  return {
    ...fetchSnapshotErrorOf(ErrorCode.NONE),
    topics: [{ name: METADATA_TOPIC_NAME, partitions: [partition] }],
  };
}

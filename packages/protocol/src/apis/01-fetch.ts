/**
 * Defines the request and response of Fetch (API key 1) in versions 4 to 18. Versions from 12 on are flexible.
 *
 * Changes by version:
 *
 * - 4: the isolation level
 * - 7: sessions (KIP-227)
 * - 9: leader epoch fencing (KIP-320)
 * - 11: consumers can fetch from the nearest replica (KIP-392)
 * - 12: the diverging epoch in the response, which shows a follower where to truncate its log
 * - 13: topic ids instead of names (KIP-516)
 * - 15: the broker epoch of the follower (KIP-903)
 * - 17: the directory id of the follower
 * - 18: the high watermark of the follower
 */
import {
  array,
  boolean,
  errorCode,
  int8,
  int32,
  int64,
  records,
  string,
  struct,
  uuid,
} from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { EXTENSION_TAG, leaderIdAndEpoch, nodeEndpoints, throttleTimeMs } from './common-fields.ts';

/** Reads record batches. Consumers, followers and members of the metadata quorum use it. */
export const fetchRequest = /*@__PURE__*/ message(
  { key: 1, name: 'FetchRequest', versions: [4, 18], flexible: 12 },
  () => ({
    clusterId: string({ since: 12, nullable: true, default: null, tag: 0 }),
    /** -1 for a consumer. */
    replicaId: int32({ until: 14, default: -1 }),
    replicaState: struct(
      {
        replicaId: int32({ default: -1 }),
        replicaEpoch: int64({ default: -1 }),
      },
      { since: 15, tag: 1 },
    ),
    maxWaitMs: int32(),
    minBytes: int32(),
    /** The response exceeds this limit if the first batch is larger (KIP-74). */
    maxBytes: int32({ default: 0x7fffffff }),
    /**
     * 0: records up to the high watermark. 1: records up to the last stable offset, with a list of aborted
     * transactions.
     */
    isolationLevel: int8({ default: 0 }),
    /** 0 with session epoch -1: no session. 0 with session epoch 0: start a session. */
    sessionId: int32({ since: 7, default: 0 }),
    sessionEpoch: int32({ since: 7, default: -1 }),
    topics: array({
      topic: string({ until: 12 }),
      topicId: uuid({ since: 13 }),
      partitions: array({
        partition: int32(),
        /** -1 disables the check. */
        currentLeaderEpoch: int32({ since: 9, default: -1 }),
        fetchOffset: int64(),
        /** The epoch of the last record of the replica; -1 for a consumer. */
        lastFetchedEpoch: int32({ since: 12, default: -1 }),
        logStartOffset: int64({ since: 5, default: -1 }),
        partitionMaxBytes: int32(),
        replicaDirectoryId: uuid({ since: 17, tag: 0 }),
        highWatermark: int64({ since: 18, default: 2 ** 63, tag: 1 }),
      }),
    }),
    /** Partitions to remove from the session. */
    forgottenTopicsData: array(
      {
        topic: string({ until: 12 }),
        topicId: uuid({ since: 13 }),
        partitions: array(int32()),
      },
      { since: 7 },
    ),
    rackId: string({ since: 11, default: '' }),
    /**
     * An extension of Odradek: for this time, the broker may answer the request in parts. Other brokers ignore the
     * field and answer once.
     */
    answerPartsMs: int32({ since: 12, tag: EXTENSION_TAG, default: 0 }),
    /** An extension of Odradek: asks a gateway for `clusterContact`. */
    wantsContact: boolean({ since: 12, tag: EXTENSION_TAG + 1, default: false }),
  }),
);
export type FetchRequest = Body<typeof fetchRequest>;

/**
 * Errors of the request: FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH and FETCH_SESSION_TOPIC_ID_ERROR. The
 * other errors belong to a partition. OFFSET_OUT_OF_RANGE: the offset is below the start or above the end of the log.
 * FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH: one side has outdated metadata. NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_ID:
 * refresh the metadata. UNSUPPORTED_COMPRESSION_TYPE: the records use zstd, which needs version 10.
 */
export const fetchResponse = /*@__PURE__*/ message(
  { key: 1, name: 'FetchResponse', versions: [4, 18], flexible: 12 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    errorCode: errorCode({ since: 7 }),
    sessionId: int32({ since: 7, default: 0 }),
    responses: array({
      topic: string({ until: 12 }),
      topicId: uuid({ since: 13 }),
      partitions: array({
        partitionIndex: int32(),
        errorCode: errorCode(),
        highWatermark: int64(),
        lastStableOffset: int64({ default: -1 }),
        logStartOffset: int64({ since: 5, default: -1 }),
        /**
         * The largest epoch that the logs of the replica and the leader have in common, and its end offset. The replica
         * must truncate its log to this offset or a lower one.
         */
        divergingEpoch: struct(
          {
            epoch: int32({ default: -1 }),
            endOffset: int64({ default: -1 }),
          },
          { since: 12, tag: 0 },
        ),
        currentLeader: struct(leaderIdAndEpoch(), { since: 12, tag: 1 }),
        /**
         * Only in the metadata quorum: the log no longer has the offset, and the replica must fetch this snapshot
         * instead.
         */
        snapshotId: struct(
          {
            endOffset: int64({ default: -1 }),
            epoch: int32({ default: -1 }),
          },
          { since: 12, tag: 2 },
        ),
        /** Null for isolation level 0. */
        abortedTransactions: array(
          {
            producerId: int64(),
            firstOffset: int64(),
          },
          { nullable: true },
        ),
        preferredReadReplica: int32({ since: 11, default: -1 }),
        /** Record batches. The first one may start below the requested offset, and the last one may be incomplete. */
        records: records({ nullable: true }),
      }),
    }),
    nodeEndpoints: nodeEndpoints({ since: 16, tag: 0 }),
    /** An extension of Odradek: the next response belongs to the same request (`answerPartsMs`). */
    isPart: boolean({ since: 12, tag: EXTENSION_TAG, default: false }),
    /**
     * An extension of Odradek: a number that changes whenever a gateway loses a connection to its cluster. The cluster
     * may then have been restored from a backup, although the client's own connection is still open.
     */
    clusterContact: int32({ since: 12, tag: EXTENSION_TAG + 1, default: 0 }),
  }),
);
export type FetchResponse = Body<typeof fetchResponse>;

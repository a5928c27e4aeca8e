/**
 * Defines the request and response of DescribeQuorum (API key 55) in versions 0 to 2. All versions are flexible.
 *
 * Changes by version:
 *
 * - 1: when each replica last fetched, and when it was last caught up (KIP-836)
 * - 2: the directory ids of replicas, and the addresses of nodes (KIP-853)
 */
import { array, errorCode, int32, int64, string, uuid } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { endpoint, errorMessage } from './common-fields.ts';

/** Returns the state of the metadata quorum and the log end offset of each replica. */
export const describeQuorumRequest = /*@__PURE__*/ message(
  { key: 55, name: 'DescribeQuorumRequest', versions: [0, 2], flexible: 0 },
  () => ({
    topics: array({
      topicName: string(),
      partitions: array({
        partitionIndex: int32(),
      }),
    }),
  }),
);
export type DescribeQuorumRequest = Body<typeof describeQuorumRequest>;

/** Possible errors: NOT_LEADER_OR_FOLLOWER and UNKNOWN_TOPIC_OR_PARTITION. */
export const describeQuorumResponse = /*@__PURE__*/ message(
  { key: 55, name: 'DescribeQuorumResponse', versions: [0, 2], flexible: 0 },
  () => ({
    errorCode: errorCode(),
    errorMessage: errorMessage({ since: 2 }),
    topics: array({
      topicName: string(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: errorCode(),
        errorMessage: errorMessage({ since: 2 }),
        leaderId: int32(),
        leaderEpoch: int32(),
        highWatermark: int64(),
        currentVoters: array(replicaState()),
        observers: array(replicaState()),
      }),
    }),
    nodes: array(
      {
        nodeId: int32(),
        listeners: array(endpoint()),
      },
      { since: 2 },
    ),
  }),
);
export type DescribeQuorumResponse = Body<typeof describeQuorumResponse>;

const replicaState = () => ({
  replicaId: int32(),
  replicaDirectoryId: uuid({ since: 2 }),
  logEndOffset: int64(),
  lastFetchTimestamp: int64({ since: 1, default: -1 }),
  lastCaughtUpTimestamp: int64({ since: 1, default: -1 }),
});

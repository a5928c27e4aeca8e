/**
 * Types for the requests and responses of the group coordinator, derived from the message definitions in the protocol
 * package. In a response, the coordinator may omit any field that has its default value.
 */
import type {
  consumerGroupDescribeResponse,
  deleteGroupsResponse,
  describeGroupsResponse,
  heartbeatResponse,
  Input,
  joinGroupResponse,
  leaveGroupResponse,
  listGroupsResponse,
  offsetCommitResponse,
  offsetDeleteResponse,
  offsetFetchResponse,
  syncGroupResponse,
  txnOffsetCommitResponse,
} from '@odradek/protocol';

export type {
  ConsumerGroupDescribeRequest,
  ConsumerGroupHeartbeatRequest,
  DeleteGroupsRequest,
  DescribeGroupsRequest,
  HeartbeatRequest,
  JoinGroupRequest,
  LeaveGroupRequest,
  ListGroupsRequest,
  OffsetCommitRequest,
  OffsetDeleteRequest,
  OffsetFetchRequest,
  SyncGroupRequest,
  TxnOffsetCommitRequest,
} from '@odradek/protocol';

export type JoinGroupReply = Input<typeof joinGroupResponse>;
export type SyncGroupReply = Input<typeof syncGroupResponse>;
export type HeartbeatReply = Input<typeof heartbeatResponse>;
export type LeaveGroupReply = Input<typeof leaveGroupResponse>;
export type OffsetCommitReply = Input<typeof offsetCommitResponse>;
export type TxnOffsetCommitReply = Input<typeof txnOffsetCommitResponse>;
export type OffsetFetchReply = Input<typeof offsetFetchResponse>;
export type DescribeGroupsReply = Input<typeof describeGroupsResponse>;
export type ConsumerGroupDescribeReply = Input<typeof consumerGroupDescribeResponse>;
export type ListGroupsReply = Input<typeof listGroupsResponse>;
export type DeleteGroupsReply = Input<typeof deleteGroupsResponse>;
export type OffsetDeleteReply = Input<typeof offsetDeleteResponse>;

/** The sender of a request, and the API version. */
export interface RequestContext {
  readonly apiVersion: number;
  /** Empty if the client sent none. */
  readonly clientId: string;
  /** Shown in descriptions of the group. Kafka's format is "/127.0.0.1". */
  readonly clientHost: string;
}

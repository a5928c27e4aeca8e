/**
 * Declares the Kafka APIs that the client uses for consumer groups. They are kept separate from `api.ts` so that a
 * bundler can omit them from the many web pages that do not use groups.
 */
import {
  consumerGroupHeartbeatRequest,
  consumerGroupHeartbeatResponse,
  findCoordinatorRequest,
  findCoordinatorResponse,
  joinGroupRequest,
  joinGroupResponse,
  syncGroupRequest,
  syncGroupResponse,
  heartbeatRequest,
  heartbeatResponse,
  leaveGroupRequest,
  leaveGroupResponse,
  offsetCommitRequest,
  offsetCommitResponse,
  offsetFetchRequest,
  offsetFetchResponse,
} from '@odradek/protocol';
import { api } from '../cluster/api.ts';

export const findCoordinatorApi = /*@__PURE__*/ api(
  findCoordinatorRequest,
  findCoordinatorResponse,
  6,
);
export const joinGroupApi = /*@__PURE__*/ api(joinGroupRequest, joinGroupResponse, 9);
export const syncGroupApi = /*@__PURE__*/ api(syncGroupRequest, syncGroupResponse, 5);
export const heartbeatApi = /*@__PURE__*/ api(heartbeatRequest, heartbeatResponse, 4);
export const leaveGroupApi = /*@__PURE__*/ api(leaveGroupRequest, leaveGroupResponse, 5);
// The client identifies topics by name, but OffsetCommit 10 and OffsetFetch 10 use topic ids.
export const offsetCommitApi = /*@__PURE__*/ api(offsetCommitRequest, offsetCommitResponse, 9);
export const offsetFetchApi = /*@__PURE__*/ api(offsetFetchRequest, offsetFetchResponse, 9);
export const consumerGroupHeartbeatApi = /*@__PURE__*/ api(
  consumerGroupHeartbeatRequest,
  consumerGroupHeartbeatResponse,
  1,
);

/**
 * The Kafka APIs that the client uses for share groups (KIP-932). They are separate from the client's other APIs
 * (api.ts) because most web pages do not use share groups and should not have to load this code.
 */
import {
  shareAcknowledgeRequest,
  shareAcknowledgeResponse,
  shareFetchRequest,
  shareFetchResponse,
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
} from '@odradek/protocol';
import { api } from '../cluster/api.ts';

export const shareGroupHeartbeatApi = /*@__PURE__*/ api(
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
  1,
);
export const shareFetchApi = /*@__PURE__*/ api(shareFetchRequest, shareFetchResponse, 2);
export const shareAcknowledgeApi = /*@__PURE__*/ api(
  shareAcknowledgeRequest,
  shareAcknowledgeResponse,
  2,
);
/** The first version in which a member can renew locks, and can limit the number of records exactly. */
export const RENEWING_VERSION = 2;

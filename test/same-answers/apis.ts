/** Lists the APIs for which the tests compare the responses of Odradek and Apache Kafka. */
import * as wire from '@odradek/protocol';
import type { Input, Message } from '@odradek/protocol';
import { api as common } from '../support/wire-api.ts';
import type { WireClient } from '../support/wire-client.ts';

export const api = {
  ...common,
  heartbeat: { request: wire.heartbeatRequest, response: wire.heartbeatResponse },
  joinGroup: { request: wire.joinGroupRequest, response: wire.joinGroupResponse },
  leaveGroup: { request: wire.leaveGroupRequest, response: wire.leaveGroupResponse },
  syncGroup: { request: wire.syncGroupRequest, response: wire.syncGroupResponse },
  describeGroups: { request: wire.describeGroupsRequest, response: wire.describeGroupsResponse },
  listGroups: { request: wire.listGroupsRequest, response: wire.listGroupsResponse },
  describeConfigs: { request: wire.describeConfigsRequest, response: wire.describeConfigsResponse },
  alterConfigs: { request: wire.alterConfigsRequest, response: wire.alterConfigsResponse },
  incrementalAlterConfigs: {
    request: wire.incrementalAlterConfigsRequest,
    response: wire.incrementalAlterConfigsResponse,
  },
  createPartitions: {
    request: wire.createPartitionsRequest,
    response: wire.createPartitionsResponse,
  },
  deleteGroups: { request: wire.deleteGroupsRequest, response: wire.deleteGroupsResponse },
  offsetDelete: { request: wire.offsetDeleteRequest, response: wire.offsetDeleteResponse },
  addPartitionsToTxn: {
    request: wire.addPartitionsToTxnRequest,
    response: wire.addPartitionsToTxnResponse,
  },
  describeLogDirs: { request: wire.describeLogDirsRequest, response: wire.describeLogDirsResponse },
  describeProducers: {
    request: wire.describeProducersRequest,
    response: wire.describeProducersResponse,
  },
  consumerGroupHeartbeat: {
    request: wire.consumerGroupHeartbeatRequest,
    response: wire.consumerGroupHeartbeatResponse,
  },
  consumerGroupDescribe: {
    request: wire.consumerGroupDescribeRequest,
    response: wire.consumerGroupDescribeResponse,
  },
  shareGroupHeartbeat: {
    request: wire.shareGroupHeartbeatRequest,
    response: wire.shareGroupHeartbeatResponse,
  },
  shareGroupDescribe: {
    request: wire.shareGroupDescribeRequest,
    response: wire.shareGroupDescribeResponse,
  },
  shareFetch: { request: wire.shareFetchRequest, response: wire.shareFetchResponse },
  shareAcknowledge: {
    request: wire.shareAcknowledgeRequest,
    response: wire.shareAcknowledgeResponse,
  },
  describeShareGroupOffsets: {
    request: wire.describeShareGroupOffsetsRequest,
    response: wire.describeShareGroupOffsetsResponse,
  },
  alterShareGroupOffsets: {
    request: wire.alterShareGroupOffsetsRequest,
    response: wire.alterShareGroupOffsetsResponse,
  },
  deleteShareGroupOffsets: {
    request: wire.deleteShareGroupOffsetsRequest,
    response: wire.deleteShareGroupOffsetsResponse,
  },
  listConfigResources: {
    request: wire.listConfigResourcesRequest,
    response: wire.listConfigResourcesResponse,
  },
};

export type ApiName = keyof typeof api;
export type RequestOf<Name extends ApiName> = Input<(typeof api)[Name]['request']>;

export const ask = <Name extends ApiName>(
  client: WireClient,
  name: Name,
  version: number,
  body: RequestOf<Name>,
) =>
  client.request(
    api[name] as { request: Message; response: (typeof api)[Name]['response'] },
    version,
    body as never,
  );

/** Requests that several tests of the gateway send. */
import {
  ZERO_UUID,
  consumerGroupHeartbeatRequest,
  consumerGroupHeartbeatResponse,
  consumerGroupDescribeRequest,
  consumerGroupDescribeResponse,
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
  shareGroupDescribeRequest,
  shareGroupDescribeResponse,
  describeShareGroupOffsetsRequest,
  describeShareGroupOffsetsResponse,
  shareFetchRequest,
  shareFetchResponse,
  type Input,
  type Uuid,
  type fetchRequest,
} from '@odradek/protocol';

export const groupApi = {
  heartbeat: { request: consumerGroupHeartbeatRequest, response: consumerGroupHeartbeatResponse },
  describe: { request: consumerGroupDescribeRequest, response: consumerGroupDescribeResponse },
  shareHeartbeat: { request: shareGroupHeartbeatRequest, response: shareGroupHeartbeatResponse },
  shareDescribe: { request: shareGroupDescribeRequest, response: shareGroupDescribeResponse },
  shareOffsets: {
    request: describeShareGroupOffsetsRequest,
    response: describeShareGroupOffsetsResponse,
  },
  shareFetch: { request: shareFetchRequest, response: shareFetchResponse },
} as const;

/** Reads partition 0. A topic id needs version 13. */
export const fetchOf = (
  topic: { readonly name: string } | { readonly id: Uuid },
  fetchOffset: number,
  maxWaitMs = 0,
): Input<typeof fetchRequest> => ({
  maxWaitMs,
  minBytes: 1,
  topics: [
    {
      topic: 'name' in topic ? topic.name : '',
      topicId: 'id' in topic ? topic.id : ZERO_UUID,
      partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 100_000 }],
    },
  ],
  forgottenTopicsData: [],
});

/** Adds partition 0 of each topic to the share session. */
export const shareFetchOf = (
  groupId: string,
  memberId: string,
  shareSessionEpoch: number,
  topicIds: readonly Uuid[],
  maxWaitMs = 0,
): Input<typeof shareFetchRequest> => ({
  groupId,
  memberId,
  shareSessionEpoch,
  maxWaitMs,
  minBytes: 1,
  maxRecords: 10,
  batchSize: 10,
  topics: topicIds.map((topicId) => ({
    topicId,
    partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }],
  })),
  forgottenTopicsData: [],
});

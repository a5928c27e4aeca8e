/** Builds requests for the tests that compare the responses of Odradek and Apache Kafka. */
import { createNodeCrc32c } from '@odradek/node';
import { buildBatch, utf8Encode, type BatchInput, type Uuid } from '@odradek/protocol';

/** A fixed time, because Kafka's stored answers contain it. */
export const START_MS = Date.UTC(2026, 0, 1);
export const UNKNOWN_ID = '00112233445566778899aabbccddeeff' as Uuid;
export const crc32c = createNodeCrc32c();

export const batch = (values: readonly string[], input: Partial<BatchInput> = {}) =>
  buildBatch({
    records: values.map((value, n) => ({
      timestampMs: START_MS + n,
      key: utf8Encode(`k${n}`),
      value: utf8Encode(value),
    })),
    crc32c,
    ...input,
  });

export const batchWithoutKey = () =>
  buildBatch({ records: [{ timestampMs: START_MS, value: utf8Encode('v') }], crc32c });

export const produceTo = (
  name: string,
  index: number,
  records: Uint8Array | null,
  more: object = {},
) => ({
  acks: -1,
  timeoutMs: 5_000,
  topicData: [{ name, partitionData: [{ index, records }] }],
  ...more,
});

export const fetchFrom = (
  name: string,
  partition: number,
  fetchOffset: number,
  more: object = {},
  ofPartition: object = {},
) => ({
  maxWaitMs: 0,
  minBytes: 0,
  maxBytes: 1_000_000,
  topics: [
    {
      topic: name,
      partitions: [{ partition, fetchOffset, partitionMaxBytes: 1_000_000, ...ofPartition }],
    },
  ],
  ...more,
});

export const topic = (
  name: string,
  numPartitions: number,
  configs: Record<string, string | null> = {},
  replicationFactor = 1,
) => ({
  name,
  numPartitions,
  replicationFactor,
  assignments: [],
  configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
});

export const topics = (...all: readonly object[]) => ({ topics: all, timeoutMs: 10_000 }) as never;

export const join = (more: object = {}) => ({
  groupId: 'g',
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 10_000,
  memberId: '',
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: new Uint8Array(4) }],
  ...more,
});

export const commit = (groupId: string, more: object = {}, ofPartition: object = {}) => ({
  groupId,
  generationIdOrMemberEpoch: -1,
  memberId: '',
  topics: [
    {
      name: 'plain',
      partitions: [
        { partitionIndex: 0, committedOffset: 3, committedMetadata: 'm', ...ofPartition },
      ],
    },
  ],
  ...more,
});

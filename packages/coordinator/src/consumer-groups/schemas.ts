/**
 * Consumer groups (KIP-848) are stored as records in __consumer_offsets. This file defines the schemas of these
 * records. The schemas are the same as in Kafka. Each key begins with an int16 that identifies the kind of record, for
 * example EPOCH_KEY.
 */
import { array, bytes, int8, int32, int64, message, string, uuid } from '@odradek/protocol/schema';

export const EPOCH_KEY = 3;
export const TOPIC_METADATA_KEY = 4;
export const MEMBER_KEY = 5;
export const TARGET_EPOCH_KEY = 6;
export const TARGET_KEY = 7;
export const ASSIGNMENT_KEY = 8;
export const PATTERN_KEY = 16;

/** The version of all values. */
export const VALUE_VERSION = 0;

const groupFields = () => ({ groupId: string() });
const memberFields = () => ({ groupId: string(), memberId: string() });

/** Kinds 3, 4 and 6 have the same key. */
export const groupKey = /*@__PURE__*/ message(
  { name: 'ConsumerGroupKey', versions: [EPOCH_KEY, TARGET_EPOCH_KEY] },
  groupFields,
);
/** Kinds 5, 7 and 8 have the same key. */
export const memberKey = /*@__PURE__*/ message(
  { name: 'ConsumerGroupMemberKey', versions: [MEMBER_KEY, ASSIGNMENT_KEY] },
  memberFields,
);
export const patternKey = /*@__PURE__*/ message(
  { name: 'ConsumerGroupRegularExpressionKey', versions: [PATTERN_KEY, PATTERN_KEY] },
  () => ({ groupId: string(), regularExpression: string() }),
);

const value = { versions: [0, 0], flexible: 0 } as const;

export const epochValue = /*@__PURE__*/ message(
  { name: 'ConsumerGroupMetadataValue', ...value },
  () => ({
    epoch: int32(),
    metadataHash: int64({ tag: 0, default: 0 }),
  }),
);

/** The last part of the value of kind 5. The other parts are in member-value.ts. */
export const classicMemberMetadata = /*@__PURE__*/ message(
  { name: 'ClassicMemberMetadata', ...value },
  () => ({
    sessionTimeoutMs: int32(),
    supportedProtocols: array({ name: string(), metadata: bytes() }),
  }),
);

export const targetEpochValue = /*@__PURE__*/ message(
  { name: 'ConsumerGroupTargetAssignmentMetadataValue', ...value },
  () => ({
    assignmentEpoch: int32(),
    assignmentTimestamp: int64({ tag: 0, default: 0 }),
  }),
);

export const targetValue = /*@__PURE__*/ message(
  { name: 'ConsumerGroupTargetAssignmentMemberValue', ...value },
  () => ({ topicPartitions: array({ topicId: uuid(), partitions: array(int32()) }) }),
);

export const assignmentValue = /*@__PURE__*/ message(
  { name: 'ConsumerGroupCurrentMemberAssignmentValue', ...value },
  () => ({
    memberEpoch: int32(),
    previousMemberEpoch: int32(),
    state: int8(),
    assignedPartitions: array(ownedPartitions()),
    partitionsPendingRevocation: array(ownedPartitions()),
  }),
);

const ownedPartitions = () => ({
  topicId: uuid(),
  partitions: array(int32()),
  /** As long as `partitions`. Null in records of versions before 4.2. */
  assignmentEpochs: array(int32(), { nullable: true, tag: 0, default: null }),
});

export const patternValue = /*@__PURE__*/ message(
  { name: 'ConsumerGroupRegularExpressionValue', ...value },
  () => ({ topics: array(string()), version: int64(), timestamp: int64() }),
);

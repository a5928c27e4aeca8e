/**
 * Defines the schemas of the records that store share groups (KIP-932) in __consumer_offsets. The schemas are the same
 * as in Kafka.
 */
import { array, int8, int32, int64, message, string, uuid } from '@odradek/protocol/schema';

// The kinds of records. Each record's key begins with one of these numbers, as an int16.
export const MEMBER_KEY = 10;
export const EPOCH_KEY = 11;
export const TARGET_EPOCH_KEY = 12;
export const TARGET_KEY = 13;
export const ASSIGNMENT_KEY = 14;
export const PARTITIONS_KEY = 15;

/** The version of all values. */
export const VALUE_VERSION = 0;

/** Kinds 11, 12 and 15 have the same key. */
export const groupKey = /*@__PURE__*/ message(
  { name: 'ShareGroupKey', versions: [EPOCH_KEY, PARTITIONS_KEY] },
  () => ({ groupId: string() }),
);
/** Kinds 10, 13 and 14 have the same key. */
export const memberKey = /*@__PURE__*/ message(
  { name: 'ShareGroupMemberKey', versions: [MEMBER_KEY, ASSIGNMENT_KEY] },
  () => ({ groupId: string(), memberId: string() }),
);

const value = { versions: [0, 0], flexible: 0 } as const;

export const memberValue = /*@__PURE__*/ message(
  { name: 'ShareGroupMemberMetadataValue', ...value },
  () => ({
    rackId: string({ nullable: true }),
    clientId: string(),
    clientHost: string(),
    subscribedTopicNames: array(string()),
  }),
);

export const epochValue = /*@__PURE__*/ message(
  { name: 'ShareGroupMetadataValue', ...value },
  () => ({ epoch: int32(), metadataHash: int64() }),
);

export const targetEpochValue = /*@__PURE__*/ message(
  { name: 'ShareGroupTargetAssignmentMetadataValue', ...value },
  () => ({ assignmentEpoch: int32(), assignmentTimestamp: int64({ tag: 0, default: 0 }) }),
);

const topicPartitions = () => array({ topicId: uuid(), partitions: array(int32()) });

export const targetValue = /*@__PURE__*/ message(
  { name: 'ShareGroupTargetAssignmentMemberValue', ...value },
  () => ({ topicPartitions: topicPartitions() }),
);

export const assignmentValue = /*@__PURE__*/ message(
  { name: 'ShareGroupCurrentMemberAssignmentValue', ...value },
  () => ({
    memberEpoch: int32(),
    previousMemberEpoch: int32(),
    /** Always 0: a member of a share group has everything of its target at once. */
    state: int8(),
    assignedPartitions: topicPartitions(),
  }),
);

const namedPartitions = () =>
  array({ topicId: uuid(), topicName: string(), partitions: array(int32()) });

export const partitionsValue = /*@__PURE__*/ message(
  { name: 'ShareGroupStatePartitionMetadataValue', ...value },
  () => ({
    initializingTopics: namedPartitions(),
    initializedTopics: namedPartitions(),
    deletingTopics: array({ topicId: uuid(), topicName: string() }),
  }),
);

/**
 * Defines the schemas of the records that store committed offsets and classic groups in __consumer_offsets. The schemas
 * are the same as in Kafka, so kafka-dump-log --offsets-decoder can read the records. Each key begins with an int16
 * that contains the kind of the record. Each value begins with an int16 that contains the version of the value's
 * schema.
 */
import { ZERO_UUID } from '@odradek/protocol';
import { array, bytes, int32, int64, message, string, uuid } from '@odradek/protocol/schema';

/** Kinds of records. Kinds from 3 on belong to consumer groups, share groups and streams groups. */
export const LEGACY_OFFSET_COMMIT_KEY = 0;
export const OFFSET_COMMIT_KEY = 1;
export const GROUP_METADATA_KEY = 2;

export const offsetCommitKey = /*@__PURE__*/ message(
  { name: 'OffsetCommitKey', versions: [0, 1] },
  () => ({
    group: string(),
    topic: string(),
    partition: int32(),
  }),
);

/**
 * A committed offset of a group. Only version 1 has an expiration time. It is written if the client requested one
 * (OffsetCommit v2-4).
 */
export const offsetCommitValue = /*@__PURE__*/ message(
  { name: 'OffsetCommitValue', versions: [0, 4], flexible: 4 },
  () => ({
    offset: int64(),
    leaderEpoch: int32({ since: 3, default: -1 }),
    metadata: string(),
    commitTimestamp: int64(),
    expireTimestamp: int64({ since: 1, until: 1, default: -1 }),
    topicId: uuid({ since: 4, tag: 0, default: ZERO_UUID }),
  }),
);

export const groupMetadataKey = /*@__PURE__*/ message(
  { name: 'GroupMetadataKey', versions: [2, 2] },
  () => ({
    group: string(),
  }),
);

/** The last generation of a group with the assignments of its members, or the information that the group is empty. */
export const groupMetadataValue = /*@__PURE__*/ message(
  { name: 'GroupMetadataValue', versions: [0, 4], flexible: 4 },
  () => ({
    protocolType: string(),
    generation: int32(),
    protocol: string({ nullable: true }),
    leader: string({ nullable: true }),
    currentStateTimestamp: int64({ since: 2, default: -1 }),
    members: array({
      memberId: string(),
      groupInstanceId: string({ since: 3, nullable: 3, default: null }),
      clientId: string(),
      clientHost: string(),
      rebalanceTimeout: int32({ since: 1, default: -1 }),
      sessionTimeout: int32(),
      subscription: bytes(),
      assignment: bytes(),
    }),
  }),
);

/** The versions that Kafka 4.2 writes. */
export const OFFSET_COMMIT_VALUE_VERSION = 4;
export const OFFSET_COMMIT_VALUE_VERSION_WITH_EXPIRY = 1;
export const GROUP_METADATA_VALUE_VERSION = 3;

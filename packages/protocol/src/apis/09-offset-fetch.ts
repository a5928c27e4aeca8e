/**
 * Defines the request and response of OffsetFetch (API key 9) in versions 1 to 10. Versions from 6 on are flexible.
 *
 * Changes by version:
 *
 * - 2: a client can send null instead of a list of topics, to get the offsets of all partitions
 * - 7: the field requireStable, for offsets in open transactions (KIP-447)
 * - 8: several groups in one request (KIP-709)
 * - 9: member epochs, for groups with the consumer protocol (KIP-848)
 * - 10: topic ids instead of names
 */
import { array, boolean, errorCode, int32, int64, string, uuid } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { throttleTimeMs } from './common-fields.ts';

/** Returns offsets that OffsetCommit stored. */
export const offsetFetchRequest = /*@__PURE__*/ message(
  { key: 9, name: 'OffsetFetchRequest', versions: [1, 10], flexible: 6 },
  () => ({
    groupId: string({ until: 7 }),
    /** `null` requests all topics. */
    topics: array(
      {
        name: string(),
        partitionIndexes: array(int32()),
      },
      { until: 7, nullable: 2 },
    ),
    groups: array(
      {
        groupId: string(),
        memberId: string({ since: 9, nullable: true, default: null }),
        memberEpoch: int32({ since: 9, default: -1 }),
        /** `null` requests all topics. */
        topics: array(
          {
            name: string({ until: 9 }),
            topicId: uuid({ since: 10 }),
            partitionIndexes: array(int32()),
          },
          { nullable: true },
        ),
      },
      { since: 8 },
    ),
    requireStable: boolean({ since: 7, default: false }),
  }),
);
export type OffsetFetchRequest = Body<typeof offsetFetchRequest>;

/**
 * If no offset is stored, the offset is -1 and there is no error. UNSTABLE_OFFSET_COMMIT: the offset belongs to an open
 * transaction. Other errors: NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, STALE_MEMBER_EPOCH and UNKNOWN_MEMBER_ID.
 */
export const offsetFetchResponse = /*@__PURE__*/ message(
  { key: 9, name: 'OffsetFetchResponse', versions: [1, 10], flexible: 6 },
  () => ({
    throttleTimeMs: throttleTimeMs({ since: 3 }),
    topics: array(
      {
        name: string(),
        partitions: array({
          partitionIndex: int32(),
          committedOffset: int64(),
          committedLeaderEpoch: int32({ since: 5, default: -1 }),
          metadata: string({ nullable: true }),
          errorCode: errorCode(),
        }),
      },
      { until: 7 },
    ),
    errorCode: errorCode({ since: 2, until: 7, default: 0 }),
    groups: array(
      {
        groupId: string(),
        topics: array({
          name: string({ until: 9 }),
          topicId: uuid({ since: 10 }),
          partitions: array({
            partitionIndex: int32(),
            committedOffset: int64(),
            committedLeaderEpoch: int32({ default: -1 }),
            metadata: string({ nullable: true }),
            errorCode: errorCode(),
          }),
        }),
        errorCode: errorCode({ default: 0 }),
      },
      { since: 8 },
    ),
  }),
);
export type OffsetFetchResponse = Body<typeof offsetFetchResponse>;

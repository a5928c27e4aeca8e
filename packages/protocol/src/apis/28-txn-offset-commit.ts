/**
 * Defines the request and response of TxnOffsetCommit (API key 28) in versions 0 to 5. Versions from 3 on are flexible.
 *
 * Changes by version:
 *
 * - 2: leader epochs
 * - 3: the request contains the consumer's member id and generation, and the broker checks both (KIP-447)
 * - 4: the error TRANSACTION_ABORTABLE
 * - 5: the broker adds the group to the transaction (KIP-890)
 */
import { array, errorCode, int16, int32, int64, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { throttleTimeMs } from './common-fields.ts';

/** Stores offsets that take effect when the transaction is committed. */
export const txnOffsetCommitRequest = /*@__PURE__*/ message(
  { key: 28, name: 'TxnOffsetCommitRequest', versions: [0, 5], flexible: 3 },
  () => ({
    transactionalId: string(),
    groupId: string(),
    producerId: int64(),
    producerEpoch: int16(),
    generationId: int32({ since: 3, default: -1 }),
    memberId: string({ since: 3, default: '' }),
    groupInstanceId: string({ since: 3, nullable: true, default: null }),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        committedOffset: int64(),
        committedLeaderEpoch: int32({ since: 2, default: -1 }),
        committedMetadata: string({ nullable: true }),
      }),
    }),
  }),
);
export type TxnOffsetCommitRequest = Body<typeof txnOffsetCommitRequest>;

/**
 * Possible errors: ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, INVALID_PRODUCER_EPOCH,
 * INVALID_TXN_STATE, NOT_COORDINATOR and COORDINATOR_LOAD_IN_PROGRESS.
 */
export const txnOffsetCommitResponse = /*@__PURE__*/ message(
  { key: 28, name: 'TxnOffsetCommitResponse', versions: [0, 5], flexible: 3 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: errorCode(),
      }),
    }),
  }),
);
export type TxnOffsetCommitResponse = Body<typeof txnOffsetCommitResponse>;

/**
 * Defines the request and response of Produce (API key 0) in versions 3 to 13. Versions from 9 on are flexible.
 *
 * Changes by version:
 *
 * - 7: compression with zstd
 * - 10: a response with an error can name the current leader (KIP-951)
 * - 12: the broker adds partitions to the transaction (KIP-890)
 * - 13: topic ids instead of names (KIP-516)
 *
 * Kafka has removed versions 0 to 2, together with the old record formats. Brokers still advertise these versions,
 * because old releases of librdkafka disable compression if the versions are missing (KAFKA-18659).
 */
import {
  array,
  errorCode,
  int16,
  int32,
  int64,
  records,
  string,
  struct,
  uuid,
} from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage, leaderIdAndEpoch, nodeEndpoints, throttleTimeMs } from './common-fields.ts';

/** Appends record batches to partitions. */
export const produceRequest = /*@__PURE__*/ message(
  { key: 0, name: 'ProduceRequest', versions: [3, 13], flexible: 9 },
  () => ({
    transactionalId: string({ nullable: true, default: null }),
    /** 0: no response. 1: the leader has written the records. -1: all in-sync replicas have written them. */
    acks: int16(),
    timeoutMs: int32(),
    topicData: array({
      name: string({ until: 12 }),
      topicId: uuid({ since: 13 }),
      partitionData: array({
        index: int32(),
        /** One record batch in format v2. */
        records: records({ nullable: true }),
      }),
    }),
  }),
);
export type ProduceRequest = Body<typeof produceRequest>;

/**
 * A request with acks=0 has no response. NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_OR_PARTITION (from version 13 on
 * UNKNOWN_TOPIC_ID): refresh the metadata. NOT_ENOUGH_REPLICAS: nothing was written. NOT_ENOUGH_REPLICAS_AFTER_APPEND:
 * written, but not acknowledged. OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_EPOCH: errors of idempotent producers.
 * CORRUPT_MESSAGE, MESSAGE_TOO_LARGE, INVALID_RECORD, INVALID_TIMESTAMP: the batch was refused.
 */
export const produceResponse = /*@__PURE__*/ message(
  { key: 0, name: 'ProduceResponse', versions: [3, 13], flexible: 9 },
  () => ({
    responses: array({
      name: string({ until: 12 }),
      topicId: uuid({ since: 13 }),
      partitionResponses: array({
        index: int32(),
        errorCode: errorCode(),
        baseOffset: int64(),
        /** -1 when the topic uses the timestamps of the producer. */
        logAppendTimeMs: int64({ default: -1 }),
        logStartOffset: int64({ since: 5, default: -1 }),
        /** The records that caused the refusal of the whole batch (KIP-467). */
        recordErrors: array(
          {
            batchIndex: int32(),
            batchIndexErrorMessage: errorMessage(),
          },
          { since: 8 },
        ),
        errorMessage: errorMessage({ since: 8 }),
        currentLeader: struct(leaderIdAndEpoch(), { since: 10, tag: 0 }),
      }),
    }),
    throttleTimeMs: throttleTimeMs(),
    nodeEndpoints: nodeEndpoints({ since: 10, tag: 0 }),
  }),
);
export type ProduceResponse = Body<typeof produceResponse>;

/**
 * Defines the request and response of ListOffsets (API key 2) in versions 1 to 11. Versions from 6 on are flexible.
 *
 * Changes by version:
 *
 * - 4: leader epochs
 * - 7: the timestamp -3, which requests the record with the largest timestamp (KIP-734)
 * - 8, 9 and 11: the timestamps -4 to -6, which are for tiered storage
 * - 10: a timeout in the request
 */
import { array, errorCode, int8, int32, int64, string, struct, uint32 } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { EXTENSION_TAG, throttleTimeMs } from './common-fields.ts';

/** Finds an offset: the earliest, the latest, or the first one at or after a timestamp. */
export const listOffsetsRequest = /*@__PURE__*/ message(
  { key: 2, name: 'ListOffsetsRequest', versions: [1, 11], flexible: 6 },
  () => ({
    /** -1 for a consumer, -2 for a debugging tool. */
    replicaId: int32(),
    isolationLevel: int8({ since: 2 }),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        currentLeaderEpoch: int32({ since: 4, default: -1 }),
        /**
         * -1: the latest offset (the last stable offset at isolation level 1). -2: the earliest offset. -3: the
         * record with the largest timestamp. -4: the earliest offset on this broker. Values from 0 on are timestamps in
         * milliseconds.
         */
        timestamp: int64(),
        /**
         * An extension of Odradek: asks for the `verdict` on a batch that the client has sent (batch-mark.ts). Other
         * brokers ignore the field.
         */
        sent: struct(
          { baseOffset: int64(), count: int32(), mark: uint32() },
          { since: 6, tag: EXTENSION_TAG },
        ),
      }),
    }),
    timeoutMs: int32({ since: 10 }),
  }),
);
export type ListOffsetsRequest = Body<typeof listOffsetsRequest>;

/**
 * If no record matches, the offset is -1 and there is no error. OFFSET_NOT_AVAILABLE: a new leader has no confirmed
 * high watermark yet. Other errors: FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER and
 * UNKNOWN_TOPIC_OR_PARTITION.
 */
export const listOffsetsResponse = /*@__PURE__*/ message(
  { key: 2, name: 'ListOffsetsResponse', versions: [1, 11], flexible: 6 },
  () => ({
    throttleTimeMs: throttleTimeMs({ since: 2 }),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: errorCode(),
        timestamp: int64({ default: -1 }),
        offset: int64({ default: -1 }),
        leaderEpoch: int32({ since: 4, default: -1 }),
        /** An extension of Odradek: the BatchVerdict on the request's `sent`. */
        verdict: int8({ since: 6, tag: EXTENSION_TAG }),
      }),
    }),
  }),
);
export type ListOffsetsResponse = Body<typeof listOffsetsResponse>;

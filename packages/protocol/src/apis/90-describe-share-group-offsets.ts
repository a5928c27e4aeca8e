/**
 * Defines the request and response of DescribeShareGroupOffsets (API key 90) in versions 0 and 1. Both versions are
 * flexible.
 *
 * The response contains the offsets from which share groups deliver records (KIP-932).
 */
import { array, boolean, errorCode, int32, int64, string, uuid } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { EXTENSION_TAG, errorMessage, throttleTimeMs } from './common-fields.ts';
import { givenUp } from './given-up-fields.ts';

export const describeShareGroupOffsetsRequest = /*@__PURE__*/ message(
  { key: 90, name: 'DescribeShareGroupOffsetsRequest', versions: [0, 1], flexible: 0 },
  () => ({
    groups: array({
      groupId: string(),
      topics: array(
        {
          topicName: string(),
          partitions: array(int32()),
        },
        { nullable: true },
      ),
    }),
    /** An extension of Odradek: asks for the fields about records that were given up. */
    includeGivenUp: boolean({ tag: EXTENSION_TAG, default: false }),
  }),
);
export type DescribeShareGroupOffsetsRequest = Body<typeof describeShareGroupOffsetsRequest>;

/** Possible errors: GROUP_ID_NOT_FOUND, NOT_COORDINATOR and GROUP_AUTHORIZATION_FAILED. */
export const describeShareGroupOffsetsResponse = /*@__PURE__*/ message(
  { key: 90, name: 'DescribeShareGroupOffsetsResponse', versions: [0, 1], flexible: 0 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    groups: array({
      groupId: string(),
      topics: array({
        topicName: string(),
        topicId: uuid(),
        partitions: array({
          partitionIndex: int32(),
          startOffset: int64(),
          leaderEpoch: int32(),
          /** -1 if it is not known. */
          lag: int64({ since: 1, default: -1 }),
          errorCode: errorCode(),
          errorMessage: errorMessage(),
          givenUp: givenUp(),
          /** An extension of Odradek: how many records wait until they are written to the dead-letter topic. */
          archivingCount: int64({ tag: EXTENSION_TAG + 1, default: 0 }),
        }),
      }),
      errorCode: errorCode(),
      errorMessage: errorMessage(),
      /** An extension of Odradek: the group's dead-letter topic, or ''. Null if the broker ignores `includeGivenUp`. */
      deadLetterTopic: string({ tag: EXTENSION_TAG, nullable: true, default: null }),
      /** An extension of Odradek: why the dead-letter topic cannot be used, or ''. */
      deadLetterProblem: string({ tag: EXTENSION_TAG + 1, default: '' }),
    }),
  }),
);
export type DescribeShareGroupOffsetsResponse = Body<typeof describeShareGroupOffsetsResponse>;

/**
 * Defines the request and response of ReadShareGroupStateSummary (API key 87) in versions 0 and 1. Both versions are
 * flexible.
 *
 * Brokers send this request to each other. The response contains only a summary of each share partition (KIP-932),
 * mainly its start offset.
 */
import { array, errorCode, int32, int64, string, uuid } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { EXTENSION_TAG, errorMessage } from './common-fields.ts';
import { givenUp } from './given-up-fields.ts';

export const readShareGroupStateSummaryRequest = /*@__PURE__*/ message(
  { key: 87, name: 'ReadShareGroupStateSummaryRequest', versions: [0, 1], flexible: 0 },
  () => ({
    groupId: string(),
    topics: array({
      topicId: uuid(),
      partitions: array({
        partition: int32(),
        leaderEpoch: int32(),
      }),
    }),
  }),
);
export type ReadShareGroupStateSummaryRequest = Body<typeof readShareGroupStateSummaryRequest>;

/** The errors are those of ReadShareGroupState. */
export const readShareGroupStateSummaryResponse = /*@__PURE__*/ message(
  { key: 87, name: 'ReadShareGroupStateSummaryResponse', versions: [0, 1], flexible: 0 },
  () => ({
    results: array({
      topicId: uuid(),
      partitions: array({
        partition: int32(),
        errorCode: errorCode(),
        errorMessage: errorMessage(),
        stateEpoch: int32(),
        leaderEpoch: int32(),
        startOffset: int64(),
        /** The number of records from the start offset on whose delivery is complete, or -1. */
        deliveryCompleteCount: int32({ since: 1, default: -1 }),
        givenUp: givenUp(),
        /** An extension of Odradek: how many records wait until they are written to the dead-letter topic. */
        archivingCount: int64({ tag: EXTENSION_TAG + 1, default: 0 }),
      }),
    }),
  }),
);
export type ReadShareGroupStateSummaryResponse = Body<typeof readShareGroupStateSummaryResponse>;

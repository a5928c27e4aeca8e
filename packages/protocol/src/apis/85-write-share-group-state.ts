/**
 * Defines the request and response of WriteShareGroupState (API key 85) in versions 0 and 1. Both versions are
 * flexible.
 *
 * A share group (KIP-932) has a delivery state for each record, such as available or acknowledged. When these states
 * change, the partition leader sends them to the share coordinator, which stores them. Only brokers send this request.
 */
import { array, errorCode, int16, int32, int64, int8, string, uuid } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage } from './common-fields.ts';
import { givenUp } from './given-up-fields.ts';

export const writeShareGroupStateRequest = /*@__PURE__*/ message(
  { key: 85, name: 'WriteShareGroupStateRequest', versions: [0, 1], flexible: 0 },
  () => ({
    groupId: string(),
    topics: array({
      topicId: uuid(),
      partitions: array({
        partition: int32(),
        stateEpoch: int32(),
        leaderEpoch: int32(),
        startOffset: int64(),
        /** The number of records from the start offset on whose delivery is complete, or -1. */
        deliveryCompleteCount: int32({ since: 1, default: -1 }),
        stateBatches: array({
          firstOffset: int64(),
          lastOffset: int64(),
          /** 0: available. 2: acknowledged. 3: archiving. 4: archived. */
          deliveryState: int8(),
          deliveryCount: int16(),
        }),
        givenUp: givenUp(),
      }),
    }),
  }),
);
export type WriteShareGroupStateRequest = Body<typeof writeShareGroupStateRequest>;

/**
 * Possible errors of each partition: FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, NOT_COORDINATOR and
 * COORDINATOR_LOAD_IN_PROGRESS.
 */
export const writeShareGroupStateResponse = /*@__PURE__*/ message(
  { key: 85, name: 'WriteShareGroupStateResponse', versions: [0, 1], flexible: 0 },
  () => ({
    results: array({
      topicId: uuid(),
      partitions: array({
        partition: int32(),
        errorCode: errorCode(),
        errorMessage: errorMessage(),
      }),
    }),
  }),
);
export type WriteShareGroupStateResponse = Body<typeof writeShareGroupStateResponse>;

/**
 * Defines the request and response of ReadShareGroupState (API key 84) in version 0, which is flexible.
 *
 * Brokers send this request to each other. A partition leader uses the request to read the stored state of share
 * partitions from the share coordinator (KIP-932).
 */
import { array, errorCode, int16, int32, int64, int8, string, uuid } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage } from './common-fields.ts';
import { givenUp } from './given-up-fields.ts';

export const readShareGroupStateRequest = /*@__PURE__*/ message(
  { key: 84, name: 'ReadShareGroupStateRequest', versions: [0, 0], flexible: 0 },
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
export type ReadShareGroupStateRequest = Body<typeof readShareGroupStateRequest>;

/** Possible errors of each partition: FENCED_LEADER_EPOCH, NOT_COORDINATOR and COORDINATOR_LOAD_IN_PROGRESS. */
export const readShareGroupStateResponse = /*@__PURE__*/ message(
  { key: 84, name: 'ReadShareGroupStateResponse', versions: [0, 0], flexible: 0 },
  () => ({
    results: array({
      topicId: uuid(),
      partitions: array({
        partition: int32(),
        errorCode: errorCode(),
        errorMessage: errorMessage(),
        stateEpoch: int32(),
        startOffset: int64(),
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
export type ReadShareGroupStateResponse = Body<typeof readShareGroupStateResponse>;

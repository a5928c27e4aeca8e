/**
 * Defines the request and response of InitializeShareGroupState (API key 83) in version 0, which is flexible.
 *
 * The request tells a share coordinator to create a share group's state for each listed partition (KIP-932). Only
 * brokers send this request.
 */
import { array, errorCode, int32, int64, string, uuid } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage } from './common-fields.ts';

export const initializeShareGroupStateRequest = /*@__PURE__*/ message(
  { key: 83, name: 'InitializeShareGroupStateRequest', versions: [0, 0], flexible: 0 },
  () => ({
    groupId: string(),
    topics: array({
      topicId: uuid(),
      partitions: array({
        partition: int32(),
        stateEpoch: int32(),
        startOffset: int64(),
      }),
    }),
  }),
);
export type InitializeShareGroupStateRequest = Body<typeof initializeShareGroupStateRequest>;

/** Possible errors of each partition: FENCED_STATE_EPOCH, NOT_COORDINATOR and COORDINATOR_LOAD_IN_PROGRESS. */
export const initializeShareGroupStateResponse = /*@__PURE__*/ message(
  { key: 83, name: 'InitializeShareGroupStateResponse', versions: [0, 0], flexible: 0 },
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
export type InitializeShareGroupStateResponse = Body<typeof initializeShareGroupStateResponse>;

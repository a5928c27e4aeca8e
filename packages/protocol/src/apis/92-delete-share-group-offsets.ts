/**
 * Defines the request and response of DeleteShareGroupOffsets (API key 92) in version 0, which is flexible.
 *
 * The request names a share group (KIP-932) and a list of topics, and deletes all of the group's offsets for those
 * topics. The group must be empty.
 */
import { array, errorCode, string, uuid } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage, throttleTimeMs } from './common-fields.ts';

export const deleteShareGroupOffsetsRequest = /*@__PURE__*/ message(
  { key: 92, name: 'DeleteShareGroupOffsetsRequest', versions: [0, 0], flexible: 0 },
  () => ({
    groupId: string(),
    topics: array({
      topicName: string(),
    }),
  }),
);
export type DeleteShareGroupOffsetsRequest = Body<typeof deleteShareGroupOffsetsRequest>;

/** The errors are those of AlterShareGroupOffsets. */
export const deleteShareGroupOffsetsResponse = /*@__PURE__*/ message(
  { key: 92, name: 'DeleteShareGroupOffsetsResponse', versions: [0, 0], flexible: 0 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    errorCode: errorCode(),
    errorMessage: errorMessage(),
    responses: array({
      topicName: string(),
      topicId: uuid(),
      errorCode: errorCode(),
      errorMessage: errorMessage(),
    }),
  }),
);
export type DeleteShareGroupOffsetsResponse = Body<typeof deleteShareGroupOffsetsResponse>;

/**
 * Defines the request and response of InspectRooms (API key 20109) in version 0, which is flexible.
 *
 * The web console uses it to read and edit the data of an app. The broker passes the request to the room server in its
 * own process. Kafka has no such API.
 */
import { bytes, errorCode, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage, throttleTimeMs } from './common-fields.ts';

/** One call of the console's data browser. */
export const inspectRoomsRequest = /*@__PURE__*/ message(
  { key: 20109, name: 'InspectRoomsRequest', versions: [0, 0], flexible: 0 },
  () => ({
    /** Identifies the app. The client needs the rights to read and to write this topic. */
    controlTopic: string(),
    /** Such as "rows". */
    call: string(),
    /** The arguments, as an object of JSON. */
    body: bytes(),
  }),
);
export type InspectRoomsRequest = Body<typeof inspectRoomsRequest>;

/** `errorCode` reports a missing right on the control topic, and `problem` every other failure. */
export const inspectRoomsResponse = /*@__PURE__*/ message(
  { key: 20109, name: 'InspectRoomsResponse', versions: [0, 0], flexible: 0 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    errorCode: errorCode(),
    errorMessage: errorMessage(),
    /** Such as "Conflict", or "NoServer" if this broker does not run the app. `errorMessage` explains it. */
    problem: string({ nullable: true, default: null }),
    /** JSON, or the bytes of a file. */
    body: bytes({ nullable: true, default: null }),
  }),
);
export type InspectRoomsResponse = Body<typeof inspectRoomsResponse>;

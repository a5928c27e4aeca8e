/**
 * Defines the request and response of DescribeLinks (API key 20108) in version 0, which is flexible.
 *
 * A cluster link copies topics from another cluster. The response lists the broker's links and their states, but omits
 * secrets such as the password for the other cluster. Kafka has no such API.
 */
import { array, errorCode, int64, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage, throttleTimeMs } from './common-fields.ts';

export const describeLinksRequest = /*@__PURE__*/ message(
  { key: 20108, name: 'DescribeLinksRequest', versions: [0, 0], flexible: 0 },
  () => ({
    /** `null` selects all links. Links that do not exist are left out of the response. */
    names: array(string(), { nullable: true }),
  }),
);
export type DescribeLinksRequest = Body<typeof describeLinksRequest>;

export const describeLinksResponse = /*@__PURE__*/ message(
  { key: 20108, name: 'DescribeLinksResponse', versions: [0, 0], flexible: 0 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    errorCode: errorCode(),
    errorMessage: errorMessage(),
    links: array({
      name: string(),
      direction: string(),
      addresses: array(string()),
      topicPatterns: array(string()),
      groupPatterns: array(string()),
      /** Only the names of the settings, because their values can be secrets. */
      settingNames: array(string()),
      /** connecting, copying, away, refused, finishing or finished. */
      state: string(),
      reason: string({ nullable: true, default: null }),
      topics: array({
        name: string(),
        /** Number of offsets that are not copied yet; -1 if it is not known. */
        lag: int64({ default: -1 }),
        /** Why the topic is not copied. */
        reason: string({ nullable: true, default: null }),
      }),
    }),
  }),
);
export type DescribeLinksResponse = Body<typeof describeLinksResponse>;

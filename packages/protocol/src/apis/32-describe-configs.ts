/**
 * Defines the request and response of DescribeConfigs (API key 32) in versions 1 to 4. Version 4 is flexible.
 *
 * Changes by version:
 *
 * - 1: the source of each value
 * - 3: the type and the documentation of each setting (KIP-569)
 */
import { array, boolean, errorCode, int8, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage, throttleTimeMs } from './common-fields.ts';

/** Returns the configuration of topics, brokers and groups. */
export const describeConfigsRequest = /*@__PURE__*/ message(
  { key: 32, name: 'DescribeConfigsRequest', versions: [1, 4], flexible: 4 },
  () => ({
    resources: array({
      /** 2: topic. 4: broker. 8: broker logger. 16: client metrics. 32: group. */
      resourceType: int8(),
      resourceName: string(),
      /** `null` requests all keys. */
      configurationKeys: array(string(), { nullable: true }),
    }),
    includeSynonyms: boolean({ default: false }),
    includeDocumentation: boolean({ since: 3, default: false }),
  }),
);
export type DescribeConfigsRequest = Body<typeof describeConfigsRequest>;

/**
 * Possible errors: UNKNOWN_TOPIC_OR_PARTITION, INVALID_TOPIC_EXCEPTION, INVALID_REQUEST and TOPIC_AUTHORIZATION_FAILED.
 */
export const describeConfigsResponse = /*@__PURE__*/ message(
  { key: 32, name: 'DescribeConfigsResponse', versions: [1, 4], flexible: 4 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    results: array({
      errorCode: errorCode(),
      errorMessage: errorMessage(),
      resourceType: int8(),
      resourceName: string(),
      configs: array({
        name: string(),
        value: string({ nullable: true }),
        readOnly: boolean(),
        /** 1: topic. 2: this broker. 3: all brokers. 4: configuration file of the broker. 5: default. 8: group. */
        configSource: int8({ default: -1 }),
        isSensitive: boolean(),
        /** All sources that set the key, by precedence. */
        synonyms: array({
          name: string(),
          value: string({ nullable: true }),
          source: int8(),
        }),
        configType: int8({ since: 3, default: 0 }),
        documentation: string({ since: 3, nullable: true, default: null }),
      }),
    }),
  }),
);
export type DescribeConfigsResponse = Body<typeof describeConfigsResponse>;

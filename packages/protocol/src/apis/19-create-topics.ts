/**
 * Defines the request and response of CreateTopics (API key 19) in versions 2 to 7. Versions from 5 on are flexible.
 *
 * Changes by version:
 *
 * - 4: the number of partitions or replicas can be -1, which selects the broker's default
 * - 5: the response contains the configuration of each topic (KIP-525)
 * - 6: the response can contain the error THROTTLING_QUOTA_EXCEEDED (KIP-599)
 * - 7: the response contains the id of each topic
 */
import { array, boolean, errorCode, int8, int16, int32, string, uuid } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage, throttleTimeMs } from './common-fields.ts';

/** Creates topics. */
export const createTopicsRequest = /*@__PURE__*/ message(
  { key: 19, name: 'CreateTopicsRequest', versions: [2, 7], flexible: 5 },
  () => ({
    topics: array({
      name: string(),
      /** -1 for the broker's default, and when the request has assignments. */
      numPartitions: int32(),
      /** -1 for the broker's default, and when the request has assignments. */
      replicationFactor: int16(),
      assignments: array({
        partitionIndex: int32(),
        brokerIds: array(int32()),
      }),
      configs: array({
        name: string(),
        value: string({ nullable: true }),
      }),
    }),
    timeoutMs: int32({ default: 60000 }),
    validateOnly: boolean({ default: false }),
  }),
);
export type CreateTopicsRequest = Body<typeof createTopicsRequest>;

/**
 * Errors of each topic: TOPIC_ALREADY_EXISTS, INVALID_TOPIC_EXCEPTION, INVALID_PARTITIONS,
 * INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT, INVALID_CONFIG, INVALID_REQUEST, NOT_CONTROLLER,
 * REQUEST_TIMED_OUT, POLICY_VIOLATION, THROTTLING_QUOTA_EXCEEDED.
 */
export const createTopicsResponse = /*@__PURE__*/ message(
  { key: 19, name: 'CreateTopicsResponse', versions: [2, 7], flexible: 5 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    topics: array({
      name: string(),
      topicId: uuid({ since: 7 }),
      errorCode: errorCode(),
      errorMessage: errorMessage(),
      /** The reason why the response has no configuration. */
      topicConfigErrorCode: errorCode({ since: 5, tag: 0 }),
      numPartitions: int32({ since: 5, default: -1 }),
      replicationFactor: int16({ since: 5, default: -1 }),
      configs: array(
        {
          name: string(),
          value: string({ nullable: true }),
          readOnly: boolean(),
          configSource: int8({ default: -1 }),
          isSensitive: boolean(),
        },
        { since: 5, nullable: true },
      ),
    }),
  }),
);
export type CreateTopicsResponse = Body<typeof createTopicsResponse>;

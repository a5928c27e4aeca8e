/**
 * Defines the request and response of ConsumerGroupHeartbeat (API key 68) in versions 0 and 1. Both versions are
 * flexible.
 *
 * In version 0, the broker creates the member ids. In version 1, each member creates its own id, and can subscribe to
 * all topics that match a regular expression.
 */
import { array, errorCode, int32, string, struct, uuid } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage, throttleTimeMs } from './common-fields.ts';

/**
 * The only membership request of the new consumer protocol (KIP-848). It is used to join, to renew the session, to
 * receive the assignment and to leave.
 */
export const consumerGroupHeartbeatRequest = /*@__PURE__*/ message(
  { key: 68, name: 'ConsumerGroupHeartbeatRequest', versions: [0, 1], flexible: 0 },
  () => ({
    groupId: string(),
    memberId: string(),
    /** 0: join. -1: leave. -2: a static member leaves temporarily. */
    memberEpoch: int32(),
    instanceId: string({ nullable: true, default: null }),
    rackId: string({ nullable: true, default: null }),
    rebalanceTimeoutMs: int32({ default: -1 }),
    /** `null` means no change, also in the following fields. */
    subscribedTopicNames: array(string(), { nullable: true, default: null }),
    subscribedTopicRegex: string({ since: 1, nullable: true, default: null }),
    serverAssignor: string({ nullable: true, default: null }),
    /** The partitions that the member owns. */
    topicPartitions: array(
      {
        topicId: uuid(),
        partitions: array(int32()),
      },
      { nullable: true, default: null },
    ),
  }),
);
export type ConsumerGroupHeartbeatRequest = Body<typeof consumerGroupHeartbeatRequest>;

/**
 * FENCED_MEMBER_EPOCH: give up all partitions and join again. Other errors: UNKNOWN_MEMBER_ID, UNRELEASED_INSTANCE_ID,
 * UNSUPPORTED_ASSIGNOR, INVALID_REGULAR_EXPRESSION, GROUP_MAX_SIZE_REACHED and NOT_COORDINATOR.
 */
export const consumerGroupHeartbeatResponse = /*@__PURE__*/ message(
  { key: 68, name: 'ConsumerGroupHeartbeatResponse', versions: [0, 1], flexible: 0 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    errorCode: errorCode(),
    errorMessage: errorMessage(),
    memberId: string({ nullable: true, default: null }),
    memberEpoch: int32(),
    heartbeatIntervalMs: int32(),
    /** `null` means no change. */
    assignment: struct(
      {
        topicPartitions: array(topicPartitions()),
      },
      { nullable: true, default: null },
    ),
  }),
);
export type ConsumerGroupHeartbeatResponse = Body<typeof consumerGroupHeartbeatResponse>;

const topicPartitions = () => ({
  topicId: uuid(),
  partitions: array(int32()),
});

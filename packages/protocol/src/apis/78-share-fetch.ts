/**
 * Defines the request and response of ShareFetch (API key 78) in versions 1 and 2. Both versions are flexible.
 *
 * With this request, a member of a share group acquires records (KIP-932). The request can also acknowledge records
 * that the member received in earlier responses.
 */
import {
  array,
  boolean,
  errorCode,
  int16,
  int32,
  int64,
  int8,
  records,
  string,
  struct,
  uuid,
} from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import {
  EXTENSION_TAG,
  errorMessage,
  leaderIdAndEpoch,
  nodeEndpoints,
  throttleTimeMs,
} from './common-fields.ts';

/** What a member reports about a record that it has acquired. */
export const AcknowledgeType = {
  /** There is no record at this offset. */
  GAP: 0,
  ACCEPT: 1,
  /** The record may be delivered again. */
  RELEASE: 2,
  /** The record is never delivered again. */
  REJECT: 3,
  /** The member needs more time (KIP-1222). */
  RENEW: 4,
  /** An extension of Odradek (`reportsStarts`): the application gets the record now, so the delivery counts. */
  START: 100,
  /** An extension of Odradek (`reportsStarts`): the application has not got the record, so the delivery does not count. */
  RETURN: 101,
} as const;
export type AcknowledgeType = (typeof AcknowledgeType)[keyof typeof AcknowledgeType];

/** An extension of Odradek: what a member that has set `reportsStarts` must do before it starts a record. */
export const StartRule = {
  /** Nothing. The delivery has already counted, as in Apache Kafka. */
  COUNTED: 0,
  /** Nothing. The delivery counts when the member reports a start or an outcome. */
  FREE: 1,
  /** An earlier member has vanished with the record. This one sends START, and waits for the response. */
  ANNOUNCED: 2,
  /** As ANNOUNCED, for the last attempt. The member processes no other record at the same time. */
  ALONE: 3,
} as const;
export type StartRule = (typeof StartRule)[keyof typeof StartRule];

export const shareFetchRequest = /*@__PURE__*/ message(
  { key: 78, name: 'ShareFetchRequest', versions: [1, 2], flexible: 0 },
  () => ({
    groupId: string({ nullable: true, default: null }),
    memberId: string({ nullable: true }),
    /** 0 opens a share session, -1 closes it. Otherwise each request has the next number. */
    shareSessionEpoch: int32(),
    maxWaitMs: int32(),
    minBytes: int32(),
    maxBytes: int32({ default: 2 ** 31 - 1 }),
    maxRecords: int32(),
    batchSize: int32(),
    /** 0: whole batches, which may exceed `maxRecords`. 1: never more than `maxRecords`. */
    shareAcquireMode: int8({ since: 2, default: 0 }),
    isRenewAck: boolean({ since: 2, default: false }),
    topics: array({
      topicId: uuid(),
      partitions: array({
        partitionIndex: int32(),
        acknowledgementBatches: array({
          firstOffset: int64(),
          lastOffset: int64(),
          /** One type for the whole batch, or one for each record: AcknowledgeType. */
          acknowledgeTypes: array(int8()),
        }),
      }),
    }),
    forgottenTopicsData: array({
      topicId: uuid(),
      partitions: array(int32()),
    }),
    /** An extension of Odradek: the member follows `startRule`, so only records that it starts use up an attempt. */
    reportsStarts: boolean({ tag: EXTENSION_TAG, default: false }),
  }),
);
export type ShareFetchRequest = Body<typeof shareFetchRequest>;

/**
 * Possible errors: SHARE_SESSION_NOT_FOUND and INVALID_SHARE_SESSION_EPOCH (open a new session),
 * NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_ID, and for acknowledgements INVALID_RECORD_STATE (the lock of the records has
 * ended).
 */
export const shareFetchResponse = /*@__PURE__*/ message(
  { key: 78, name: 'ShareFetchResponse', versions: [1, 2], flexible: 0 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    errorCode: errorCode(),
    errorMessage: errorMessage(),
    /** How long the member may process the records before others get them. */
    acquisitionLockTimeoutMs: int32(),
    responses: array({
      topicId: uuid(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: errorCode(),
        errorMessage: errorMessage(),
        acknowledgeErrorCode: errorCode(),
        acknowledgeErrorMessage: errorMessage(),
        currentLeader: struct(leaderIdAndEpoch()),
        records: records(),
        acquiredRecords: array({
          firstOffset: int64(),
          lastOffset: int64(),
          deliveryCount: int16(),
          /** An extension of Odradek: StartRule. */
          startRule: int8({ tag: EXTENSION_TAG, default: 0 }),
        }),
      }),
    }),
    nodeEndpoints: nodeEndpoints(),
  }),
);
export type ShareFetchResponse = Body<typeof shareFetchResponse>;

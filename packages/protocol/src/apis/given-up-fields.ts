/**
 * An extension of Odradek: what a share group has given up in one partition. Several APIs and the records of
 * __share_group_state contain it as a tagged field, which Apache Kafka and its clients skip.
 */
import { array, int16, int64, int8 } from '../schema/fields.ts';
import { EXTENSION_TAG } from './common-fields.ts';

/** Why a share group has given up a record. */
export const GiveUpReason = {
  /** Its last attempt has failed. */
  DELIVERY_LIMIT: 1,
  /** A member has rejected it. */
  REJECTED: 2,
  /** It was deleted from the log before a member had finished it. */
  DELETED: 3,
} as const;
export type GiveUpReason = (typeof GiveUpReason)[keyof typeof GiveUpReason];

/** One entry for each reason that has occurred. In an update, an empty list means "no change". */
export const givenUp = () =>
  array(
    {
      /** GiveUpReason. */
      reason: int8(),
      /** How many records were given up for this reason in all. */
      count: int64(),
      /** The most recent of them, oldest first. */
      latest: array({
        firstOffset: int64(),
        lastOffset: int64(),
        deliveryCount: int16(),
        timestampMs: int64(),
      }),
    },
    { tag: EXTENSION_TAG },
  );

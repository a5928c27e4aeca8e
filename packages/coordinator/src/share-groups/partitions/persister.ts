/**
 * For each share group, the leader of a partition tracks the delivery state of the records, such as available or
 * acknowledged. This file defines the interface through which the leader persists that state. The broker implements the
 * interface by sending requests to the share coordinator, which may be on another broker.
 */
import type { ErrorCode, Uuid } from '@odradek/protocol';
import type { GivenUp } from './given-up.ts';

/** Identifies a share partition: the combination of a partition and a share group. */
export interface SharePartitionKey {
  readonly groupId: string;
  readonly topicId: Uuid;
  readonly partition: number;
}

/** The stored states of records. Records that a member has acquired are stored as available. */
export const DeliveryState = { AVAILABLE: 0, ACKNOWLEDGED: 2, ARCHIVING: 3, ARCHIVED: 4 } as const;
export type DeliveryState = (typeof DeliveryState)[keyof typeof DeliveryState];

/** Records from the first to the last offset, both included, with the same state. */
export interface StateBatch {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryState: DeliveryState;
  readonly deliveryCount: number;
}

export interface SharePartitionState {
  /** Grows each time the state is initialized again. Writes with an older epoch are refused. */
  readonly stateEpoch: number;
  /** Records below it are finished. -1 if the share group has not read the partition yet. */
  readonly startOffset: number;
  readonly batches: readonly StateBatch[];
  readonly givenUp?: GivenUp | undefined;
}

export interface SharePartitionWrite {
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  readonly startOffset: number;
  /** The number of finished records from the start offset on, or -1 if it is not known. */
  readonly deliveryCompleteCount: number;
  /** Only the batches that have changed since the last write. */
  readonly batches: readonly StateBatch[];
  /** Replaces what is stored. Left out if it has not changed. */
  readonly givenUp?: GivenUp;
}

export type ReadStateResult =
  | { readonly errorCode: typeof ErrorCode.NONE; readonly state: SharePartitionState }
  | { readonly errorCode: ErrorCode; readonly state?: undefined };

/** The methods do not reject. Errors that may end by themselves were already retried for a limited time. */
export interface SharePersister {
  read(key: SharePartitionKey, leaderEpoch: number): Promise<ReadStateResult>;
  /** Resolves when the change is committed, so that no later leader of the partition can miss it. */
  write(key: SharePartitionKey, write: SharePartitionWrite): Promise<ErrorCode>;
}

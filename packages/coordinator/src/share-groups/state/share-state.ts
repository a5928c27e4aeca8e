/**
 * Defines the stored state of a share partition (a topic partition as read by one share group), and rebuilds it from
 * the records in __share_group_state. A snapshot record contains the whole state, and an update record only the changes
 * since the previous record.
 */
import type { GivenUp } from '../partitions/given-up.ts';
import { DeliveryState, type SharePartitionKey, type StateBatch } from '../partitions/persister.ts';
import { mergeBatches, type StateBatches } from './state-batches.ts';

/** "Not known" for offsets and counts, and "no change" for offsets and epochs in requests. */
export const UNKNOWN = -1;

export interface ShareState {
  /** Grows with each snapshot. */
  readonly snapshotEpoch: number;
  /** The epoch of the group when the state was initialized. Writers with an older one are fenced. */
  readonly stateEpoch: number;
  /** The highest leader epoch of the partition that has read or written the state. Older leaders are fenced. */
  readonly leaderEpoch: number;
  /** Records below it are finished. -1 if no member has read the partition yet. */
  readonly startOffset: number;
  /** The number of finished records from the start offset on, or -1. */
  readonly deliveryCompleteCount: number;
  readonly createTimestampMs: number;
  /** The time of the last snapshot. */
  readonly writeTimestampMs: number;
  readonly batches: StateBatches;
  /** Left out if nothing was given up. */
  readonly givenUp?: GivenUp;
}

export interface KnownShareState extends ShareState {
  /** The number of update records since the last snapshot. */
  readonly updates: number;
}

export interface ShareUpdate {
  readonly snapshotEpoch: number;
  readonly leaderEpoch: number;
  readonly startOffset: number;
  readonly deliveryCompleteCount: number;
  readonly batches: readonly StateBatch[];
  /** Left out if it has not changed. */
  readonly givenUp?: GivenUp;
}

export type ShareStateRecord =
  /** Null is a tombstone. */
  | {
      readonly type: 'snapshot';
      readonly key: SharePartitionKey;
      readonly value: ShareState | null;
    }
  | { readonly type: 'update'; readonly key: SharePartitionKey; readonly value: ShareUpdate };

const NEW: ShareState = {
  snapshotEpoch: 0,
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: UNKNOWN,
  deliveryCompleteCount: UNKNOWN,
  createTimestampMs: 0,
  writeTimestampMs: 0,
  batches: [],
};

/** Returns the state after the record. Undefined if the state does not exist (any more). */
export function replay(
  state: KnownShareState | undefined,
  record: ShareStateRecord,
): KnownShareState | undefined {
  if (record.type === 'update') return updated(state ?? { ...NEW, updates: 0 }, record.value);
  const { value } = record;
  return value === null
    ? undefined
    : { ...value, batches: mergeBatches([], value.batches, value.startOffset), updates: 0 };
}

/** The state with the changes of an update. */
export function updated(state: KnownShareState, update: ShareUpdate): KnownShareState {
  const startOffset = update.startOffset === UNKNOWN ? state.startOffset : update.startOffset;
  return {
    ...state,
    leaderEpoch: update.leaderEpoch === UNKNOWN ? state.leaderEpoch : update.leaderEpoch,
    startOffset,
    deliveryCompleteCount: update.deliveryCompleteCount,
    batches: mergeBatches(state.batches, update.batches, startOffset),
    ...ifAny(update.givenUp),
    updates: state.updates + 1,
  };
}

/** The field `givenUp`, unless it is empty. */
export const ifAny = (givenUp: GivenUp | undefined): { readonly givenUp?: GivenUp } =>
  givenUp === undefined || givenUp.length === 0 ? {} : { givenUp };

/** How many records wait until they are written to the dead-letter topic. */
export const archivingCountOf = (batches: StateBatches): number =>
  batches.reduce(
    (sum, { deliveryState, firstOffset, lastOffset }) =>
      deliveryState === DeliveryState.ARCHIVING ? sum + lastOffset - firstOffset + 1 : sum,
    0,
  );

/**
 * The share coordinator's decisions about the state of one share partition. Each function checks a request and returns
 * a decision: refuse the request, write a record, or change nothing.
 */
import { ErrorCode } from '@odradek/protocol';
import type { GivenUp } from '../partitions/given-up.ts';
import type { SharePartitionKey } from '../partitions/persister.ts';
import { isStateBatch } from './records.ts';
import { UNKNOWN, ifAny, updated } from './share-state.ts';
import type { KnownShareState, ShareState, ShareStateRecord, ShareUpdate } from './share-state.ts';

export type Decision =
  | { readonly type: 'refuse'; readonly errorCode: ErrorCode; readonly message: string }
  | { readonly type: 'keep' }
  | { readonly type: 'write'; readonly record: ShareStateRecord };

export interface DecisionContext {
  readonly key: SharePartitionKey;
  /** Undefined if the state was never initialized, or was deleted. */
  readonly state: KnownShareState | undefined;
  /** Whether the topic exists and has this partition. */
  readonly partitionExists: boolean;
  /** share.coordinator.snapshot.update.records.per.snapshot */
  readonly updatesPerSnapshot: number;
  readonly nowMs: number;
}

/** What a leader writes. Its batches are not checked yet. */
export interface RequestedWrite {
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  readonly startOffset: number;
  readonly deliveryCompleteCount: number;
  readonly stateBatches: readonly {
    readonly firstOffset: number;
    readonly lastOffset: number;
    readonly deliveryState: number;
    readonly deliveryCount: number;
  }[];
  readonly givenUp?: GivenUp;
}

const KEEP: Decision = { type: 'keep' };
const refuse = (errorCode: ErrorCode, message: string): Decision => ({
  type: 'refuse',
  errorCode,
  message,
});

/**
 * Creates a state, or resets it. An initialization with the current epoch and without a start offset is a repeated
 * request. It changes nothing, because members may have read the partition since the first one.
 */
export function decideInitialization(
  context: DecisionContext,
  { stateEpoch, startOffset }: { readonly stateEpoch: number; readonly startOffset: number },
): Decision {
  const { key, state, nowMs } = context;
  if (key.partition < 0) return negativePartition;
  if (!isStorable(startOffset)) return numberOutOfRange;
  if (isFenced(state?.stateEpoch, stateEpoch)) return fencedState(state!, stateEpoch);
  if (!context.partitionExists) return unknownPartition;
  if (state?.stateEpoch === stateEpoch && startOffset === UNKNOWN) return KEEP;
  const value: ShareState = {
    snapshotEpoch: state === undefined ? 0 : state.snapshotEpoch + 1,
    stateEpoch,
    leaderEpoch: state?.leaderEpoch ?? 0,
    startOffset,
    deliveryCompleteCount: startOffset === UNKNOWN ? UNKNOWN : 0,
    createTimestampMs: nowMs,
    writeTimestampMs: nowMs,
    batches: [],
  };
  return { type: 'write', record: { type: 'snapshot', key, value } };
}

/** A new leader of the partition stores its epoch before it gets the state. So older leaders cannot write any more. */
export function decideRead(context: DecisionContext, leaderEpoch: number): Decision {
  const { state } = context;
  const refusal = refusalOf(context, leaderEpoch);
  if (refusal !== undefined || state === undefined) return refusal ?? uninitialized;
  if (leaderEpoch === UNKNOWN || leaderEpoch === state.leaderEpoch) return KEEP;
  return change(context, state, { ...unchanged(state), leaderEpoch });
}

export function decideWrite(context: DecisionContext, write: RequestedWrite): Decision {
  const { key, state } = context;
  const { stateEpoch, leaderEpoch, stateBatches } = write;
  const refusal = refusalOf(context, leaderEpoch, stateEpoch);
  if (refusal !== undefined || state === undefined) return refusal ?? uninitialized;
  if (!longsOf(write).every(isStorable)) return numberOutOfRange;
  if (!stateBatches.every(isStateBatch))
    return refuse(
      ErrorCode.INVALID_REQUEST,
      `the batches for ${key.groupId} and partition ${key.partition} are not valid`,
    );
  return change(context, state, {
    ...unchanged(state),
    leaderEpoch: Math.max(leaderEpoch, state.leaderEpoch),
    startOffset: write.startOffset === UNKNOWN ? state.startOffset : write.startOffset,
    deliveryCompleteCount: write.deliveryCompleteCount,
    batches: stateBatches,
    ...ifAny(write.givenUp),
  });
}

export function decideDeletion({ key, state, partitionExists }: DecisionContext): Decision {
  if (key.partition < 0) return negativePartition;
  if (!partitionExists) return unknownPartition;
  return state === undefined ? KEEP : { type: 'write', record: tombstone(key) };
}

/** A state that was not initialized has a summary, too. */
export function decideSummary({ key, partitionExists }: DecisionContext): Decision {
  if (key.partition < 0) return negativePartition;
  return partitionExists ? KEEP : unknownPartition;
}

export const tombstone = (key: SharePartitionKey): ShareStateRecord => ({
  type: 'snapshot',
  key,
  value: null,
});

/** A new snapshot of an unchanged state. It makes the older records of the share partition superfluous. */
export const snapshotAgain = (
  key: SharePartitionKey,
  state: KnownShareState,
  nowMs: number,
): ShareStateRecord => ({
  type: 'snapshot',
  key,
  value: { ...state, snapshotEpoch: state.snapshotEpoch + 1, writeTimestampMs: nowMs },
});

const unchanged = (state: KnownShareState): ShareUpdate => ({
  snapshotEpoch: state.snapshotEpoch,
  leaderEpoch: state.leaderEpoch,
  startOffset: state.startOffset,
  deliveryCompleteCount: state.deliveryCompleteCount,
  batches: [],
});

/** Writes an update, or a snapshot if there are enough updates since the last one. */
function change(
  { key, updatesPerSnapshot, nowMs }: DecisionContext,
  state: KnownShareState,
  update: ShareUpdate,
): Decision {
  return {
    type: 'write',
    record:
      state.updates < updatesPerSnapshot
        ? { type: 'update', key, value: update }
        : snapshotAgain(key, updated(state, update), nowMs),
  };
}

function refusalOf(
  { key, state, partitionExists }: DecisionContext,
  leaderEpoch: number,
  stateEpoch = UNKNOWN,
): Decision | undefined {
  if (key.partition < 0) return negativePartition;
  if (state === undefined) return uninitialized;
  if (isFenced(state.leaderEpoch, leaderEpoch))
    return refuse(
      ErrorCode.FENCED_LEADER_EPOCH,
      `a leader with epoch ${state.leaderEpoch} has replaced the one with epoch ${leaderEpoch}`,
    );
  if (isFenced(state.stateEpoch, stateEpoch)) return fencedState(state, stateEpoch);
  return partitionExists ? undefined : unknownPartition;
}

/** A request can have any integer of 64 bits. Beyond 2^53, a number is exact only for the two limits. */
const isStorable = (long: number): boolean =>
  Number.isSafeInteger(long) || Math.abs(long) === 2 ** 63;

const longsOf = ({ startOffset, givenUp = [] }: RequestedWrite): number[] => [
  startOffset,
  ...givenUp.flatMap(({ count, latest }) => [
    count,
    ...latest.flatMap((it) => [it.firstOffset, it.lastOffset, it.timestampMs]),
  ]),
];

const isFenced = (known: number | undefined, requested: number): boolean =>
  known !== undefined && requested !== UNKNOWN && requested < known;

const fencedState = (state: KnownShareState, requested: number): Decision =>
  refuse(
    ErrorCode.FENCED_STATE_EPOCH,
    `the state was initialized again with epoch ${state.stateEpoch}, and the request has epoch ${requested}`,
  );

const negativePartition = refuse(ErrorCode.INVALID_REQUEST, 'the partition must not be negative');
const numberOutOfRange = refuse(
  ErrorCode.INVALID_REQUEST,
  'an offset, a count or a time is beyond 2^53',
);
const uninitialized = refuse(
  ErrorCode.INVALID_REQUEST,
  'the state of the share partition was not initialized; initialize it first',
);
const unknownPartition = refuse(
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  'the topic does not exist or does not have this partition',
);

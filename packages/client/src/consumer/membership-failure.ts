/**
 * Classifies the errors that a group member gets from its coordinator. The kind of error tells the member what to do
 * next, such as rejoin the group or look up the coordinator again.
 */
import { ErrorCode } from '@odradek/protocol';
import { BrokerError, ConnectionLost, isRetriable } from '../errors/errors.ts';

export type FailureKind =
  /** The group rebalances, or has assigned a member id: join again with the member id. */
  | 'rejoin'
  /** The group has removed this member, or ended its generation: its partitions are lost, and it joins again. */
  | 'expelled'
  /** Another broker is the coordinator, or the coordinator cannot be reached: look it up again, then continue. */
  | 'coordinatorMoved'
  | 'transient'
  | 'fatal';

const BY_CODE: ReadonlyMap<number, FailureKind> = new Map([
  [ErrorCode.REBALANCE_IN_PROGRESS, 'rejoin'],
  [ErrorCode.MEMBER_ID_REQUIRED, 'rejoin'],
  [ErrorCode.UNKNOWN_MEMBER_ID, 'expelled'],
  [ErrorCode.ILLEGAL_GENERATION, 'expelled'],
  [ErrorCode.FENCED_MEMBER_EPOCH, 'expelled'],
  [ErrorCode.NOT_COORDINATOR, 'coordinatorMoved'],
  [ErrorCode.COORDINATOR_NOT_AVAILABLE, 'coordinatorMoved'],
  [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, 'transient'],
  [ErrorCode.GROUP_MAX_SIZE_REACHED, 'fatal'],
]);

export function failureKind(error: unknown): FailureKind {
  if (error instanceof BrokerError)
    return BY_CODE.get(error.code) ?? (error.retriable ? 'transient' : 'fatal');
  if (error instanceof ConnectionLost) return 'coordinatorMoved';
  return isRetriable(error) ? 'coordinatorMoved' : 'fatal';
}

/**
 * Throws the error, unless it reports a missing topic. If only another member has subscribed to this topic, the group
 * can go on without it.
 */
export function throwUnlessMissing(error: unknown): void {
  const isMissing =
    error instanceof BrokerError && error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  if (!isMissing) throw error;
}

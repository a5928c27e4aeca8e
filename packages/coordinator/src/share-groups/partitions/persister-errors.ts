/**
 * For each share group, the leader of a partition stores the delivery state of the records, such as available or
 * acknowledged. Reading or writing that state can fail. The functions in this file decide whether such an error means
 * that the leader must stop delivering records to the group, and which error code the members of the group receive.
 */
import { ErrorCode } from '@odradek/protocol';

/** With these errors the share partition cannot store its state any more: it has another leader, or was reset. */
const FENCING: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.FENCED_STATE_EPOCH,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.GROUP_ID_NOT_FOUND,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
]);

export const isFencing = (errorCode: ErrorCode): boolean => FENCING.has(errorCode);

/** The error that members get, as in Apache Kafka. */
export const errorForMembers = (errorCode: ErrorCode): ErrorCode => {
  switch (errorCode) {
    case ErrorCode.NONE:
    case ErrorCode.GROUP_ID_NOT_FOUND:
    case ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
    case ErrorCode.NOT_LEADER_OR_FOLLOWER:
      return errorCode;
    case ErrorCode.FENCED_LEADER_EPOCH:
    case ErrorCode.FENCED_STATE_EPOCH:
      return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    case ErrorCode.NOT_COORDINATOR:
    case ErrorCode.COORDINATOR_NOT_AVAILABLE:
    case ErrorCode.COORDINATOR_LOAD_IN_PROGRESS:
    case ErrorCode.REQUEST_TIMED_OUT:
      return ErrorCode.COORDINATOR_NOT_AVAILABLE;
    default:
      return ErrorCode.UNKNOWN_SERVER_ERROR;
  }
};

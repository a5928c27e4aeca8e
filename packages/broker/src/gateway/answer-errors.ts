/**
 * A gateway forwards the requests of clients, such as web pages, to a Kafka cluster. To route the requests, it caches
 * which brokers are the partition leaders and the coordinators. Some error codes show that this cache is stale, for
 * example because a partition has a new leader. This file detects those codes in the cluster's responses.
 */
import { ErrorCode } from '@odradek/protocol';

/** Whether the response contains one of these error codes, for the whole request or for a part of it. */
export function hasError(response: unknown, errors: ReadonlySet<number>): boolean {
  if (Array.isArray(response)) return response.some((it) => hasError(it, errors));
  if (typeof response !== 'object' || response === null || response instanceof Uint8Array)
    return false;
  return Object.entries(response).some(([name, value]) =>
    name === 'errorCode' ? errors.has(value as number) : hasError(value, errors),
  );
}

/** The group or transactional id has another coordinator. */
export const COORDINATOR_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
]);

/** The partition has another leader, or the topic was deleted. */
export const LEADER_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);

/** Converts an error from Odradek's client to its KafkaJS equivalent, and keeps the original as the `cause`. */
import { ErrorCode, errorInfo } from '@odradek/protocol';
import { asError } from '@odradek/ports/errors';
import {
  AuthenticationFailed,
  BrokerError,
  ClientClosed,
  ClientError,
  CommitFailed,
  ConnectionLost,
  DeliveryTimedOut,
  LogTruncated,
  NoBrokerReachable,
  NoOffset,
  ProducerFenced,
  RecordTooLarge,
  RequestTimedOut,
  UnsupportedApi,
} from '../errors/errors.ts';
import {
  KafkaJSAggregateError,
  KafkaJSConnectionError,
  KafkaJSError,
  KafkaJSNonRetriableError,
  KafkaJSNumberOfRetriesExceeded,
  KafkaJSProtocolError,
  KafkaJSRequestTimeoutError,
  KafkaJSSASLAuthenticationError,
  KafkaJSServerDoesNotSupportApiKey,
} from './errors.ts';
import type { ProtocolErrorInfo } from './errors.ts';
import type { RetryPlan } from './retry-plan.ts';

/** KafkaJS uses the names that these codes had before Kafka 2.6. */
const OLDER_NAMES: ReadonlyMap<number, string> = new Map([
  [ErrorCode.UNKNOWN_SERVER_ERROR, 'UNKNOWN'],
  [ErrorCode.NOT_LEADER_OR_FOLLOWER, 'NOT_LEADER_FOR_PARTITION'],
  [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, 'GROUP_LOAD_IN_PROGRESS'],
  [ErrorCode.COORDINATOR_NOT_AVAILABLE, 'GROUP_COORDINATOR_NOT_AVAILABLE'],
  [ErrorCode.NOT_COORDINATOR, 'NOT_COORDINATOR_FOR_GROUP'],
]);

export const typeOf = (code: number): string => OLDER_NAMES.get(code) ?? errorInfo(code).name;

export const protocolError = (code: number, cause?: Error, detail?: string): KafkaJSProtocolError =>
  new KafkaJSProtocolError(protocolInfo(code, cause, detail));

export function protocolInfo(code: number, cause?: Error, detail?: string): ProtocolErrorInfo {
  const { message, retriable } = errorInfo(code);
  return { type: typeOf(code), code, retriable, message: detail ?? message, cause };
}

/** Converts the error of a single attempt. */
export function toKafkaJS(error: unknown): KafkaJSError {
  if (error instanceof KafkaJSError) return error;
  if (error instanceof BrokerError)
    return new KafkaJSProtocolError({
      type: typeOf(error.code),
      code: error.code,
      // Taken from the table of error codes, as in KafkaJS.
      retriable: errorInfo(error.code).retriable,
      message: error.message,
      cause: error,
    });
  if (error instanceof ProducerFenced && error.cause instanceof BrokerError)
    return protocolError(error.cause.code, error);
  if (error instanceof CommitFailed && error.cause instanceof BrokerError)
    return protocolError(error.cause.code, error, error.message);
  if (error instanceof RecordTooLarge)
    return protocolError(ErrorCode.MESSAGE_TOO_LARGE, error, error.message);
  if (error instanceof NoOffset || error instanceof LogTruncated)
    return protocolError(ErrorCode.OFFSET_OUT_OF_RANGE, error, error.message);
  if (error instanceof ConnectionLost || error instanceof NoBrokerReachable) {
    const { broker, message } = error;
    return new KafkaJSConnectionError(`Connection error: ${message}`, {
      ...(broker !== undefined && { broker }),
      cause: error,
    });
  }
  if (error instanceof RequestTimedOut) {
    const { broker } = error;
    return new KafkaJSRequestTimeoutError(error, {
      ...(broker !== undefined && { broker }),
      cause: error,
    });
  }
  if (error instanceof AuthenticationFailed)
    return new KafkaJSSASLAuthenticationError(error, { cause: error });
  if (error instanceof UnsupportedApi)
    return new KafkaJSServerDoesNotSupportApiKey(error, { cause: error });
  if (error instanceof ClientClosed) return new KafkaJSError(error, { cause: error });
  if (error instanceof ClientError)
    return new KafkaJSError(error, { retriable: error.retriable, cause: error });
  const plain = asError(error);
  return new KafkaJSNonRetriableError(plain, { cause: plain });
}

/** Converts the error that remains after all attempts, as KafkaJS's retry function does. */
export function afterRetries(error: unknown, plan: RetryPlan): Error {
  // This module's own errors need no conversion.
  if (error instanceof KafkaJSAggregateError || error instanceof KafkaJSError) return error;
  if (error instanceof DeliveryTimedOut && error.cause instanceof ClientError)
    return new KafkaJSNumberOfRetriesExceeded(toKafkaJS(error.cause), plan.spent);
  const mapped = toKafkaJS(error);
  if (mapped instanceof KafkaJSNonRetriableError) return mapped;
  if (mapped.retriable) return new KafkaJSNumberOfRetriesExceeded(mapped, plan.spent);
  return new KafkaJSNonRetriableError(mapped, { cause: mapped });
}

/**
 * Converts the error with which a call of a producer or an admin rejects. As in KafkaJS, protocol errors that are not
 * retried get no wrapper, because applications check their `type`. Errors in the application's code get none either.
 * `isTriedOnce` is true for calls that KafkaJS never retries.
 */
export function afterCall(error: unknown, plan: RetryPlan, isTriedOnce = false): Error {
  const isOfClient = error instanceof ClientError || error instanceof KafkaJSError;
  if (error instanceof Error && !isOfClient && !(error instanceof KafkaJSAggregateError))
    return error;
  const outcome = afterRetries(error, plan);
  const isExhausted = outcome instanceof KafkaJSNumberOfRetriesExceeded;
  return outcome.cause instanceof KafkaJSProtocolError &&
    (isExhausted ? isTriedOnce : outcome.constructor === KafkaJSNonRetriableError)
    ? outcome.cause
    : outcome;
}

const REBALANCING: ReadonlySet<number> = new Set([
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
]);

/** Whether the consumer must rejoin its group and drop the current batch. This is not a failure of the application. */
export const isRebalancing = (error: unknown): boolean =>
  error instanceof KafkaJSProtocolError && REBALANCING.has(error.code);

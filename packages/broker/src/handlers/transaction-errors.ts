/** Translates the error code PRODUCER_FENCED for clients that are too old to know it. */
import { ErrorCode } from '@odradek/protocol';

/**
 * PRODUCER_FENCED exists since KIP-588. `since` is the first version of the API whose clients know this code. Older
 * clients get INVALID_PRODUCER_EPOCH instead.
 */
export const errorCodeFor = (since: number, apiVersion: number, errorCode: ErrorCode): ErrorCode =>
  errorCode === ErrorCode.PRODUCER_FENCED && apiVersion < since
    ? ErrorCode.INVALID_PRODUCER_EPOCH
    : errorCode;

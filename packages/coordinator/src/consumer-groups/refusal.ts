/** The error code and the message with which the coordinator refuses a request from a member of a consumer group. */
import type { ErrorCode } from '@odradek/protocol';

export interface Refusal {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}

export const refusal = (errorCode: ErrorCode, errorMessage: string): Refusal => ({
  errorCode,
  errorMessage,
});

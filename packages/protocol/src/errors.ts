/**
 * Describes a Kafka error code: its name, whether it is retriable, and a generic message. For responses that have a
 * field for an error message, the broker's request handlers write their own, more specific messages.
 */
import { isRetriableCode } from './error-codes.ts';
import type { ErrorName } from './error-codes.ts';
import { genericMessageOf } from './error-messages.ts';
import { errorName } from './error-names.ts';

export interface ErrorInfo {
  readonly name: ErrorName;
  readonly code: number;
  /** Whether the same request can succeed later, after a pause or after a metadata update. */
  readonly retriable: boolean;
  readonly message: string;
}

export function errorInfo(code: number): ErrorInfo {
  return {
    name: errorName(code),
    code,
    retriable: isRetriableCode(code),
    message: genericMessageOf(code),
  };
}

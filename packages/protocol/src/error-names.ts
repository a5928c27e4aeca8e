/** Finds the name of an error code. */
import { ErrorCode, type ErrorName } from './error-codes.ts';

/** Unknown codes return UNKNOWN_SERVER_ERROR, as in Kafka's clients. */
export const errorName = (code: number): ErrorName =>
  // The names are in the order of their codes, starting with -1.
  (Object.keys(ErrorCode) as ErrorName[])[code + 1] ?? 'UNKNOWN_SERVER_ERROR';

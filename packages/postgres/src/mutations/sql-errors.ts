/** What a failed statement of a mutation means for its call. Only codes count, because messages quote the user's values. */
import { CallInDoubt, failureOf } from '@odradek/rooms/bridges';
import type { Refused } from './call-record.ts';

export interface SqlError extends Error {
  readonly code: string;
  readonly routine?: string;
  readonly constraint?: string;
  readonly column?: string;
}

const CAUSES_MAX = 16;
const REASON_LENGTH_MAX = 1000;
/** A statement's timeout, and the limit for temporary files. */
const OF_COST = /^(57014|53400)$/;
/**
 * Connections, conflicts, resources, operators, I/O, locks and corruption. 08P01 is a wrong number of parameters. A
 * standby fails before the function runs, so 25006 comes from the function's own `read only`.
 */
const OF_OUTAGE = /^(080..|(40|53|57|58|72)...|55P03|55006|25P0[34]|XX00[12])$/;
/** A column, table, function, type, schema, unique index or prepared statement is not what the code expects. */
const OF_DEPLOY = /^(42703|42P01|42883|42704|42804|3F000|42P10|26000|42P05)$/;
/** Invalid and oversized values, violated constraints, and errors of PL/pgSQL. */
const OF_DATA = /^((22|23|44|P0)...|54000)$/;

export const isSqlError = (error: unknown): error is SqlError =>
  typeof Object(error).code === 'string' && 'severity' in Object(error);

export const isConflict = (error: unknown): boolean =>
  isSqlError(error) && (error.code === '40001' || error.code === '40P01');

/** `nowait` has the same code. */
export const isLockTimeout = (error: unknown): boolean =>
  isSqlError(error) && error.code === '55P03' && error.routine === 'ProcessInterrupts';

/** The one of `failures` that an ORM has wrapped. Prisma keeps only its code. */
export function failureBehind(
  thrown: unknown,
  failures: readonly SqlError[],
): SqlError | undefined {
  for (let error = thrown, depth = 0; error && depth < CAUSES_MAX; depth++) {
    const { code, originalCode = code, cause, meta } = Object(error);
    const found = failures.findLast((it) => originalCode === it.code || originalCode === '25P02');
    if (found) return found;
    error = cause ?? meta?.driverAdapterError;
  }
  return undefined;
}

/** Throws if the call has to wait. A reason has no message of Postgres, which may quote rows that the user may not see. */
export function refusalOf(name: string, cause: SqlError): Refused {
  const { code, routine, constraint, column, message } = cause;
  if (OF_COST.test(code)) throw new CallInDoubt('slow', message, { cause });
  if (OF_OUTAGE.test(code)) throw cause;
  if (OF_DEPLOY.test(code) || routine === 'RevalidateCachedQuery')
    throw new CallInDoubt('schema', message, { cause });
  if (code === 'P0001')
    return { errorName: 'NotAllowed', reason: message.slice(0, REASON_LENGTH_MAX) };
  if (code === '42501')
    return { errorName: 'NotAllowed', reason: 'the database does not allow it', cause };
  if (!OF_DATA.test(code)) return failureOf(name, cause);
  const reason = `the database has refused it: ${constraint ?? column ?? 'a value is invalid'} (${code})`;
  return { errorName: 'ConstraintViolated', reason, cause };
}

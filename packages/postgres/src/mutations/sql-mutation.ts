/** Runs the server's half of a mutation as a transaction. Its verdict commits with it, so a repeated call finds that. */
import { messageOf } from '@odradek/ports/errors';
import type { Caller, MutationContext } from '@odradek/rooms';
import { failureOf, refusalIn, storedResult } from '@odradek/rooms/bridges';
import type { OutsideCall, OutsideFunction } from '@odradek/rooms/bridges';
import { inTransaction, type Pool, type Queryable } from '../pool.ts';
import { checkOptions, type SqlMutationOptions } from './options.ts';

export type { SqlMutationOptions };

/** A transaction for one call. Do not commit it, and do not roll it back. */
export interface SqlTransaction<U = Caller> extends MutationContext<U>, Queryable {}

/** It may return `refuse(reason)`. */
export type SqlFunction<Args, Result, U = Caller> = (
  tx: SqlTransaction<U>,
  args: Args,
) => PromiseLike<Result | { readonly refused: string }> | Result | { readonly refused: string };

type Answer = Awaited<ReturnType<OutsideFunction<unknown>>>;
type Refused = Extract<Answer, { reason: string }>;
type Verdict = Refused | { readonly result: string | undefined };

interface SqlError {
  readonly code?: unknown;
  readonly constraint?: string;
  readonly column?: string;
}

/** So that a server which hangs holds no locks for ever. */
const IDLE_MS_MAX = 15_000;
/** The classes of SQLSTATE that blame the data: invalid values, violated constraints, and the app's `raise`. */
const OF_DATA = /^(22|23|44|P0)...$/;

export function outsideFunctionOf<Args>(
  pool: Pool,
  name: string,
  run: SqlFunction<Args, unknown, never>,
  { onCommit, ...options }: SqlMutationOptions & { onCommit(): void } = { onCommit() {} },
): OutsideFunction<Args> {
  checkOptions(name, options);
  return (call) =>
    inTransaction(pool, async (sql) => {
      if (options.isolation)
        await sql.query(`set transaction isolation level ${options.isolation}`);
      const { user, room, topic, writer, sequence } = call;
      const id = JSON.stringify([user.id, writer, sequence, room, topic]);
      // Waits for another server that runs the same call.
      const { rowCount } = await sql.query(
        'insert into odradek.calls (id) values ($1) on conflict do nothing',
        [id],
      );
      if (rowCount === 0) return earlierAnswer(sql, id);
      await sql.query(
        `set local idle_in_transaction_session_timeout = ${IDLE_MS_MAX}; savepoint odradek_call`,
      );
      const verdict = await verdictOf(sql, name, run, call);
      if ('reason' in verdict) {
        const stored = JSON.stringify({ errorName: verdict.errorName, reason: verdict.reason });
        await sql.query('rollback to savepoint odradek_call');
        await sql.query('update odradek.calls set verdict = $2 where id = $1', [id, stored]);
        return verdict;
      }
      const { result } = verdict;
      await sql.query(
        `with added as (
           insert into odradek.changes (room, topic, author, call) values ($3, $4, $5, $6) returning id
         ) update odradek.calls set verdict = $2, change = (table added) where id = $1`,
        [
          id,
          JSON.stringify(verdict),
          room,
          topic,
          user.id || null,
          JSON.stringify({ writer, sequence, result }),
        ],
      );
      return {};
    }).finally(onCommit);
}

async function earlierAnswer(sql: Queryable, id: string): Promise<Answer> {
  const { rows } = await sql.query<{ verdict: string | null; waits: boolean }>(
    `select verdict, exists (select from odradek.changes where id = change) as waits
     from odradek.calls where id = $1`,
    [id],
  );
  const { verdict: stored, waits } = rows[0]!;
  if (stored === null)
    return { errorName: 'MutationFailed', reason: 'the mutation has ended its own transaction' };
  const verdict = JSON.parse(stored) as Verdict;
  return 'reason' in verdict ? verdict : waits ? {} : { relayed: verdict };
}

/** Rejects if the database is to blame, so that the call is repeated. */
async function verdictOf<Args>(
  sql: Queryable,
  name: string,
  run: SqlFunction<Args, unknown, never>,
  { user, room, params, args }: OutsideCall<Args>,
): Promise<Verdict> {
  /** The first failure of a statement that the function has not undone with a savepoint of its own. */
  let failure: unknown;
  let hasEnded = false;
  const query: Queryable['query'] = (statement, values) => {
    // The connection may serve another call by now.
    if (hasEnded) return Promise.reject(new RangeError('the mutation has ended'));
    const answer = sql.query(statement, values);
    answer.then(
      () => (failure = undefined),
      (error: unknown) => (failure ??= error),
    );
    return answer;
  };
  let verdict: Verdict;
  try {
    const returned = await run({ user: user as never, room, params, query }, args);
    verdict = refusalIn(returned) ?? storedResult(returned);
  } catch (cause) {
    verdict = failureOf(name, cause);
  }
  // At the commit a violation would also roll back the verdict.
  const checked = query('reason' in verdict ? 'select' : 'set constraints all immediate');
  hasEnded = true;
  await checked.catch(() => {});
  if (failure === undefined) return verdict;
  const refusal = refusalOf(failure);
  return 'reason' in verdict && verdict.cause === undefined ? verdict : refusal;
}

/** Postgres's own messages may quote rows that the user may not see. Throws an error that does not blame the data. */
function refusalOf(error: unknown): Refused {
  const { code, constraint, column } = error as SqlError;
  if (typeof code !== 'string' || !OF_DATA.test(code)) throw error;
  if (code === 'P0001') return { errorName: 'NotAllowed', reason: messageOf(error).slice(0, 1000) };
  const reason = `the database has refused it: ${constraint ?? column ?? 'a value is invalid'} (${code})`;
  return { errorName: 'ConstraintViolated', reason };
}

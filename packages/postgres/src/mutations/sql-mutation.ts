/** Runs the server's half of a mutation as a transaction. */
import type { Caller, MutationContext, Table } from '@odradek/rooms';
import { failureOf, isOutage, refusalIn, storedResult } from '@odradek/rooms/bridges';
import type { GuardedOutsideCall, OutsideFunction, ReuseCheck } from '@odradek/rooms/bridges';
import type { Pool, Queryable } from '../pool.ts';
import { append } from './append.ts';
import { callPoolOf } from './call-pool.ts';
import { UNDO_FUNCTION, commitCall, earlierAnswer, openCall } from './call-record.ts';
import type { Answer, Opened, Verdict } from './call-record.ts';
import { CatchUp, RoomsBehind, noLag, type Lag } from './catch-up.ts';
import { refusalOfEscape } from './confined-calls.ts';
import { refusalOfAdoption } from './created-parents.ts';
import { refusalOfReuse } from './late-calls.ts';
import { checkIsolation, type SqlMutationOptions } from './options.ts';
import { ParentLocks } from './parent-locks.ts';
import { poolViewOf } from './pool-view.ts';
import { NeedsIsolation, Session } from './session.ts';
import { failureBehind, isConflict, refusalOf } from './sql-errors.ts';

export type { SqlMutationOptions };

/** A transaction for one call. A transaction that is begun in it becomes a savepoint. */
export interface SqlTransaction<U = Caller> extends MutationContext<U>, Queryable {
  /** The same transaction as a `Pool` of `pg`, for an ORM. */
  // oxlint-disable-next-line typescript/no-explicit-any -- ORMs ask for the class of `pg`, which is not imported here
  readonly pool: any;
  /** Adds an event to a table of the mutation's topic. It commits and arrives with the rows. Await it. */
  append<In>(to: Table<In, unknown>, value: NoInfer<In>): Promise<void>;
}

/** It may run several times for one call. It may return or throw `refuse(reason)`. */
export type SqlFunction<Args, Result, U = Caller> = (
  tx: SqlTransaction<U>,
  args: Args,
) => PromiseLike<Result | { readonly refused: string }> | Result | { readonly refused: string };

/** After so many conflicts in a row the call waits, as in an outage. */
const RUNS_MAX = 10;
/**
 * Later runs take the locks of parents before the function, so that faster calls cannot overtake a slow one for ever.
 * The first runs do not, because that holds up the others for longer, and can cause a deadlock.
 */
const OPTIMISTIC_RUNS = 2;

const lags = new WeakMap<ReuseCheck, Lag>();

function lagOf({ reuses, givenUpFor }: GuardedOutsideCall<unknown>): Lag {
  if (reuses === undefined || givenUpFor) return noLag();
  if (!lags.has(reuses)) lags.set(reuses, noLag());
  return lags.get(reuses)!;
}

export function outsideFunctionOf<Args>(
  pool: Pool,
  name: string,
  run: SqlFunction<Args, unknown, never>,
  { onCommit, ...options }: SqlMutationOptions & { onCommit(): void },
): OutsideFunction<Args> {
  checkIsolation(name, options);

  /** Runs the function in the open transaction, more than once if it may have dropped a refusal. */
  function decide(
    call: GuardedOutsideCall<Args>,
    sql: Queryable,
    opened: Opened,
  ): Promise<Verdict> {
    const { user, room, params, args } = call;
    let hasRun = false;
    const runOnce = async (): Promise<Verdict> => {
      if (hasRun) await sql.query(UNDO_FUNCTION);
      hasRun = true;
      const session = new Session(sql, opened.isolation);
      const tx: SqlTransaction<never> = {
        user: user as never,
        room,
        params,
        query: session.queryOf(),
        pool: poolViewOf(pool, session),
        append: (to, value) => append(tx.query, call, to, value),
      };
      return await verdictOf(name, session, () => run(tx, args));
    };
    return call.guarded ? call.guarded(runOnce) : runOnce();
  }

  async function answerOf(
    call: GuardedOutsideCall<Args>,
    sql: Queryable,
    lockTimeoutMs: number,
  ): Promise<Answer> {
    const { givenUpFor, orphans, reuses } = call;
    let { isolation } = options;
    const locks = new ParentLocks(sql);
    const catchUp = new CatchUp(call, sql, lagOf(call));
    const isLate = reuses?.isLate() === true;
    await catchUp.wait(onCommit);
    for (let runs = 1; ; runs++) {
      try {
        const opened = await openCall(sql, call, isolation, lockTimeoutMs);
        if (opened === undefined) return await earlierAnswer(sql, call);
        if (runs > OPTIMISTIC_RUNS) await locks.takeAgain();
        const terms = givenUpFor
          ? failureOf(name, givenUpFor)
          : await call.whyUndone?.(opened.incarnation);
        let verdict = terms && 'reason' in terms ? terms : await decide(call, sql, opened);
        const open = { name, call, pool, sql, opened, lockTimeoutMs, locks, catchUp };
        if (terms && 'whyExceeded' in terms && !('reason' in verdict))
          verdict = (await refusalOfEscape(open, terms)) ?? verdict;
        if (orphans !== undefined && !('reason' in verdict))
          verdict = (await refusalOfAdoption(open, orphans)) ?? verdict;
        if (isLate && !('reason' in verdict))
          verdict = (await refusalOfReuse(open, reuses)) ?? verdict;
        await commitCall(sql, call, opened, verdict);
        if ('reason' in verdict) return verdict;
        onCommit();
        return {};
      } catch (error) {
        const isBehind = error instanceof RoomsBehind;
        if (error instanceof NeedsIsolation) isolation = error.isolation;
        else if (!(isBehind || isConflict(error)) || runs >= RUNS_MAX) throw error;
        await sql.query('rollback');
        if (isBehind) await catchUp.wait(onCommit);
      }
    }
  }

  return (call) => callPoolOf(pool).run(call, answerOf.bind(null, call));
}

/** Rejects if the call has to run again. */
async function verdictOf(name: string, session: Session, run: () => unknown): Promise<Verdict> {
  let verdict: Verdict;
  try {
    const returned = await run();
    verdict = refusalIn(returned) ?? storedResult(returned);
  } catch (cause) {
    verdict = failureOf(name, cause);
  }
  await session.end(!('reason' in verdict));
  const { interruption, abortedBy, failures, misuse } = session;
  if (interruption !== undefined) throw interruption;
  const thrown = 'reason' in verdict ? verdict.cause : undefined;
  if (Object(thrown).retriable === true) throw thrown;
  if (Object(thrown).retriable === false) return verdict;
  const failure = failureBehind(thrown, failures) ?? abortedBy;
  if (failure === undefined && isOutage(thrown)) throw thrown;
  const refusal = failure && refusalOf(name, failure);
  if (!('reason' in verdict)) return refusal ?? (misuse ? failureOf(name, misuse) : verdict);
  return thrown === undefined ? verdict : (refusal ?? verdict);
}

/** Runs the server's half of a mutation as a transaction. */
import type { Caller, MutationContext, Table } from '@odradek/rooms';
import { failureOf, isOutage, refusalIn, storedResult } from '@odradek/rooms/bridges';
import type { GuardedOutsideCall, OutsideFunction, ReuseCheck } from '@odradek/rooms/bridges';
import type { Pool, Queryable } from '../pool.ts';
import { append } from './append.ts';
import { callPoolOf, type Pause } from './call-pool.ts';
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

/** What an attempt of a call keeps while it pauses without a connection. */
interface Attempt {
  readonly locks: ParentLocks;
  readonly catchUp: CatchUp;
  isolation: SqlMutationOptions['isolation'];
  isLate: boolean;
  runs: number;
}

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
    attempt: Attempt,
    sql: Queryable,
    lockTimeoutMs: number,
  ): Promise<Answer | Pause> {
    const { givenUpFor, orphans, reuses } = call;
    const { locks, catchUp } = attempt;
    attempt.isLate ||= reuses?.isLate() === true;
    for (;;) {
      // The last look and the run share a turn, so that no wait in line lets the look grow old.
      const pause = await catchUp.nextPause(sql);
      if (pause !== undefined) {
        // This wakes the bridges.
        onCommit();
        return pause;
      }
      attempt.runs++;
      try {
        const opened = await openCall(sql, call, attempt.isolation, lockTimeoutMs);
        if (opened === undefined) return await earlierAnswer(sql, call);
        if (attempt.runs > OPTIMISTIC_RUNS) await locks.takeAgain(sql);
        const terms = givenUpFor
          ? failureOf(name, givenUpFor)
          : await call.whyUndone?.(opened.incarnation);
        let verdict = terms && 'reason' in terms ? terms : await decide(call, sql, opened);
        const open = { name, call, pool, sql, opened, lockTimeoutMs, locks, catchUp };
        if (terms && 'whyExceeded' in terms && !('reason' in verdict))
          verdict = (await refusalOfEscape(open, terms)) ?? verdict;
        if (orphans !== undefined && !('reason' in verdict))
          verdict = (await refusalOfAdoption(open, orphans)) ?? verdict;
        if (reuses !== undefined && attempt.isLate && !('reason' in verdict))
          verdict = (await refusalOfReuse(open, reuses)) ?? verdict;
        await commitCall(sql, call, opened, verdict);
        if ('reason' in verdict) return verdict;
        onCommit();
        return {};
      } catch (error) {
        const mayPass = error instanceof RoomsBehind || isConflict(error);
        if (error instanceof NeedsIsolation) attempt.isolation = error.isolation;
        else if (!mayPass || attempt.runs >= RUNS_MAX) throw error;
        await sql.query('rollback');
      }
    }
  }

  return (call) => {
    let attempt: Attempt | undefined;
    return callPoolOf(pool).run(call, (sql, lockTimeoutMs) => {
      // The time to wait for a bridge begins with the first turn.
      attempt ??= {
        locks: new ParentLocks(),
        catchUp: new CatchUp(call, lagOf(call)),
        isolation: options.isolation,
        isLate: false,
        runs: 0,
      };
      return answerOf(call, attempt, sql, lockTimeoutMs);
    });
  };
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

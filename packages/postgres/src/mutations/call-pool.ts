/** Lends calls a part of the app's pool, each one connection for a limited time. */
import { CallInDoubt, Late, Turns, inTime, type OutsideCall } from '@odradek/rooms/bridges';
import type { Pool, Queryable } from '../pool.ts';
import { idOf, type Answer } from './call-record.ts';
import { isConflict, isLockTimeout } from './sql-errors.ts';

type Call = OutsideCall<unknown>;
type Work = (sql: Queryable, lockTimeoutMs: number) => Promise<Answer>;

const DEFAULT_POOL_SIZE = 10;
/** Of a call's time. To lock a row can take two waits, and those must not make the call look slow. */
const LOCK_SHARE = 0.4;
/** While calls pile up behind a lock, so that those which do not need it get their turn. */
const CONGESTED_LOCK_SHARE = 0.01;

const callPools = new WeakMap<Pool, CallPool>();

export function callPoolOf(pool: Pool): CallPool {
  if (!callPools.has(pool)) callPools.set(pool, new CallPool(pool));
  return callPools.get(pool)!;
}

export class CallPool {
  readonly #pool: Pool;
  readonly #turns: Turns;
  readonly #running = new Map<string, Promise<Answer>>();
  #congestedUntilMs = -Infinity;

  constructor(pool: Pool & { readonly options?: { readonly max?: number } }) {
    this.#pool = pool;
    this.#turns = new Turns(Math.max(1, Math.floor((pool.options?.max ?? DEFAULT_POOL_SIZE) / 2)));
  }

  /** A call that is repeated while it runs gets the same answer. If `work` resolves, it has ended its transaction. */
  run(call: Call, work: Work): Promise<Answer> {
    const id = idOf(call);
    if (!this.#running.has(id))
      this.#running.set(
        id,
        this.#inTurn(call, work).finally(() => this.#running.delete(id)),
      );
    return this.#running.get(id)!;
  }

  #inTurn(call: Call, work: Work): Promise<Answer> {
    const { clock, timeoutMs, user } = call;
    let leaveLine: ((error: Error) => void) | undefined;
    const timer = clock.setTimeout(
      () =>
        leaveLine?.(
          new Error('other calls hold all the connections that calls may use: half of the pool'),
        ),
      timeoutMs,
    );
    return this.#turns
      .run(
        user.id,
        () => this.#withConnection(call, work),
        (leave) => (leaveLine = leave),
      )
      .finally(() => clock.clearTimeout(timer));
  }

  async #withConnection({ clock, timeoutMs }: Call, work: Work): Promise<Answer> {
    const client = await this.#pool.connect();
    // Without a listener a lost connection would end the process. The next statement fails with it.
    const ignore = (): void => {};
    client.on('error', ignore);
    const isCongested =
      this.#turns.waitingCount > 0 && clock.monotonicMs() < this.#congestedUntilMs;
    const lockTimeoutMs = timeoutMs * (isCongested ? CONGESTED_LOCK_SHARE : LOCK_SHARE);
    let isClean = false;
    try {
      const answer = await inTime(clock, timeoutMs, work(client, lockTimeoutMs));
      isClean = true;
      return answer;
    } catch (error) {
      if (error instanceof Late)
        throw new CallInDoubt(
          'slow',
          `the call was cancelled after ${timeoutMs} ms (limits.ruleTimeoutMs)`,
        );
      if (isLockTimeout(error)) this.#congestedUntilMs = clock.monotonicMs() + timeoutMs;
      if (isLockTimeout(error) || isConflict(error))
        isClean = await inTime(clock, timeoutMs, client.query('rollback')).then(
          () => true,
          () => false,
        );
      throw error;
    } finally {
      if (isClean) client.off('error', ignore);
      // Closing cancels and rolls back. It also gets rid of a connection to a former primary.
      client.release(!isClean);
    }
  }
}

/** Lends calls a part of the app's pool, each one connection for a limited time. */
import {
  CallInDoubt,
  Changes,
  Late,
  Turns,
  inTime,
  type OutsideCall,
} from '@odradek/rooms/bridges';
import type { Pool, Queryable } from '../pool.ts';
import { idOf, type Answer } from './call-record.ts';
import { isConflict, isLockTimeout } from './sql-errors.ts';

type Call = OutsideCall<unknown>;
/** If it resolves, it has ended its transaction. */
type Work = (sql: Queryable, lockTimeoutMs: number) => Promise<Answer | Pause>;

/** The work gives up its turn and its connection, and is then called again. It has to limit how often it asks for that. */
export interface Pause {
  readonly pauseMs: number;
  /** The pause grows up to this if many calls pause. */
  readonly pauseMsMax: number;
}

/** Work that throws it has no open transaction, so its connection is kept. */
export class WaitedInVain extends Error {}

const DEFAULT_POOL_SIZE = 10;
/** Of a call's time. To lock a row can take two waits, and those must not make the call look slow. */
const LOCK_SHARE = 0.4;
/** While calls pile up behind a lock, so that those which do not need it get their turn. */
const CONGESTED_LOCK_SHARE = 0.01;
/** For each call that pauses, so that together they take about 100 turns in a second. */
const PAUSE_MS_PER_CALL = 10;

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
  #pausingCount = 0;

  constructor(pool: Pool & { readonly options?: { readonly max?: number } }) {
    this.#pool = pool;
    this.#turns = new Turns(Math.max(1, Math.floor((pool.options?.max ?? DEFAULT_POOL_SIZE) / 2)));
  }

  /** A call that is repeated while it runs gets the same answer. */
  run(call: Call, work: Work): Promise<Answer> {
    const id = idOf(call);
    if (!this.#running.has(id))
      this.#running.set(
        id,
        this.#answerOf(call, work).finally(() => this.#running.delete(id)),
      );
    return this.#running.get(id)!;
  }

  async #answerOf(call: Call, work: Work): Promise<Answer> {
    for (;;) {
      const result = await this.#inTurn(call, work);
      if (!('pauseMs' in result)) return result;
      const pauseMs = Math.max(result.pauseMs, PAUSE_MS_PER_CALL * this.#pausingCount);
      this.#pausingCount++;
      await new Changes(call.clock).pause(Math.min(pauseMs, result.pauseMsMax));
      this.#pausingCount--;
    }
  }

  #inTurn(call: Call, work: Work): Promise<Answer | Pause> {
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

  async #withConnection({ clock, timeoutMs }: Call, work: Work): Promise<Answer | Pause> {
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
      isClean = error instanceof WaitedInVain;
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

/** Keeps one connection to the database, waits there for its turn among the servers, and relays whenever it is notified. */
import { Changes, retryPauseMs, type BridgePort } from '@odradek/rooms/bridges';
import type { Pool, PoolClient, Queryable } from './pool.ts';
import { Relay } from './relay.ts';
import { CHANNEL, LOCKS, sourceOf } from './schema.ts';

/** An idle bridge shows this often that it lives. Otherwise the database gives its turn to another. */
const HEARTBEAT_MS = 10_000;
const SILENCE_MS_MAX = 3 * HEARTBEAT_MS;
/** A bridge without the turn asks again this often, to notice a dead connection. */
const STANDBY_MS = 60_000;
const ANSWER_MS_MAX = STANDBY_MS + SILENCE_MS_MAX;
const RETRY_MS_MAX = 2000;
const WARNING_MS = 60_000;
const LOCK_NOT_AVAILABLE = '55P03';

/** A deletion that is lost in a crash only repeats changes, which the rooms recognise. */
const SETTINGS = `
set idle_session_timeout = ${SILENCE_MS_MAX}; set lock_timeout = ${STANDBY_MS}; set statement_timeout = 0;
set synchronous_commit = off; set default_transaction_isolation = 'read committed';
set enable_seqscan = off; set enable_bitmapscan = off; set jit = off; set plan_cache_mode = force_generic_plan`;

/** A running bridge. */
export interface Bridge extends AsyncDisposable {
  /** Gives its connection back. Call it before the broker stops and the pool ends. */
  stop(): Promise<void>;
}

export function startBridge(pool: Pool, port: BridgePort): Bridge {
  const { clock, random, logger } = port;
  const changes = new Changes(clock);
  let failures = 0;
  let warnedMs = -Infinity;

  /** Settles as `work` does, or rejects at the stop. */
  const unlessStopped = async <T>(work: Promise<T>): Promise<T> => {
    let isSettled = false;
    const settle = (): void => ((isSettled = true), changes.notify());
    work.then(settle, settle);
    await changes.until(() => isSettled);
    return work;
  };

  async function serve(client: PoolClient): Promise<never> {
    let isDue = true;
    const wake = (): void => ((isDue = true), changes.notify());
    // After an error the next statement fails.
    for (const event of ['notification', 'error']) client.on(event, wake);
    const sql = withTimeout(client);
    await unlessStopped(sql.query(SETTINGS));
    const relay = new Relay(sql, port, await unlessStopped(sourceOf(sql)));
    await unlessStopped(takeTurn(sql, port));
    await unlessStopped(sql.query(`listen ${CHANNEL}`));
    for (;;) {
      isDue = false;
      const hasMore = await unlessStopped(relay.step());
      failures = 0;
      if (!hasMore) await changes.until(() => isDue, HEARTBEAT_MS);
    }
  }

  async function connectAndServe(): Promise<never> {
    const connecting = pool.connect();
    try {
      return await serve(await unlessStopped(connecting));
    } finally {
      // Its settings and its lock must not reach the app.
      connecting.then(
        (client) => client.release(true),
        () => {},
      );
    }
  }

  async function run(): Promise<void> {
    while (!changes.isClosed) {
      const error: unknown = await connectAndServe().catch((cause: unknown) => cause);
      if (changes.isClosed) return;
      if (++failures === 1 || clock.monotonicMs() - warnedMs > WARNING_MS) {
        warnedMs = clock.monotonicMs();
        logger.warn('the bridge from Postgres has failed, and tries again', { error });
      }
      await changes.pause(retryPauseMs(random, failures, RETRY_MS_MAX)).catch(() => {});
    }
  }

  const running = run();
  const stop = (): Promise<void> => (changes.close(), running);
  return { stop, [Symbol.asyncDispose]: stop };
}

/** The turn only saves work. Servers with other topics have a turn of their own, so that each topic has a bridge. */
async function takeTurn(sql: Queryable, { app }: BridgePort): Promise<void> {
  const name = [app.name, ...[...app.topics.keys()].sort()].join();
  for (;;)
    try {
      await sql.query(`select pg_advisory_lock(${LOCKS + 1}, hashtext($1))`, [name]);
      return;
    } catch (error) {
      if ((error as { code?: unknown }).code !== LOCK_NOT_AVAILABLE) throw error;
    }
}

const withTimeout = (client: Queryable): Queryable => ({
  query: (statement, values) =>
    client.query({
      ...(typeof statement === 'string'
        ? { text: statement, ...(values && { values }) }
        : statement),
      query_timeout: ANSWER_MS_MAX,
    }),
});

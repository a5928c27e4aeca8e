/** make-first-data.mjs runs these with earlier versions, and postgres.test.ts opens what they leave. */
import { execFileSync } from 'node:child_process';
import { cp, rename, rm } from 'node:fs/promises';
import { postgres, type Postgres } from '@odradek/postgres';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { freePort } from '../../test/support/free-port.ts';
import { poolOf, startPostgres } from '../../test/support/postgres-server.ts';
import { until } from '../../test/support/until.ts';
import { ITEMS, LABELS, add, shopApp } from './postgres-shop.ts';

const TABLE = `create table items (id text primary key, n integer); insert into items values ('sum', 0)`;

export const NARROW = { ...ITEMS, value: "jsonb_build_object('n', n)" };
export const WIDE = { ...ITEMS, value: "jsonb_build_object('n', n, 'id', id)" };
/** The same table in a second topic. */
export const BLANK = { ...ITEMS, topic: LABELS.topic, value: "'{}'::jsonb" };

const dump = (url: string, folder: string): unknown =>
  execFileSync('pg_dump', ['--inserts', '--no-owner', '--file', `${folder}/dump.sql`, url]);

/** An aborted deploy wanted `WIDE`, which is abandoned, and `BLANK`, about which a question is still open. */
export async function abortDeploy(folder: string): Promise<void> {
  await using server = await startPostgres(await freePort());
  const pool = poolOf(server.urlOf());
  const [old, later] = [postgres(pool), postgres(poolOf(server.urlOf()))];
  await pool.query(TABLE);
  for (const options of [NARROW, { ...BLANK, value: NARROW.value }])
    await old.syncTable('items', options);
  await using broker = await startBroker({ app: shopApp(old), port: 0, dataDir: `${folder}/data` });
  const port = broker.bridgePort();
  let skippedMs = 0;
  const monotonicMs = { value: () => port.clock.monotonicMs() + skippedMs };
  const clock = Object.create(port.clock, { monotonicMs });
  const bridge = old.bridge({ bridgePort: () => ({ ...port, clock }) });
  await bridge.caughtUp();
  for (const options of [WIDE, BLANK]) await later.syncTable('items', options);
  const aborted = later.bridge(broker);
  await aborted.caughtUp();
  await aborted.stop();
  for (; skippedMs < 100_000; skippedMs += 5000) await bridge.caughtUp();
  await bridge.stop();
  dump(server.urlOf(), folder);
}

/** A migration has hidden the column `n` under a server that wants `NARROW`. */
export async function leaveUnadopted(folder: string): Promise<void> {
  await using server = await startPostgres(await freePort());
  const pool = poolOf(server.urlOf());
  const db = postgres(pool);
  await pool.query(TABLE);
  await db.syncTable('items', NARROW);
  await using broker = await startBroker({ app: shopApp(db), port: 0, dataDir: `${folder}/data` });
  const bridge = db.bridge(broker);
  await bridge.caughtUp();
  await pool.query(await db.sql.syncTable('items', { ...ITEMS, value: BLANK.value }));
  await bridge.caughtUp();
  await bridge.stop();
  dump(server.urlOf(), folder);
}

/** While no bridge ran, the step from `WIDE` to `NARROW` has dropped a change from the outbox. */
export async function dropChange(folder: string): Promise<void> {
  await using server = await startPostgres(await freePort());
  const pool = poolOf(server.urlOf());
  const db = postgres(pool);
  await pool.query(TABLE);
  await db.syncTable('items', WIDE);
  await using broker = await startBroker({ app: shopApp(db), port: 0, dataDir: `${folder}/data` });
  const bridge = db.bridge(broker);
  await bridge.caughtUp();
  await bridge.stop();
  await pool.query('update items set n = 1');
  await pool.query(
    'begin isolation level repeatable read; lock table odradek.turn; select odradek.collect(false); commit',
  );
  await db.syncTable('items', NARROW);
  dump(server.urlOf(), folder);
}

/** A restore has taken two calls that have published from the log. The first has been repeated since. */
export async function losePublished(folder: string): Promise<void> {
  await using server = await startPostgres(await freePort());
  const pool = poolOf(server.urlOf());
  const db = postgres(pool);
  const [dataDir, backup] = [`${folder}/data`, `${folder}/backup`];
  await pool.query(TABLE);
  await db.syncTable('items', ITEMS);
  async function serve(amounts: readonly number[], bridging?: Postgres): Promise<void> {
    await using broker = await startBroker({ app: shopApp(db), port: 0, dataDir });
    await using bridge = bridging?.bridge(broker);
    await bridge?.caughtUp();
    for (const n of amounts)
      await broker.room('shop').mutate(add, n, { idempotencyKey: `add ${n}` });
    await until(async () => (await pool.query('select from odradek.outbox')).rowCount === 0);
  }
  await serve([], db);
  await cp(dataDir, backup, { recursive: true });
  await serve([1, 10], db);
  await rm(dataDir, { recursive: true });
  await rename(backup, dataDir);
  await serve([1]);
  dump(server.urlOf(), folder);
}

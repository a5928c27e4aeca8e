/** Tests values, expressions and combinations of servers that could hold up a bridge. */
import type { Logger } from '@odradek/ports';
import { postgres } from '@odradek/postgres';
import { defineApp, topic, type AnyTopic } from '@odradek/rooms';
import pg from 'pg';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres, type PostgresServer } from '../support/postgres-server.ts';

const orders = topic('orders', { keep: 'latest' });
const ALL = { topic: orders, room: "'all'" };

let server: PostgresServer;
let count = 0;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

async function start(rows = 3) {
  const admin = poolOf(server.urlOf());
  await admin.query(`create database shop${++count}`);
  await admin.end();
  const pool = poolOf(server.urlOf(`shop${count}`));
  onTestFinished(() => pool.end());
  await pool.query(`
    create table orders (id int primary key, status text);
    insert into orders select generate_series(1, ${rows}), 'open'`);
  const db = postgres(pool);
  async function serve(topics: AnyTopic[] = [orders]) {
    const logged: string[] = [];
    const note = (message: string): void => void logged.push(message);
    const logger: Logger = { debug() {}, info() {}, warn: note, error: note, child: () => logger };
    const app = defineApp({
      topics,
      authenticate: () => undefined,
      rooms: { all: { read: () => true } },
    });
    const broker = await startBroker({ app, port: 0, logger });
    const site = {
      broker,
      logged,
      bridge: db.bridge(broker),
      async keys(): Promise<unknown[]> {
        await site.bridge.caughtUp();
        return (await broker.room('all').read(topics[0]!)).map(({ key }) => key).sort();
      },
    };
    onTestFinished(() => site.bridge.stop().then(() => broker.stop()));
    await site.bridge.caughtUp();
    return site;
  }
  return { pool, db, serve };
}

it('goes on after a change whose topic is too long for an index', async () => {
  const { pool, db, serve } = await start();
  await db.syncTable('orders', ALL);
  await pool.query(
    "select odradek.publish('all', string_agg(md5(n::text), ''), 'a', '1') from generate_series(1, 200) n",
  );
  expect(await (await serve()).keys()).toEqual(['1', '2', '3']);
});

it('reads a table a few times when many rows with the same key go', async () => {
  const { pool, db, serve } = await start(30);
  await db.syncTable('orders', { ...ALL, key: 'status' });
  await (await serve()).bridge.stop();
  await pool.query('delete from orders');
  const results = await pool.query(`set local track_functions = 'pl'; select odradek.collect(false);
    select calls::int from pg_stat_xact_user_functions where funcname = 'evaluate'`);
  expect([results].flat().at(-1)!.rows[0].calls).toBeLessThan(10);
});

it('takes out rows that the rooms had before a new installation', async () => {
  const { db, serve } = await start();
  await db.syncTable('orders', ALL);
  const site = await serve();
  await site.bridge.stop();
  await db.uninstall();
  await db.syncTable('orders', ALL);
  site.bridge = db.bridge(site.broker);
  expect(await site.keys()).toEqual(['1', '2', '3']);
  await db.unsyncTable('orders', { topic: orders });
  expect(await site.keys()).toEqual([]);
});

it('lets two logs come to rest although a value differs each time', async () => {
  const { pool, db, serve } = await start();
  await db.syncTable('orders', { ...ALL, value: 'to_jsonb(now())' });
  const first = await serve();
  await first.bridge.stop();
  await (await serve()).bridge.stop();
  first.bridge = db.bridge(first.broker);
  await first.bridge.caughtUp();
  const due =
    await pool.query(`select it.reason from odradek.cursors as it join odradek.topics using (topic)
    where it.generation < topics.generation + requests`);
  expect(due.rows).toEqual([]);
});

it('rejects only the row on which a function raises a code of its own', async () => {
  const { pool, db, serve } = await start();
  await pool.query(`create function checked(status text) returns text immutable language plpgsql as $$
    begin if status = 'bad' then raise sqlstate 'U0001'; end if; return status; end $$`);
  await db.syncTable('orders', { ...ALL, value: 'to_jsonb(checked(status))' });
  const { keys } = await serve();
  await pool.query("update orders set status = 'bad' where id = 1");
  expect(await keys()).toEqual(['2', '3']);
});

it('takes small steps while an expression is slow', async () => {
  const { pool, db, serve } = await start(700);
  await pool.query(`create function slow(id int) returns text language sql as $$
    select pg_sleep(0.15) where id = 1; select 'x' $$`);
  await db.syncTable('orders', { ...ALL, value: 'to_jsonb(slow(id))' });
  await pool.query('alter table odradek.shown add step xid8 default pg_current_xact_id()');
  await serve();
  const steps = await pool.query('select distinct step from odradek.shown');
  expect(steps.rowCount).toBeGreaterThan(2);
});

it("fetches a step for longer than the app's statement timeout", async () => {
  const { db, serve } = await start();
  await db.syncTable('orders', ALL);
  const site = await serve();
  await site.bridge.stop();
  const pool = new pg.Pool({
    connectionString: server.urlOf(`shop${count}`),
    statement_timeout: 9000,
  });
  const check = "select 1 / (current_setting('statement_timeout') <> '9s')::int; $&";
  pool.on('connect', (client) => {
    const query = client.query.bind(client);
    Object.assign(client, {
      query: (it: pg.QueryConfig) =>
        query({ ...it, text: it.text.replace('fetch odradek_step', check) }),
    });
  });
  const bridge = postgres(pool).bridge(site.broker);
  onTestFinished(() => bridge.stop().then(() => pool.end()));
  expect(await bridge.reconcile({ dryRun: true })).toMatchObject([{ rows: 3 }]);
});

it('reconciles if a bulk change needs more temporary space than Postgres has', async () => {
  const { pool, db, serve } = await start(300);
  await db.syncTable('orders', ALL);
  const site = await serve();
  await site.bridge.stop();
  await pool.query(`update orders set status = repeat('x', 1000); delete from orders where id = 1;
    select odradek.publish('all', 'orders', '0', '1')`);
  await pool.query(`set local temp_file_limit = 0; set local work_mem = 64;
    select odradek.collect(false)`);
  site.bridge = db.bridge(site.broker);
  expect((await site.keys()).slice(0, 2)).toEqual(['0', '10']);
});

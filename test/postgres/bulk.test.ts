/** Tests what a first copy costs, and that neither it nor a bulk change holds up other topics. */
import { postgres } from '@odradek/postgres';
import { defineApp, topic } from '@odradek/rooms';
import type pg from 'pg';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { BULK_NOTES } from '../../packages/postgres/src/bridge/partial-rounds.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { until } from '../support/until.ts';

const orders = topic<string, number>('orders', { keep: 'latest' });
const notes = topic<string, number>('notes', { keep: 'latest' });
const app = defineApp({
  topics: [orders, notes],
  authenticate: () => undefined,
  rooms: { all: { read: () => true } },
});
const ORDERS = { topic: orders, room: "'all'", value: 'watched(n)' };
const BULK_ROWS = BULK_NOTES + 4500;
/** The evaluation of a negative number waits for this advisory lock. */
const GATE = 1;

let server: PostgresServer;
let count = 0;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

async function start(rows: number) {
  const admin = poolOf(server.urlOf());
  await admin.query(`create database shop${++count}`);
  await admin.end();
  const pool = poolOf(server.urlOf(`shop${count}`));
  onTestFinished(() => pool.end());
  await pool.query(`
    create table orders (id int primary key, n int);
    create table notes (id int primary key, n int);
    insert into orders select generate_series(1, ${rows}), 0;
    create sequence evaluations;
    create function watched(n int) returns jsonb language plpgsql as $$ begin
      perform nextval('evaluations');
      if n < 0 then perform pg_advisory_xact_lock_shared(${GATE}); end if;
      return to_jsonb(n);
    end $$`);
  const db = postgres(pool);
  await db.syncTable('orders', ORDERS);
  await db.syncTable('notes', { topic: notes, room: "'all'", value: 'to_jsonb(n)' });
  const broker = await startBroker({ app, port: 0, logger: quietLogger('bulk') });
  onTestFinished(() => broker.stop());

  /** `before` is called with each message of the bridge, which waits for it. */
  function startBridge(before: (text: string) => unknown = () => {}) {
    async function connect() {
      const client = await pool.connect();
      return {
        async query(statement: pg.QueryConfig) {
          await before(statement.text);
          return client.query(statement);
        },
        on: client.on.bind(client),
        off: client.off.bind(client),
        release: client.release,
      };
    }
    const watched = { totalCount: 0, connect };
    const bridge = postgres(watched).bridge(broker);
    onTestFinished(() => bridge.stop());
    return bridge;
  }

  const firstOf = async (query: string) => Object.values((await pool.query(query)).rows[0])[0];
  const valuesOf = async (of = orders): Promise<Record<string, unknown>> =>
    Object.fromEntries((await broker.room('all').read(of)).map((it) => [it.key, it.value]));
  const expectEqualRows = async (): Promise<void> =>
    expect(await valuesOf()).toEqual(await firstOf('select json_object_agg(id, n) from orders'));
  return { pool, db, broker, startBridge, firstOf, valuesOf, expectEqualRows };
}

const isWalk = (text: string): boolean => /odradek\.walk\(\s+source, true/.test(text);

it('evaluates each row once in a first copy, and does not read the rooms again', async () => {
  const { pool, startBridge, firstOf, expectEqualRows } = await start(1000);
  await pool.query("select setval('evaluations', 1); update orders set n = 1 where id <= 10");
  const messages: string[] = [];
  await startBridge((text) => messages.push(text)).caughtUp();
  // The changed rows were also collected, and checked when the copy began.
  expect(await firstOf('select last_value::int - 1 from evaluations')).toBe(1000 + 2 * 10);
  expect(messages.filter((it) => it.includes('is_adopted'))).toEqual([]);
  expect(messages.filter(isWalk).length).toBeLessThanOrEqual(1000 / 200 + 2);
  await expectEqualRows();
});

it('counts rows with the same key in a first copy, also across steps', async () => {
  const { db, startBridge, firstOf } = await start(201);
  await db.syncTable('orders', { ...ORDERS, key: 'id % 200' });
  await startBridge().caughtUp();
  const report = await firstOf("select report from odradek.cursors where topic = 'orders'");
  expect(report).toMatchObject({ rows: 201, added: 200, duplicates: 1 });
});

it('copies right while rows change between its steps, and after a bridge has died with a step in hand', async () => {
  const { pool, startBridge, expectEqualRows } = await start(3000);
  let walks = 0;
  async function change(text: string): Promise<void> {
    if (!isWalk(text)) return;
    walks++;
    await pool.query(`update orders set n = ${walks} where id % 50 = 0;
      delete from orders where id % 100 = ${walks}; insert into orders values (-${walks}, 0)`);
  }
  let hasDied = false;
  const first = startBridge(async (text) => {
    hasDied ||= text.includes('set progress') && /"after":"\d/.test(text);
    if (hasDied) throw new Error('the connection is lost');
    await change(text);
  });
  await until(() => hasDied);
  await first.stop();
  await startBridge(change).caughtUp();
  await expectEqualRows();
});

it.each([
  ['waits in Postgres', ''],
  [
    'another log has collected',
    'begin isolation level repeatable read; lock odradek.turn; select odradek.collect(false); commit',
  ],
])('lets other topics pass a bulk change, but not behind a recheck that %s', async (_, collect) => {
  const { pool, broker, startBridge, firstOf, valuesOf, expectEqualRows } = await start(0);
  let before = async (_text: string): Promise<void> => {};
  const bridge = startBridge((text) => before(text));
  await bridge.caughtUp();
  const gate = await pool.connect();
  onTestFinished(() => gate.release(true));
  await gate.query(`select pg_advisory_lock(${GATE})`);
  await pool.query(`insert into orders select generate_series(1, ${BULK_ROWS}), -1`);
  const blocked = "select count(*)::int from pg_locks where locktype = 'advisory' and not granted";
  await until(async () => (await firstOf(blocked)) === 1);

  // While Postgres evaluates the bulk, this transaction reaches only the other topic.
  await pool.query(`insert into notes values (1, 1); select odradek.publish('all', 'notes', 'a', '1');
    update orders set n = 1 where id = 1; select odradek.publish('all', 'orders', '2', '2'); update orders set n = 3 where id = 2`);
  await until(async () => Object.keys(await valuesOf(notes)).length === 2);
  await until(async () => (await firstOf('select count(*)::int from odradek.outbox')) === 0);
  expect(await valuesOf()).toEqual({});

  // Two more notes commit while the bulk is relayed. For each, this has the number of orders that came before it.
  const counts: number[] = [];
  const commits = [
    'insert into notes values (2, 1)',
    `begin; insert into notes values (3, 1); select odradek.recheck(); commit; ${collect}`,
  ];
  before = async (text) => {
    if (/odradek\.advance\(.*'notes'/.test(text))
      counts.push((await broker.listRooms('orders')).rooms[0]!.count);
    if (/odradek\.advance\(.*'orders'/.test(text) && commits.length + counts.length === 2)
      await pool.query(commits.shift() ?? '');
  };
  await gate.query(`select pg_advisory_unlock(${GATE})`);
  await until(() => counts.length === 2);
  expect(counts[0]).toBeLessThan(BULK_ROWS - 1000);
  expect(counts[1]).toBe(BULK_ROWS);
  await bridge.caughtUp();
  await expectEqualRows();
});

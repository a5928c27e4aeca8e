/** Tests reconciliation, the cursors of several logs, rechecks, and the limits of what waits in the database. */
import { execFile } from 'node:child_process';
import { cpSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Logger } from '@odradek/ports';
import { defineApp, mutation, topic } from '@odradek/rooms';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { postgres, type Bridge, type Postgres } from '../../packages/node/src/entries/postgres.ts';
import { UNCLAIMED_MS } from '../../packages/postgres/src/bridge/accepted-options.ts';
import { blocksOf } from '../readme/blocks.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import {
  poolOf,
  postgresProgram,
  startPostgres,
  type PostgresServer,
} from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const orders = topic('orders', { keep: 'latest', value: z.looseObject({ status: z.string() }) });
const news = topic('news', { keep: 'forever' });
const overwrite = mutation('overwrite', {
  topic: orders,
  args: z.string(),
  run: (tx, key) => tx.set(key, { status: 'mutated' }),
});
const ALL = { topic: orders, room: "'team/1'", value: "jsonb_build_object('status', status)" };
const NOTHING = { added: 0, changed: 0, deleted: 0 };

let server: PostgresServer;
let count = 0;
beforeAll(
  async () => void (server = await startPostgres(await freePort(), false, ['wal_level=logical'])),
);
afterAll(() => server[Symbol.asyncDispose]());

async function start() {
  const admin = poolOf(server.urlOf());
  await admin.query(`create database shop${++count}`);
  await admin.end();
  const pool = poolOf(server.urlOf(`shop${count}`));
  onTestFinished(() => pool.end());
  await pool.query(`
    create table members as select 'ann' as name;
    create table projects (id int primary key, team_id int);
    create table orders (id int primary key, project_id int references projects on delete cascade, technician text, status text, price int);
    insert into projects values (1, 1);
    insert into orders select n, 1, 'tom', 'open', 100 from generate_series(1, 3) n`);
  const db = postgres(pool);
  const countOf = async (from: string): Promise<number> =>
    (await pool.query(`select from ${from}`)).rowCount!;
  const app = defineApp({
    topics: [orders, news],
    authenticate: () => undefined,
    rooms: {
      'team/:id': {
        read: async () => (await countOf('members')) > 0,
        write: { orders: () => true },
        mutations: [overwrite],
      },
    },
  });
  async function serve(dataDir?: string, through = db) {
    const logged: string[] = [];
    const note = (message: string): void => void logged.push(message);
    const logger: Logger = { debug() {}, info() {}, warn: note, error: note, child: () => logger };
    const broker = await startBroker({
      app,
      port: 0,
      httpPort: 0,
      config: { 'odradek.websocket.rooms.only': false },
      logger,
      ...(dataDir && { dataDir }),
    });
    const port = broker.bridgePort();
    let skippedMs = 0;
    const clock = Object.create(port.clock, {
      monotonicMs: { value: () => port.clock.monotonicMs() + skippedMs },
    });
    const site = {
      broker,
      logged,
      bridge: through.bridge({ bridgePort: () => ({ ...port, clock }) }),
      skip: (ms: number): void => void (skippedMs += ms),
      /** Resolves when the bridge has caught up, for which it waits for no claim. */
      async skipWaits(): Promise<void> {
        const timer = setInterval(() => (skippedMs += UNCLAIMED_MS), 100);
        onTestFinished(() => clearInterval(timer));
        const hasCaughtUp = () =>
          Promise.race([site.bridge.caughtUp().then(() => true), sleep(150, false)]);
        await until(hasCaughtUp).finally(() => clearInterval(timer));
      },
      /** Resolves with the rows that stay when the bridge has waited in vain for a claim. */
      async pausedRows(): Promise<unknown[]> {
        await expect(site.skipWaits()).rejects.toThrow('the topic pauses');
        return (await broker.room('team/1').read(orders)).map(({ value }) => value);
      },
      async rows(room = 'team/1'): Promise<Record<string, unknown>> {
        await site.bridge.caughtUp();
        const rows = await broker.room(room).read(orders);
        return Object.fromEntries(rows.map(({ key, value }) => [key, value!.status]));
      },
      async events(): Promise<unknown[]> {
        await site.bridge.caughtUp();
        return (await broker.room('team/1').read(news)).map(({ value }) => value);
      },
      stop: (): Promise<void> => site.bridge.stop().then(() => broker.stop()),
    };
    onTestFinished(site.stop);
    await site.bridge.caughtUp();
    return site;
  }
  const url = server.urlOf(`shop${count}`);
  /** The database as another process has it. */
  function elsewhere(): Postgres {
    const other = poolOf(url);
    onTestFinished(() => other.end());
    return postgres(other);
  }
  const printing = vi.spyOn(console, 'error').mockImplementation(() => {});
  const exitListeners = process.listeners('exit');
  /** What the calls since the last time have printed, if their process ends now. */
  function printedByExit(): string {
    for (const listener of process.listeners('exit'))
      if (!exitListeners.includes(listener) && listener.name === 'report') listener(0);
    return printing.mock.calls.splice(0).join('\n');
  }
  onTestFinished(() => {
    printedByExit();
    printing.mockRestore();
  });
  return { app, pool, db, url, elsewhere, serve, countOf, printedByExit };
}

const publishing = (value: number): string =>
  `select odradek.publish('team/1', 'news', null, '${value}')`;

async function runFromGuide(text: string, names: Record<string, unknown>): Promise<void> {
  const guide = readFileSync(new URL('../../docs/guides/postgres.md', import.meta.url), 'utf8');
  const { code } = blocksOf(guide).find((block) => block.code.includes(text))!;
  await new Function(...Object.keys(names), `return (async () => {${code}\n})()`)(
    ...Object.values(names),
  );
}

it('sends a table to two audiences, follows the parent, and ends one', async () => {
  const { pool, db, serve } = await start();
  await runFromGuide('technicians', { db, orders });
  await expect(db.syncTable('orders', { topic: orders, room: "'dispatch'" })).rejects.toThrow(
    '`name`',
  );
  const { rows, broker } = await serve();
  await pool.query(
    "update projects set team_id = 2; update orders set status = 'done' where id = 1",
  );
  const now = { 1: 'done', 2: 'open', 3: 'open' };
  expect([await rows(), await rows('team/2'), await rows('tech/tom')]).toEqual([{}, now, now]);
  const before = await broker.room('tech/tom').get(orders, '1');
  await pool.query('update orders set price = 5');
  await rows();
  expect(await broker.room('tech/tom').get(orders, '1')).toEqual({
    ...before,
    value: { status: 'done' },
  });
  expect(await db.unsyncTable('orders', { topic: orders, name: 'technicians' })).toBe(true);
  expect([await rows('team/2'), await rows('tech/tom')]).toEqual([now, {}]);
  await pool.query('delete from projects');
  expect(await rows('team/2')).toEqual({});
});

it('compares without writing, mends each log, and deletes foreign rows only when it may', async () => {
  const { pool, db, serve } = await start();
  await db.syncTable('orders', ALL);
  const [{ bridge, broker, rows, logged }, preview] = [await serve(), await serve()];
  await broker.room('team/1').publish(orders, { key: 'own', value: { status: 'foreign' } });
  await pool.query(
    `update orders set status = 'done' where id = 1; update orders set id = 4 where id = 2; delete from odradek.notes`,
  );
  const before = await rows();
  const found = {
    topic: 'orders',
    phase: 'done',
    rows: 3,
    added: 1,
    changed: 1,
    deleted: 1,
    foreign: 1,
  };
  expect(await bridge.reconcile({ dryRun: true })).toMatchObject([found]);
  expect(await rows()).toEqual(before);
  const progress: unknown[] = [];
  await runFromGuide('dryRun', {
    bridge,
    orders,
    console: { log: (step: unknown) => progress.push(step) },
  });
  expect(progress).not.toEqual([]);
  const table = { 1: 'done', 3: 'open', 4: 'open' };
  expect([await rows(), await preview.rows()]).toEqual([{ ...table, own: 'foreign' }, table]);
  expect(await bridge.reconcile()).toMatchObject([NOTHING]);
  expect(logged.join()).toContain('from no table');
  await db.syncTable('orders', { ...ALL, exclusive: true });
  expect(await rows()).toEqual(table);
  await expect(bridge.reconcile({ dryrun: true } as never)).rejects.toThrow('`dryrun` is unknown');
  await expect(bridge.reconcile({ topic: news })).rejects.toThrow('no table');
});

it('shows the other row when one of two with the same key goes', async () => {
  const { pool, db, serve } = await start();
  await pool.query("update orders set status = 'is ' || id");
  await db.syncTable('orders', { ...ALL, key: 'technician' });
  const { bridge, rows } = await serve();
  expect(await bridge.reconcile()).toMatchObject([{ duplicates: 1 }]);
  await pool.query('delete from orders where id <> 2');
  expect(await rows()).toEqual({ tom: 'is 2' });
});

it('takes a rejected row out of its room, and says so, as for a broken table', async () => {
  const { pool, db, serve, countOf } = await start();
  await db.syncTable('orders', {
    ...ALL,
    value: "jsonb_build_object('status', status, 'share', 100 / price)",
  });
  const { rows, broker, bridge } = await serve();
  await pool.query(
    'update orders set status = null where id = 1; update orders set price = 0 where id = 2',
  );
  expect([await rows(), await countOf('odradek.rejected')]).toEqual([{ 3: 'open' }, 2]);
  const metrics = await (await fetch(`${broker.url}/metrics`)).text();
  expect(metrics).toMatch(/^odradek_postgres_rejected_total\{.*"orders"\} 2$/m);
  await pool.query(
    "alter table orders rename price to cost; update orders set cost = 1, status = 'done'",
  );
  await expect(bridge.caughtUp()).rejects.toThrow('"price" does not exist');
  await pool.query('alter table orders rename cost to price');
  expect(await rows()).toEqual({ 1: 'done', 2: 'done', 3: 'done' });
});

it('copies rows that are together larger than a step', async () => {
  const { pool, db, serve } = await start();
  await pool.query(
    "insert into orders select n, 1, '', repeat('x', 200000) from generate_series(4, 100) n",
  );
  await db.syncTable('orders', ALL);
  const { broker } = await serve();
  expect((await broker.listRooms('orders')).rooms).toMatchObject([{ count: 100 }]);
});

it('gives a member who is deleted in SQL nothing of the same transaction', async () => {
  const { pool, db, serve } = await start();
  await db.syncTable('orders', ALL);
  const { broker, rows } = await serve();
  const view = (await broker.connectAs({ id: 'ann' })).room('team/1').rows(orders);
  const seen = new Set<unknown>();
  view.subscribe(() => seen.add(view.get('1')?.value.status));
  await until(() => seen.has('open'));
  await pool.query(
    "update orders set status = 'secret'; delete from members; select odradek.recheck('ann', 'team/1')",
  );
  await until(() => view.getSnapshot().error !== undefined || seen.has('secret'));
  expect([(await rows())[1], seen.has('secret')]).toEqual(['secret', false]);
});

it('gives an old copy of a log its own cursor', async () => {
  const { pool, db, serve } = await start();
  await using folder = await temporaryFolder();
  const [first, second] = [join(folder.path, 'first'), join(folder.path, 'second')];
  await db.syncTable('orders', ALL);
  await (await serve(first)).stop();
  cpSync(first, second, { recursive: true });
  await pool.query('delete from orders where id > 1');
  await (await serve(first)).stop();
  await pool.query(publishing(1));
  for (const dataDir of [second, first]) {
    const { rows, events, logged, stop } = await serve(dataDir);
    expect([await rows(), await events()]).toEqual([{ 1: 'open' }, [1]]);
    expect(logged.join().includes('as after a restore')).toBe(dataDir === second);
    await stop();
  }
});

it.each([true, false])(
  'says whether a restored log lacks what was published (%s)',
  async (isLost) => {
    const { pool, db, serve } = await start();
    await using folder = await temporaryFolder();
    const [dataDir, backup] = [join(folder.path, 'rooms'), join(folder.path, 'backup')];
    const publish = `select odradek.publish('team/1', 'orders', 'p', '{"status": "${isLost}"}')`;
    await db.syncTable('orders', ALL);
    if (!isLost) await pool.query(publish);
    await (await serve(dataDir)).stop();
    cpSync(dataDir, backup, { recursive: true });
    if (isLost) await pool.query(publish);
    await (await serve(dataDir)).stop();
    // The last write to the partition is then that of a table.
    await pool.query('delete from orders where id > 1');
    await (await serve(dataDir)).stop();
    const { logged, stop } = await serve(backup);
    await stop();
    expect(logged.join()).toContain('as after a restore');
    expect(logged.join().includes('publish that again')).toBe(isLost);
  },
);

it.each([
  { away: '2 hours', events: [1] },
  { away: '8 days', events: [] },
])('keeps no rows for a log that is away for $away', async ({ away, events }) => {
  const { pool, db, serve, countOf } = await start();
  await db.syncTable('orders', ALL);
  const [production, preview] = [await serve(), await serve()];
  await preview.bridge.stop();
  await pool.query(`delete from orders where id > 1; ${publishing(1)}`);
  expect([await production.events(), await countOf('odradek.outbox')]).toEqual([[1], 3]);
  await pool.query(`update odradek.cursors set seen_at = now() - interval '${away}'
    where log in (select log from odradek.cursors where topic = 'news' and position = 0); select odradek.purge(), odradek.purge()`);
  expect(await countOf('odradek.outbox')).toBe(events.length);
  preview.bridge = db.bridge(preview.broker);
  expect([await preview.rows(), await preview.events()]).toEqual([{ 1: 'open' }, events]);
  expect(preview.logged.join().includes('away for too long')).toBe(events.length === 0);
});

it('adds no notes beyond their limit, and reconciles when the transactions that met it have ended', async () => {
  const { pool, db, serve, countOf } = await start();
  await db.syncTable('orders', ALL);
  const site = await serve();
  await site.bridge.stop();
  await pool.query(
    "select setval('odradek.note_numbers', last_value) from odradek.note_limit; delete from orders where id = 3",
  );
  expect(await countOf('odradek.notes')).toBe(0);
  const slow = await pool.connect();
  await slow.query('begin; delete from orders where id = 2');
  for (const _ of [1, 2, 3, 4]) await pool.query('select odradek.renew_note_limit()');
  site.bridge = db.bridge(site.broker);
  await until(async () => (await site.bridge.status()).reconciliations.length === 0);
  await slow.query('commit');
  slow.release();
  expect(await site.rows()).toEqual({ 1: 'open' });
});

it('goes on with other changes while a migration keeps a table locked', async () => {
  const { pool, db, serve } = await start();
  await db.syncTable('orders', ALL);
  const site = await serve();
  await site.bridge.stop();
  await pool.query(`delete from orders where id > 1; ${publishing(1)}`);
  const migration = await pool.connect();
  await migration.query('begin; lock table orders');
  site.bridge = db.bridge(site.broker);
  await until(async () => (await site.broker.room('team/1').read(news)).length === 1);
  expect((await site.bridge.status()).tables).toMatchObject([{ problem: 'a table is locked' }]);
  await migration.query('alter table orders add note text; commit');
  migration.release();
  expect(await site.rows()).toEqual({ 1: 'open' });
});

it('leaves no setting and no lock in the pool', async () => {
  const { pool, db, serve, countOf } = await start();
  await db.syncTable('orders', ALL);
  await (await serve()).stop();
  const clients = await Promise.all(Array.from({ length: pool.totalCount }, () => pool.connect()));
  const left = `select name from pg_settings where source = 'session' and setting <> reset_val union select name from pg_cursors
    union select name from pg_prepared_statements union select pg_listening_channels()`;
  const found = await Promise.all(
    clients.map((client) => client.query(left).finally(() => client.release())),
  );
  expect([
    found.flatMap(({ rows }) => rows),
    await countOf("pg_locks where locktype = 'advisory'"),
  ]).toEqual([[], 0]);
});

it('holds no lock against writers while it waits for an answer', async () => {
  const { pool, countOf } = await start();
  const held: number[] = [];
  const strong = `pg_locks where relation = 'orders'::regclass and mode ~ '^(Share|ShareRowExclusive|AccessExclusive)Lock'`;
  async function connect() {
    const client = await pool.connect();
    const query = (text: string, values?: unknown[]) =>
      client.query(text, values).finally(async () => held.push(await countOf(strong)));
    return { query, on() {}, off() {}, release: client.release };
  }
  const watched = { totalCount: 0, connect };
  await postgres(watched).syncTable('orders', ALL);
  await postgres(watched).unsyncTable('orders', ALL);
  await postgres(watched).uninstall();
  expect(new Set(held)).toEqual(new Set([0]));
});

it('keeps the order of a published row and a change of its table within a transaction', async () => {
  const { pool, db, serve } = await start();
  await db.syncTable('orders', ALL);
  const { rows } = await serve();
  const publish = (id: number) =>
    `select odradek.publish('team/1', 'orders', '${id}', '{"status": "published"}')`;
  await pool.query(`${publish(1)}; update orders set status = 'done'; ${publish(2)}`);
  expect(await rows()).toEqual({ 1: 'done', 2: 'published', 3: 'done' });
});

it('gives way to a migration in the middle of a slow read', async () => {
  const { pool, db, serve, countOf } = await start();
  await pool.query(
    `insert into orders select n, 1, '', 'open', 100 from generate_series(4, 500) n`,
  );
  const options = {
    ...ALL,
    value:
      "jsonb_build_object('status', status || pg_sleep(case price when 0 then 0.06 else 0 end))",
  };
  await db.syncTable('orders', options);
  const { rows, bridge } = await serve();
  const migrate = async (): Promise<void> => {
    await until(async () => (await countOf("pg_stat_activity where wait_event = 'PgSleep'")) > 0);
    // The whole read would take twice as long.
    await pool.query(
      "set local lock_timeout = '15s'; lock table orders; update orders set price = 1, status = 'done'",
    );
  };
  await pool.query('update orders set price = 0');
  await migrate();
  expect(new Set(Object.values(await rows()))).toEqual(new Set(['done']));
  await bridge.stop();
  await pool.query('update orders set price = 0');
  const [copied] = await Promise.all([
    db.syncTable('orders', { ...options, copy: true }),
    migrate(),
  ]);
  expect(copied).toBe(500);
});

it('warns of a topic that the app lacks, and of a subquery without an index', async () => {
  const { db, serve } = await start();
  const value = '(select to_jsonb(sum(price)) from orders where project_id = projects.id)';
  await db.syncTable('projects', { ...ALL, value, topic: topic('totals', { keep: 'latest' }) });
  const { logged } = await serve();
  expect(logged.join()).toMatch(
    /topic that the app lacks.*scans public.orders: no index finds its rows by project_id/,
  );
});

it('refuses each write to a row of a table that does not go through Postgres, until the uninstall', async () => {
  const { db, serve } = await start();
  await db.syncTable('orders', ALL);
  const { broker, bridge, rows } = await serve();
  const room = broker.room('team/1');
  const page = (await broker.connectAs({ id: 'ann' })).room('team/1');
  const value = { status: 'written' };
  const writesTo = (key: string): (() => Promise<unknown>)[] => [
    () => room.publish(orders, { key, value }),
    () => room.update(orders, key, value),
    () => room.mutate(overwrite, key),
    async () => {
      const outcome = await (await page.publish(orders, { key, value })).settled();
      if (outcome.state === 'refused') throw new Error(outcome.reason);
    },
    () => room.publish(orders, { key, value: null }),
  ];
  for (const write of writesTo('1')) await expect(write()).rejects.toThrow('follows a table');
  for (const write of writesTo('own')) await write();
  expect(await rows()).toEqual({ 1: 'open', 2: 'open', 3: 'open' });
  await bridge.stop();
  await db.uninstall();
  for (const write of writesTo('1')) await write();
});

it('refuses such writes before the bridge has started, and takes them once it finds no schema', async () => {
  const { db, elsewhere, serve, app } = await start();
  await using folder = await temporaryFolder();
  await db.syncTable('orders', ALL);
  await (await serve(folder.path)).stop();
  await using broker = await startBroker({
    app,
    port: 0,
    dataDir: folder.path,
    logger: quietLogger('shop'),
  });
  const write = () => broker.room('team/1').publish(orders, { key: '1', value: { status: 'own' } });
  await expect(write()).rejects.toThrow('follows a table');
  await elsewhere().uninstall();
  await using bridge = elsewhere().bridge(broker);
  await expect(bridge.caughtUp()).rejects.toThrow('is missing');
  await write();
});

it('counts a reconciliation that is due as lag', async () => {
  const { pool, db, serve } = await start();
  await db.syncTable('orders', ALL);
  const { bridge } = await serve();
  const blocker = await pool.connect();
  onTestFinished(() => blocker.release(true));
  await blocker.query(`begin; lock table odradek.turn`);
  await pool.query("select odradek.request_reconciliation('orders', 'a test')");
  await until(async () => (await bridge.status()).lagSeconds > 0);
  await blocker.query('commit');
  await bridge.caughtUp();
  expect((await bridge.status()).lagSeconds).toBe(0);
});

it('counts that lag from the request, also after another bridge has taken over', async () => {
  const { pool, db, serve, elsewhere } = await start();
  await db.syncTable('orders', ALL);
  const { bridge, broker } = await serve();
  const blocker = await pool.connect();
  onTestFinished(() => blocker.release(true));
  await blocker.query(`begin; lock table odradek.turn`);
  await pool.query("select odradek.request_reconciliation('orders', 'a test')");
  await until(async () => (await bridge.status()).lagSeconds > 1);
  const before = (await bridge.status()).lagSeconds;
  await bridge.stop();
  await pool.query("select odradek.request_reconciliation('orders', 'a new plan', true)");
  await using next = elsewhere().bridge(broker);
  expect((await next.status()).lagSeconds).toBeGreaterThan(before);
  await blocker.query('commit');
  await next.caughtUp();
  expect((await next.status()).lagSeconds).toBe(0);
});

it('collects a change that takes longer than the timeout of its role', async () => {
  const { pool, db, url, serve, countOf } = await start();
  const hasSetting = (await countOf("pg_settings where name = 'transaction_timeout'")) > 0;
  // Postgres has had the first since version 17.
  const limit = hasSetting ? 'transaction' : 'statement';
  await pool.query(`create function slowly(text) returns text language sql stable
    as $$ select $1 from pg_sleep(case $1 when 'slow' then 1.1 else 0 end) $$`);
  await db.syncTable('orders', { ...ALL, value: "jsonb_build_object('status', slowly(status))" });
  const limited = poolOf(`${url}?options=-c${limit}_timeout%3D1s`);
  onTestFinished(() => limited.end());
  const { rows } = await serve(undefined, postgres(limited));
  await pool.query("update orders set status = 'slow' where id = 1");
  expect(await rows()).toEqual({ 1: 'slow', 2: 'open', 3: 'open' });
  await expect(limited.query("select slowly('slow')")).rejects.toThrow(`${limit} timeout`);
});

const WITH_PRICE = { ...ALL, value: "jsonb_build_object('status', status || price)" };
const OPEN = { 1: 'open', 2: 'open', 3: 'open' };

it('shows nothing of the options and audiences of a preview, which waits for production to stop', async () => {
  const { pool, db, elsewhere, serve } = await start();
  await db.syncTable('orders', ALL);
  const ofPreview = elsewhere();
  await ofPreview.syncTable('orders', ALL);
  const production = await serve();
  const preview = await serve(undefined, ofPreview);
  const view = (await production.broker.connectAs({ id: 'ann' })).room('team/1').rows(orders);
  const seen = new Set<unknown>();
  view.subscribe(() => seen.add(view.get('1')?.value.status));
  await until(() => seen.has('open'));

  await ofPreview.syncTable('orders', { ...WITH_PRICE, name: 'debug', room: "'team/2'" });
  await ofPreview.syncTable('orders', WITH_PRICE);
  await pool.query("update orders set status = 'done' where id = 1");
  expect(await production.rows()).toEqual({ ...OPEN, 1: 'done' });
  await expect(preview.bridge.caughtUp()).rejects.toThrow('a database of its own');
  expect(await production.rows('team/2')).toEqual({});
  expect(seen).not.toContain('open100');
  expect(seen).not.toContain('done100');
  expect(production.logged.join()).toContain('has put them back');

  await production.bridge.stop();
  expect(await preview.rows()).toEqual({ 1: 'done100', 2: 'open100', 3: 'open100' });

  expect(await preview.rows('team/2')).toHaveProperty('1');
  await preview.stop();
  const restarted = elsewhere();
  await restarted.syncTable('orders', ALL);
  production.bridge = restarted.bridge(production.broker);
  onTestFinished(() => production.bridge.stop());
  expect(await production.rows('team/2')).toEqual({});
  expect(await production.rows()).toEqual({ ...OPEN, 1: 'done' });
});

it('brings back the audience that an older log has removed when that stops', async () => {
  const { db, elsewhere, serve } = await start();
  await db.syncTable('orders', ALL);
  const ofLater = elsewhere();
  await ofLater.syncTable('orders', ALL);
  const older = await serve();
  const later = await serve(undefined, ofLater);
  await ofLater.syncTable('orders', { ...ALL, name: 'more', room: "'team/2'" });
  await later.bridge.caughtUp().catch(() => {});
  expect(await older.rows('team/2')).toEqual({});
  await expect(later.bridge.caughtUp()).rejects.toThrow('a database of its own');
  await older.bridge.stop();
  expect(await later.rows('team/2')).toEqual(OPEN);
});

it('takes the options of a later server of the same log, and the audience of a migration', async () => {
  const { pool, db, elsewhere, serve, printedByExit } = await start();
  await db.syncTable('orders', WITH_PRICE);
  const earlier = await serve();
  const ofLater = elsewhere();
  await ofLater.syncTable('orders', ALL);
  await using later = ofLater.bridge(earlier.broker);
  await later.caughtUp();
  expect(printedByExit()).toBe('');
  expect(await earlier.rows()).toEqual(OPEN);
  await later.stop();
  await pool.query(await db.sql.syncTable('orders', { ...ALL, name: 'more', room: "'team/2'" }));
  expect([await earlier.rows(), await earlier.rows('team/2')]).toEqual([OPEN, OPEN]);
});

/** Lets the time of a site pass until a fact holds. Each `caughtUp` makes its bridge look at the claims. */
async function passTime(
  site: { skip(ms: number): void; bridge: Bridge },
  isDone: () => Promise<boolean>,
): Promise<void> {
  await until(async () => {
    site.skip(5000);
    await site.bridge.caughtUp();
    return isDone();
  });
}

const problemsOf = async (bridge: Bridge): Promise<string> =>
  (await bridge.status()).tables.map(({ problem }) => problem ?? '').join('');

it('returns to its own options after an aborted deploy, but not while the new server runs', async () => {
  const { db, elsewhere, serve } = await start();
  await db.syncTable('orders', ALL);
  const old = await serve();
  const ofNew = elsewhere();
  const value = "jsonb_build_object('status', status, 'price', price)";
  await ofNew.syncTable('orders', { ...ALL, value });
  const priceOf = async () => (await old.broker.room('team/1').get(orders, '1'))!.value!.price;
  await using later = ofNew.bridge(old.broker);
  for (let seconds = 0; seconds < 90; seconds += 5) {
    await later.caughtUp();
    old.skip(5000);
    await old.bridge.caughtUp();
    expect([await priceOf(), await problemsOf(old.bridge)]).toEqual([100, '']);
  }
  await later.stop();
  await passTime(old, async () => (await problemsOf(old.bridge)).includes('aborted deploy'));
  await until(() => old.logged.join().includes('a table cannot be followed'));
  expect(await priceOf()).toBe(100);
  await passTime(old, async () => (await priceOf()) === undefined);
  expect(await problemsOf(old.bridge)).toBe('');

  // The new server has only been cut off, and makes no further call.
  await using resumed = ofNew.bridge(old.broker);
  await resumed.caughtUp();
  await old.bridge.caughtUp();
  expect(await priceOf()).toBe(100);
});

it('rewrites the rows of a later version after an aborted deploy, and names those that it cannot', async () => {
  const { db, elsewhere, serve } = await start();
  await db.syncTable('orders', ALL);
  const old = await serve();
  const ofNew = elsewhere();
  const second = topic('orders', { keep: 'latest', version: 2, migrate: { 2: (it) => it } });
  const renamed = { ...ALL, topic: second, value: "jsonb_build_object('state', status)" };
  await ofNew.syncTable('orders', renamed);
  await ofNew.syncTable('orders', { ...renamed, name: 'added', room: "'team/2'" });
  const port = old.broker.bridgePort();
  const app = defineApp({
    topics: [second, news],
    authenticate: () => undefined,
    rooms: { ':id': { read: () => true } },
  });
  await using later = ofNew.bridge({ bridgePort: () => ({ ...port, app }) });
  await later.caughtUp();
  await later.stop();
  await passTime(old, async () => (await problemsOf(old.bridge)).includes('aborted deploy'));
  await passTime(old, async () => !(await problemsOf(old.bridge)).includes('aborted deploy'));
  expect(await old.rows()).toEqual(OPEN);
  expect(await problemsOf(old.bridge)).toContain('version 2, which no running server has');
});

it.each([
  ['has hidden a column', OPEN],
  ['has ended the audience', {}],
])('does not take back an aborted deploy that %s, and says so', async (_, rows) => {
  const { db, elsewhere, serve } = await start();
  await db.syncTable('orders', WITH_PRICE);
  const old = await serve();
  const ofNew = elsewhere();
  await (rows === OPEN ? ofNew.syncTable('orders', ALL) : ofNew.unsyncTable('orders', ALL));
  await using later = ofNew.bridge(old.broker);
  await later.caughtUp();
  await later.stop();
  let seconds = 0;
  await passTime(old, async () => (seconds += 5) > 90);
  expect(await old.rows()).toEqual(rows);
  expect(await problemsOf(old.bridge)).toContain('restart a server');
});

const run = (program: string, ...args: string[]): Promise<unknown> =>
  promisify(execFile)(postgresProgram(program), args);

const PRICED = { 1: 'open100', 2: 'open100', 3: 'open100' };
const AS_OF_EARLIER_RELEASE =
  "update odradek.audiences set options = options - 'setAtMs' - 'isOfMigration'";
const ROW = 'to_jsonb(orders.*)';
const WITH_TECHNICIAN = { ...ALL, value: "jsonb_build_object('status', status || technician)" };
const ONLY_OPEN = [1, 2, 3].map(() => ({ status: 'open' }));
const OF_TOM = { 1: 'opentom', 2: 'opentom', 3: 'opentom' };

it('shows nothing of a preview in a topic that only a migration has set up', async () => {
  const { pool, db, elsewhere, serve } = await start();
  await db.install();
  await pool.query(await db.sql.syncTable('orders', ALL));
  const production = await serve();
  const ofPreview = elsewhere();
  await ofPreview.syncTable('orders', WITH_PRICE);
  await ofPreview.syncTable('orders', { ...WITH_PRICE, name: 'debug', room: "'team/2'" });
  await until(async () => (await production.bridge.status()).reconciliations.length > 0);
  await serve(undefined, ofPreview).catch(() => {});
  expect([await production.rows(), await production.rows('team/2')]).toEqual([OPEN, {}]);
  expect(await production.broker.room('team/1').read(orders)).toMatchObject(
    [0, 1, 2].map((offset) => ({ offset })),
  );
  expect(production.logged.join()).toContain('has put them back');
});

it('follows a migration and a script, and lets no preview undo them', async () => {
  const { pool, db, elsewhere, serve, printedByExit } = await start();
  const ofPreview = elsewhere();
  await ofPreview.syncTable('orders', WITH_PRICE);
  const production = await serve();
  const preview = await serve(undefined, ofPreview);
  const client = await pool.connect();
  const warnings: unknown[] = [];
  client.on('notice', ({ message }) => warnings.push(message));
  await client.query(await db.sql.syncTable('orders', ALL)).finally(() => client.release(true));
  expect(warnings.join()).toContain('a running server has called syncTable for public.orders');
  expect([await preview.rows(), await production.rows()]).toEqual([OPEN, OPEN]);
  await preview.stop();

  const script = elsewhere();
  // It could be the earlier version of the app, with a bridge that starts late.
  for (const options of [WITH_PRICE, { ...WITH_PRICE, key: 'id::text' }, { ...ALL, value: ROW }]) {
    await script.syncTable('orders', options);
    expect(printedByExit()).toMatch(
      /syncTable for public.orders in orders does not hold.*migration/,
    );
    // The first two replace the expression of the status, and may so hide something.
    if (options.value !== ROW) await production.pausedRows();
    else await production.skipWaits();
    const rows = await production.broker.room('team/1').read(orders);
    expect(rows.map(({ value }) => value)).toEqual(ONLY_OPEN);
  }
  await script.syncTable('orders', WITH_TECHNICIAN);
  await production.skipWaits();
  expect(await production.rows()).toEqual(OF_TOM);
  await script.unsyncTable('orders', ALL);
  await production.skipWaits();
  expect(await production.rows()).toEqual({});
  expect(production.logged.join()).toContain('a program without a bridge');
  expect(printedByExit()).toBe('');
});

it('takes back what had counted as a script when a preview claims it', async () => {
  const { pool, db, elsewhere, serve } = await start();
  await db.install();
  for (const options of [ALL, { ...ALL, name: 'ended', room: "'team/3'" }])
    await pool.query(await db.sql.syncTable('orders', options));
  const { rows, skipWaits } = await serve();
  const all = async () => [await rows(), await rows('team/2'), await rows('team/3')];
  const ofPreview = elsewhere();
  await ofPreview.syncTable('orders', WITH_PRICE);
  await ofPreview.syncTable('orders', { ...ALL, name: 'debug', room: "'team/2'" });
  await ofPreview.unsyncTable('orders', { topic: orders, name: 'ended' });
  await skipWaits();
  expect(await all()).toEqual([PRICED, OPEN, {}]);
  await serve(undefined, ofPreview).catch(() => {});
  expect(await all()).toEqual([OPEN, {}, OPEN]);
});

it('follows no script that shows more while a bridge of another log makes no claims', async () => {
  const { pool, db, elsewhere, serve, printedByExit } = await start();
  await db.install();
  const withNumber = { ...ALL, value: "jsonb_build_object('status', status, 'number', id)" };
  await pool.query(await db.sql.syncTable('orders', withNumber));
  const { rows, skip, skipWaits, logged, broker } = await serve();
  await pool.query(`insert into odradek.cursors (log, topic, position, holder)
    select 'of 0.3.0', unnest('{"",orders}'::text[]), 0, 'its bridge'`);
  const script = elsewhere();
  await script.syncTable('orders', { ...WITH_PRICE, name: 'debug' });
  expect(printedByExit()).toContain('stop that bridge');
  await skipWaits();
  skip(3_600_000);
  expect(await rows()).toEqual(OPEN);
  expect(logged.join()).toMatch(/has put them back.*db.sql.syncTable/);
  await script.syncTable('orders', ALL);
  await skipWaits();
  expect((await broker.room('team/1').read(orders))[0]!.value).toEqual({ status: 'open' });
  // A log that has gone back to that release keeps its claims.
  await pool.query(`update odradek.cursors set report = '{"sinceMs": 9e15, "topics": {}}' where log = 'of 0.3.0' and topic = '';
    ${await db.sql.syncTable('orders', WITH_PRICE)}; ${AS_OF_EARLIER_RELEASE}`);
  await skipWaits();
  expect(await rows()).toEqual(OPEN);
  await pool.query("update odradek.cursors set holder = null where log = 'of 0.3.0'");
  await script.syncTable('orders', WITH_PRICE);
  await skipWaits();
  expect([await rows(), printedByExit()]).toEqual([PRICED, '']);
});

it('lets a migration of 0.3.0 show more, but no other program of that release', async () => {
  const { pool, db, serve } = await start();
  await db.install();
  await pool.query(await db.sql.syncTable('orders', ALL));
  const { rows, skipWaits, logged, pausedRows } = await serve();
  const asOfScript = async (options: typeof ALL) =>
    pool.query(`${await db.sql.syncTable('orders', options)}; ${AS_OF_EARLIER_RELEASE};
      update odradek.topics set reason = 'the options have changed'`);
  await asOfScript({ ...ALL, value: "jsonb_build_object('status', status, 'price', price)" });
  await skipWaits();
  expect(await rows()).toEqual(OPEN);
  expect(logged.join()).toContain('has put them back');
  // The new expression may also hide something.
  await asOfScript(WITH_PRICE);
  expect(await pausedRows()).toEqual(ONLY_OPEN);
  const migration = `${await db.sql.syncTable('orders', WITH_PRICE)}; ${AS_OF_EARLIER_RELEASE}`;
  await pool.query(migration);
  await skipWaits();
  expect(await rows()).toEqual(PRICED);
});

it('follows a script in all but the audiences that the server has declared', async () => {
  const { db, elsewhere, serve, printedByExit } = await start();
  await db.syncTable('orders', ALL);
  const { rows, skipWaits, pausedRows } = await serve();
  const script = elsewhere();
  await script.syncTable('orders', ALL);
  expect(printedByExit()).toBe('');
  await script.unsyncTable('orders', ALL);
  expect(printedByExit()).toMatch(/unsyncTable for public.orders.*deploy that call/);
  await script.syncTable('orders', WITH_PRICE);
  expect(printedByExit()).toContain('the servers have made another call');
  await script.syncTable('orders', { ...WITH_PRICE, name: 'more', room: "'team/2'" });
  expect(printedByExit()).toBe('');
  expect(await pausedRows()).toEqual(ONLY_OPEN);
  await script.syncTable('orders', ALL);
  await until(() =>
    skipWaits().then(
      () => true,
      () => false,
    ),
  );
  expect([await rows(), await rows('team/2')]).toEqual([OPEN, PRICED]);
});

it("resolves a script's call that it cannot foresee, and says so", async () => {
  const { pool, db, url, printedByExit } = await start();
  await db.syncTable('orders', ALL);
  // These are the grants of the manual. The database has never had a bridge.
  await pool.query(`create role script login; grant select on orders to script;
    grant usage on schema odradek to script;
    grant select, insert, update, delete on all tables in schema odradek to script;
    grant usage, select, update on all sequences in schema odradek to script`);
  const ofScript = poolOf(url.replace('test@', 'script@'));
  onTestFinished(() => ofScript.end());
  const script = postgres(ofScript);
  const absent = { topic: orders, name: 'absent' };
  expect(await script.syncTable('orders', ALL)).toBe(0);
  expect(await script.syncTable('orders', WITH_PRICE)).toBe(3);
  expect(await script.unsyncTable('orders', absent)).toBe(false);
  expect(printedByExit()).toBe('');

  const holder = await pool.connect();
  await holder.query('begin; lock table odradek.cursors');
  expect(await script.syncTable('orders', WITH_PRICE).finally(() => holder.release(true))).toBe(0);
  expect(printedByExit()).toMatch(/syncTable for public.orders.*not be foreseen.*lock timeout/);

  await pool.query('revoke all on odradek.cursors from script');
  expect(await script.unsyncTable('orders', absent)).toBe(false);
  expect(printedByExit()).toMatch(/unsyncTable for public.orders.*not be foreseen.*denied/);
  await pool.query('grant select on odradek.cursors to script');
  expect([await script.unsyncTable('orders', ALL), printedByExit()]).toEqual([true, '']);
});

it.each(['a restore', 'an earlier version'])(
  'keeps hidden what a migration has hidden, after %s while the server was stopped',
  async (cause) => {
    const { pool, db, url, serve } = await start();
    await using folder = await temporaryFolder();
    const [dump, dataDir] = [join(folder.path, 'dump'), join(folder.path, 'rooms')];
    await db.install();
    const earlier = await db.sql.syncTable('orders', WITH_PRICE);
    await pool.query(earlier);
    const first = await serve(dataDir);
    if (cause === 'a restore') await run('pg_dump', '-Fc', '-f', dump, url);
    await pool.query(await db.sql.syncTable('orders', ALL));
    expect(await first.rows()).toEqual(OPEN);
    await first.stop();
    if (cause === 'a restore') await run('pg_restore', '--clean', '-d', url, dump);
    else await pool.query(`${earlier}; ${AS_OF_EARLIER_RELEASE}`);
    const { rows, logged, stop } = await serve(dataDir);
    expect(await rows()).toEqual(OPEN);
    expect(logged.join()).toContain('has put them back');
    await pool.query(earlier);
    expect(await rows()).toEqual(PRICED);
    await stop();
  },
);

it('warns when a restore of only the database takes back changes', async () => {
  const { pool, db, url, serve } = await start();
  await using folder = await temporaryFolder();
  const [dump, dataDir] = [join(folder.path, 'dump'), join(folder.path, 'rooms')];
  await db.syncTable('orders', ALL);
  const first = await serve(dataDir);
  await run('pg_dump', '-Fc', '-f', dump, url);
  await pool.query("update orders set status = 'done' where id = 1");
  expect(await first.rows()).toEqual({ ...OPEN, 1: 'done' });
  await first.stop();
  expect(first.logged.join()).not.toContain('accepted mutations');
  await run('pg_restore', '--clean', '-d', url, dump);
  const { rows, logged, stop } = await serve(dataDir);
  expect(await rows()).toEqual(OPEN);
  await stop();
  expect(logged.join()).toContain('accepted mutations');
});

it('erases deleted and changed rows that have reached the log without an author', async () => {
  const { pool, db, serve } = await start();
  await using folder = await temporaryFolder();
  await pool.query("update orders set status = 'text of ' || id");
  await db.syncTable('orders', ALL);
  const { broker, rows, stop } = await serve(folder.path);
  await pool.query('delete from orders where id < 3');
  await rows();
  await pool.query("insert into orders (id, status) values (2, 'anew')");
  await rows();
  const isStored = (text: string): boolean =>
    readdirSync(folder.path, { recursive: true, encoding: 'utf8' })
      .filter((name) => /^orders-.*\.log$/.test(name))
      .some((name) => readFileSync(join(folder.path, name)).includes(text));
  expect(await broker.eraseAuthor('tom')).toEqual({ isErased: true, records: 2, remaining: [] });
  await expect
    .poll(() => [1, 2, 3].map((id) => isStored(`text of ${id}`)))
    .toEqual([false, false, true]);
  expect(await rows()).toEqual({ 2: 'anew', 3: 'text of 3' });
  await pool.query("update orders set status = '' where id = 3");
  await rows();
  expect(await broker.eraseAuthor('tim')).toEqual({ isErased: true, records: 1, remaining: [] });
  await expect.poll(() => isStored('text of 3')).toBe(false);
  expect(await rows()).toEqual({ 2: 'anew', 3: '' });
  await stop();
});

it('erases rejected changes and the verdicts of calls, and reports the copies that it must leave', async () => {
  const { pool, db, serve } = await start();
  await pool.query("update orders set status = 'text of ' || id");
  await db.syncTable('orders', { ...ALL, value: "jsonb_build_object('status', array[status])" });
  const { broker, bridge } = await serve();
  const call = (user: string, room: string, verdict: object) =>
    pool.query('insert into odradek.calls (id, verdict) values ($1, $2)', [
      JSON.stringify([user, 'writer', Object.keys(verdict).length, room, 'orders']),
      JSON.stringify(verdict),
    ]);
  await call('ann', 'team/1', { result: '"text of call"' });
  await call('ann', 'team/1', { errorName: 'NotAllowed', reason: 'text of refusal' });
  await call('bob', 'team/2', { result: '"text of room"' });
  await call('bob', 'team/22', { result: '"text of neighbour"' });
  await pool.query(`update orders set status = '' where id = 1; delete from orders where id = 2;
    select odradek.publish('team/1', 'orders', 'a', '"text of ann"', 'ann'),
      odradek.publish('team/1', 'orders', 'b', '"text of bob"', 'bob'),
      odradek.publish('team/2', 'orders', 'c', '"text of nobody"')`);
  await pool.query(`select odradek.publish('team/1', 'orders', 'd', '"text of mutation"');
    insert into odradek.changes (room, topic, author, call) values ('team/1', 'orders', 'ann', '{"writer":"w","sequence":1}')`);
  await bridge.caughtUp();
  const kept = async () => {
    const { rows } = await pool.query(`select distinct substring(text from 'text of (\\w+)') as name
      from (select value from odradek.rejected union select verdict from odradek.calls) as it (text) order by 1`);
    return rows.flatMap(({ name }) => name ?? []).join(' ');
  };
  const all = await kept();
  await broker.eraseAuthor('ann', { dryRun: true });
  await broker.eraseAuthor('ann', { except: [orders] });
  expect(await kept()).toBe(all);

  expect(await broker.eraseAuthor('ann')).toMatchObject({
    isErased: false,
    remaining: [{ records: 1, until: expect.stringContaining('odradek.rejected') }],
  });
  expect(await kept()).toBe('3 bob neighbour nobody room');
  expect(await broker.room('team/2').delete()).toEqual({ isErased: true });
  expect(await kept()).toBe('3 bob neighbour');
  expect(await broker.eraseAuthor('ann')).toMatchObject({ isErased: true });
  const { rows } = await pool.query(
    `select verdict::json from odradek.calls where id like '["ann"%' order by id`,
  );
  expect(rows).toEqual([
    { verdict: {} },
    { verdict: { errorName: 'NotAllowed', reason: 'its reason was erased' } },
  ]);

  await pool.query('alter table odradek.rejected rename to unreachable');
  expect(await broker.room('team/1').delete()).toMatchObject({
    isErased: false,
    remaining: [{ until: expect.stringContaining('the database has failed') }],
  });
});

it('reports the changes that wait in Postgres for another log', async () => {
  const { pool, db, serve, countOf } = await start();
  await db.install();
  const [{ broker, events }, other] = [await serve(), await serve()];
  await other.events();
  await other.bridge.stop();
  await pool.query(`select odradek.publish('team/1', 'news', null, '"private"', 'ann')`);
  expect(await events()).toEqual(['private']);
  const room = broker.room('team/1');
  const [event] = await room.read(news);
  const waiting = {
    isErased: false,
    remaining: [{ until: expect.stringContaining('odradek.outbox') }],
  };
  expect(
    await Promise.all([
      room.erase(news, event!),
      broker.eraseAuthor('ann'),
      room.delete(),
      broker.eraseAuthor('bob'),
    ]),
  ).toMatchObject([waiting, waiting, waiting, { isErased: true }]);
  await using _bridge = db.bridge(other.broker);
  await until(async () => (await broker.eraseAuthor('ann')).isErased);
  expect(await countOf('odradek.outbox')).toBe(0);
});

it('retires the log that a restore has replaced, but none that runs, and tells it if it returns', async () => {
  const { pool, db, serve, countOf } = await start();
  await using folder = await temporaryFolder();
  const at = (name: string): string => join(folder.path, name);
  await db.syncTable('orders', ALL);
  await (await serve(at('original'))).stop();
  for (const name of ['restored', 'staging']) cpSync(at('original'), at(name), { recursive: true });
  await pool.query('delete from orders where id = 3');
  const original = await serve(at('original'));
  const restored = await serve(at('restored'));
  expect(await restored.bridge.retireSilentLogs()).toEqual({ retired: 0, running: 1 });
  await original.stop();
  expect(await restored.bridge.retireSilentLogs()).toEqual({ retired: 0, running: 1 });

  await pool.query(`delete from orders where id = 2;
    select odradek.publish('team/1', 'news', null, '"private"', 'ann')`);
  await restored.bridge.caughtUp();
  expect(await restored.broker.eraseAuthor('ann')).toMatchObject({
    isErased: false,
    remaining: [{ until: expect.stringContaining('bridge.retireSilentLogs()') }],
  });
  await pool.query("update odradek.cursors set seen_at = seen_at - interval '150 seconds'");
  expect(await restored.bridge.retireSilentLogs()).toEqual({ retired: 1, running: 0 });
  expect(await restored.broker.eraseAuthor('ann')).toMatchObject({ isErased: true });
  expect(await restored.broker.room('team/1').delete()).toEqual({ isErased: true });
  expect(await countOf('odradek.outbox')).toBe(0);
  expect(restored.logged.join()).not.toContain('away for too long');
  await restored.stop();

  // A further copy of the backup begins under the id of the original, and must not use up its error.
  for (const name of ['staging', 'original']) {
    const { rows, logged, stop } = await serve(at(name));
    expect(await rows()).toEqual({ 1: 'open' });
    expect(logged.join()).toContain('away for too long');
    await stop();
  }
});

it('asks the rules again in a retired log that has missed a recheck', async () => {
  const { pool, db, serve } = await start();
  await db.install();
  const [cutOff, other] = [await serve(), await serve()];
  const view = (await cutOff.broker.connectAs({ id: 'ann' })).room('team/1').rows(orders);
  view.subscribe(() => {});
  await cutOff.broker.room('team/1').publish(orders, { key: 'a', value: { status: 'open' } });
  await until(() => view.get('a') !== undefined);
  await cutOff.bridge.stop();
  await pool.query("delete from members; select odradek.recheck('ann')");
  await other.bridge.caughtUp();
  await pool.query("update odradek.cursors set seen_at = seen_at - interval '150 seconds'");
  await other.bridge.retireSilentLogs();
  await pool.query('select odradek.purge()');
  cutOff.bridge = db.bridge(cutOff.broker);
  await until(() => view.getSnapshot().error !== undefined);
});

it('undoes a restore that has options which the log has never had, and lacks an audience', async () => {
  const { pool, db, serve } = await start();
  await db.install();
  for (const options of [ALL, { ...ALL, name: 'more', room: "'team/2'" }])
    await pool.query(await db.sql.syncTable('orders', options));
  const { rows, skipWaits } = await serve();
  await pool.query(`${await db.sql.syncTable('orders', WITH_PRICE)}; ${AS_OF_EARLIER_RELEASE};
    delete from odradek.audiences where name = 'more';
    update odradek.cursors set report = jsonb_set(report::jsonb, '{accepted,orders,revision}', '0') where topic = ''`);
  await skipWaits();
  expect([await rows(), await rows('team/2')]).toEqual([OPEN, OPEN]);
});

it('lets pg_restore replace the database, and keeps hidden what the dump shows', async () => {
  const { pool, db, url, serve, countOf } = await start();
  await using folder = await temporaryFolder();
  const dump = join(folder.path, 'dump');
  await db.syncTable('orders', WITH_PRICE);
  const { rows, bridge, broker } = await serve();
  await run('pg_dump', '-Fc', '-f', dump, url);
  await db.syncTable('orders', ALL);
  await pool.query('delete from orders where id = 1');
  await rows();
  const restore = (...args: string[]) =>
    run('pg_restore', '--exit-on-error', '-d', url, ...args, dump);
  await pool.query('drop schema odradek cascade; drop table orders, projects, members');
  await restore('--section=pre-data', '--section=data');
  await expect(bridge.caughtUp()).rejects.toThrow('being restored');
  await expect(db.syncTable('orders', ALL)).rejects.toThrow('being restored');
  expect(await broker.room('team/1').read(orders)).toHaveLength(2);
  await restore('--section=post-data');
  const isConnected = async () =>
    (await countOf("pg_stat_activity where application_name = 'pg_restore'")) > 0;
  await until(async () => !(await isConnected()));
  expect(await rows()).toEqual(OPEN);
  await pool.query('delete from orders where id = 1');
  await restore('--clean');
  await until(async () => !(await isConnected()));
  expect(await rows()).toEqual(OPEN);
});

it('lets a logical replica follow the rows that each round updates', async () => {
  const [primary, replica] = [await start(), await start()];
  await using folder = await temporaryFolder();
  const dump = join(folder.path, 'dump');
  await primary.db.syncTable('orders', ALL);
  const { bridge, broker } = await primary.serve();
  await bridge.stop();
  await primary.pool.query('create publication everything for all tables');
  await primary.pool.query("select pg_create_logical_replication_slot('copy', 'pgoutput')");
  await run('pg_dump', '-Fc', '-f', dump, primary.url);
  await run('pg_restore', '--clean', '--if-exists', '-d', replica.url, dump);
  await replica.pool.query(`create subscription copy connection '${primary.url}'
    publication everything with (create_slot = false, copy_data = false, disable_on_error)`);
  await using next = primary.db.bridge(broker);
  await primary.pool.query("update orders set status = 'done'");
  await next.caughtUp();
  await primary.pool.query('insert into projects values (2, 2)');
  const stopped = "pg_subscription where subname = 'copy' and not subenabled";
  await until(
    async () => (await replica.countOf(stopped)) + (await replica.countOf('projects')) > 1,
  );
  expect(await replica.countOf(stopped)).toBe(0);
  await replica.pool.query('drop subscription copy');
});

it('collects nothing on a logical replica, and completes a schema that has come without data', async () => {
  const [primary, replica, empty] = [await start(), await start(), await start()];
  await using folder = await temporaryFolder();
  const dump = join(folder.path, 'dump');
  await primary.db.syncTable('orders', ALL);
  await run('pg_dump', '-Fc', '--schema-only', '-f', dump, primary.url);
  for (const { url } of [replica, empty])
    await run('pg_restore', '--clean', '--if-exists', '-d', url, dump);

  await empty.db.syncTable('orders', ALL);
  const { rows } = await empty.serve();
  await empty.pool.query("insert into orders (id, status) values (7, 'new')");
  expect(await rows()).toEqual({ 7: 'new' });

  const { rows: relayed } = await primary.serve();
  await primary.pool.query('create publication everything for all tables');
  await primary.pool.query("select pg_create_logical_replication_slot('replica', 'pgoutput')");
  await replica.pool.query(`create subscription replica connection '${primary.url}'
    publication everything with (create_slot = false, copy_data = false)`);
  await primary.pool.query(`insert into orders (id, status) values (7, 'new'); ${publishing(1)}`);
  await relayed();
  await primary.pool.query('insert into projects values (2, 2)');
  await until(async () => (await replica.countOf('projects')) === 1);
  expect([await replica.countOf('orders'), await replica.countOf('odradek.notes')]).toEqual([1, 0]);
  await expect(replica.db.install()).rejects.toThrow('logical replica');
  await replica.pool.query('drop subscription replica');
});

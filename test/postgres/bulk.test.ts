/** Tests what a first copy costs, and that neither it nor a bulk change holds up other topics. */
import { postgres, type BridgeOptions } from '@odradek/postgres';
import { defineApp, topic } from '@odradek/rooms';
import type { BridgePort } from '@odradek/rooms/bridges';
import type pg from 'pg';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { BULK_NOTES } from '../../packages/postgres/src/bridge/partial-rounds.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { until } from '../support/until.ts';

const orders = topic<string, number>('orders', { keep: 'latest' });
const notes = topic<string, number>('notes', { keep: 'latest' });
const titles = topic('titles', { keep: 'latest', value: z.string().min(1) });
const app = defineApp({
  topics: [orders, notes, titles],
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
      if n < 0 then
        -- The bridge would give up after 100 ms.
        set local lock_timeout = 0;
        perform pg_advisory_xact_lock_shared(${GATE});
      end if;
      return to_jsonb(n);
    end $$`);
  const db = postgres(pool);
  await db.syncTable('orders', ORDERS);
  await db.syncTable('notes', { topic: notes, room: "'all'", value: 'to_jsonb(n)' });
  const broker = await startBroker({ app, port: 0, logger: quietLogger('bulk') });
  onTestFinished(() => broker.stop());

  /** `before` is called with each message of the bridge, which waits for it. */
  function startBridge(
    before: (text: string) => unknown = () => {},
    options: BridgeOptions = {},
    port: BridgePort = broker.bridgePort(),
  ) {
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
    const bridge = postgres(watched).bridge({ bridgePort: () => port }, options);
    onTestFinished(() => bridge.stop());
    return bridge;
  }

  const firstOf = async (query: string) => Object.values((await pool.query(query)).rows[0])[0];
  const valuesOf = async (of = orders): Promise<Record<string, unknown>> =>
    Object.fromEntries((await broker.room('all').read(of)).map((it) => [it.key, it.value]));
  const expectEqualRows = async (): Promise<void> =>
    expect(await valuesOf()).toEqual(await firstOf('select json_object_agg(id, n) from orders'));
  /** `before` is called in front of each write to a room and each recheck, which wait for it. */
  function watchedPort(before: (what: string) => unknown): BridgePort {
    const port = broker.bridgePort();
    return {
      ...port,
      recheck: async (selection) => (await before('recheck'), port.recheck(selection)),
      logOf(source) {
        const log = port.logOf(source);
        return { ...log, write: async (...args) => (await before(args[1]), log.write(...args)) };
      },
    };
  }
  /** Runs the statements, and resolves when their evaluation waits at the gate. The result opens it. */
  async function holdAtGate(statements: string): Promise<() => Promise<unknown>> {
    const gate = await pool.connect();
    onTestFinished(() => gate.release(true));
    await gate.query(`select pg_advisory_lock(${GATE})`);
    await pool.query(statements);
    const blocked =
      "select count(*)::int from pg_locks where locktype = 'advisory' and not granted";
    await until(async () => (await firstOf(blocked)) === 1);
    return () => gate.query(`select pg_advisory_unlock(${GATE})`);
  }
  return {
    pool,
    db,
    broker,
    startBridge,
    watchedPort,
    holdAtGate,
    firstOf,
    valuesOf,
    expectEqualRows,
  };
}

const isWalk = (text: string): boolean => /odradek\.(walk\(\s+source, true|list\()/.test(text);
const INSERT_BULK = `insert into orders select generate_series(1, ${BULK_ROWS}), -1`;
const REPORT = "select report from odradek.cursors where topic = 'orders'";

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
  const report = await firstOf(REPORT);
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

it.each(['fails', 'is overtaken by a second bridge'])(
  'copies right if a bridge %s between the pieces of a step',
  async (fate) => {
    const { pool, broker, startBridge, watchedPort, expectEqualRows } = await start(3000);
    let writes = 0;
    let hasMetFate = false;
    const port = watchedPort(async () => {
      // The first step is one piece. Unless the machine is very slow, the second has several.
      if (++writes !== 3) return;
      await pool.query(
        'update orders set n = 1 where id % 7 = 0; delete from orders where id % 11 = 0',
      );
      if (fate !== 'fails') await startBridge().caughtUp();
      hasMetFate = true;
      if (fate === 'fails') throw new Error('the log is away');
    });
    const first = startBridge(undefined, {}, port);
    await until(() => hasMetFate);
    await first.caughtUp();
    await expectEqualRows();
    expect(await first.reconcile({ topic: orders, dryRun: true })).toMatchObject([
      { added: 0, changed: 0, deleted: 0 },
    ]);
    expect((await broker.listRooms('orders')).rooms).toMatchObject([{ count: 3000 - 272 }]);
  },
);

it('copies any text, and sets aside only the rows that fail', async () => {
  const { pool, db, broker, startBridge, firstOf } = await start(0);
  await pool.query(`create table titles (id int primary key, title text, divisor int default 1);
    insert into titles select n, E'ä\\n😀"\\\\' || n from generate_series(1, 1500) as n;
    update titles set title = '' where id in (1, 700); update titles set title = null where id = 800;
    update titles set title = repeat('x', 2000000) where id = 900`);
  await db.syncTable('titles', {
    topic: titles,
    room: "'all'",
    value: 'to_jsonb(repeat(title, 1 / divisor))',
  });
  await pool.query('update titles set divisor = 0 where id = 1000');
  await startBridge().caughtUp();
  const rows = await broker.room('all').read(titles);
  expect(rows.length).toBe(1500 - 5);
  expect(rows.filter(({ key, value }) => value !== `ä\n😀"\\${key}`)).toEqual([]);
  expect(
    await firstOf(
      'select json_object_agg(key, json_build_array(value, problem)) from odradek.rejected',
    ),
  ).toEqual({
    1: ['""', expect.any(String)],
    700: ['""', expect.any(String)],
    900: [null, expect.stringContaining('the value has 2000002 bytes')],
    1000: [null, expect.stringContaining('division by zero')],
  });
});

it.each([
  ['fd9d8af2', {}, true],
  ['ffc6fdf7', { skipsShown: true, skipsRooms: true }, false],
])(
  'goes on with a reconciliation whose progress has the fields of %s',
  async (_, fields, makesAllPasses) => {
    const { pool, broker, startBridge, firstOf, valuesOf } = await start(100);
    const first = startBridge();
    await first.caughtUp();
    await first.stop();
    await broker.room('all').publish(orders, { key: 'foreign', value: 1 });
    // The rooms and odradek.shown have the first 100 rows, and no note tells of the others.
    await pool.query(
      'insert into orders select generate_series(101, 300), 0; delete from odradek.notes',
    );
    const counts = {
      rows: 100,
      added: 100,
      changed: 0,
      deleted: 0,
      rejected: 0,
      foreign: 0,
      duplicates: 0,
    };
    const progress = {
      ...{
        run: 7,
        steps: 2,
        goal: 2,
        revision: 1,
        audience: 1,
        walk: 'table',
        after: '100',
        idsAtOnce: 150,
        leastMs: 5,
      },
      ...fields,
      report: { topic: 'orders', phase: 'tables', ...counts },
    };
    await pool.query(
      "update odradek.cursors set requests = 1, progress = $1 where topic = 'orders'",
      [progress],
    );
    const messages: string[] = [];
    await startBridge((text) => messages.push(text)).caughtUp();
    expect(await firstOf(REPORT)).toMatchObject({
      rows: 300,
      added: 300,
      foreign: makesAllPasses ? 1 : 0,
    });
    expect(
      messages.some((it) => /odradek\.walk\(\s+source, false, null, \d+, false/.test(it)),
    ).toBe(makesAllPasses);
    expect(Object.keys(await valuesOf()).length).toBe(301);
  },
);

it.each([
  ['a changed row of another table', 'update prices set n = -1'],
  ['a truncate', 'truncate prices'],
])('lets other topics pass while %s affects very many rows', async (_, statement) => {
  const { pool, db, startBridge, holdAtGate, valuesOf } = await start(BULK_NOTES);
  await pool.query(
    'create table prices (id int primary key, n int); insert into prices values (0, 5); create index on orders (n)',
  );
  const value = 'watched(coalesce((select prices.n from prices where prices.id = orders.n), -1))';
  await db.syncTable('orders', { ...ORDERS, value });
  const bridge = startBridge();
  await bridge.caughtUp();
  const open = await holdAtGate(statement);
  await pool.query('insert into notes values (1, 1)');
  await until(async () => '1' in (await valuesOf(notes)));
  expect(new Set(Object.values(await valuesOf()))).toEqual(new Set([5]));
  await open();
  await bridge.caughtUp();
  expect(Object.values(await valuesOf())).toEqual(Array.from({ length: BULK_NOTES }, () => -1));
});

it('lets a recheck and what follows it pass a bulk change that no rule reads', async () => {
  const { pool, broker, startBridge, watchedPort, holdAtGate, valuesOf, expectEqualRows } =
    await start(0);
  const calls: string[] = [];
  const withRecheck = (id: number): string =>
    `insert into notes values (${id}, 1); select odradek.recheck()`;
  let ordersBeforeNote: number | undefined;
  const port = watchedPort(async (what) => {
    calls.push(what);
    if (what === 'orders' && calls.indexOf(what) === calls.length - 1)
      await pool.query(withRecheck(3));
    if (what === 'notes' && calls.includes('orders'))
      ordersBeforeNote = (await broker.listRooms('orders')).rooms[0]!.count;
  });
  const bridge = startBridge(undefined, { rulesRead: [notes] }, port);
  await bridge.caughtUp();
  // The first copy of the notes has had a recheck of its own.
  expect(calls.splice(0)).toEqual(['recheck']);

  // The first recheck commits with the bulk, the second while Postgres evaluates it, and the third while it is relayed.
  const open = await holdAtGate(`${INSERT_BULK}; ${withRecheck(1)}`);
  await until(() => calls.length === 3);
  await pool.query(withRecheck(2));
  await until(() => calls.length === 6);
  expect(calls).toEqual(['recheck', 'notes', 'recheck', 'recheck', 'notes', 'recheck']);
  await open();
  await until(async () => '3' in (await valuesOf(notes)));
  expect(ordersBeforeNote).toBeLessThan(BULK_ROWS - 1000);
  expect(calls[calls.lastIndexOf('notes') - 1]).toBe('recheck');
  await bridge.caughtUp();
  await expectEqualRows();
});

it('collects no recheck in front of a bulk change that the rules of another log may read', async () => {
  const { pool, startBridge, holdAtGate, firstOf, valuesOf } = await start(0);
  let rounds = 0;
  const bridge = startBridge((text) => (rounds += Number(text.includes('in row share mode'))), {
    rulesRead: [],
  });
  await bridge.caughtUp();
  await pool.query("insert into odradek.cursors (log, topic, position) values ('other', '', 0)");
  await holdAtGate(INSERT_BULK);
  await pool.query('insert into notes values (1, 1); select odradek.recheck()');
  const roundsBefore = rounds;
  await until(() => rounds >= roundsBefore + 2);
  expect(await firstOf('select count(*)::int from odradek.changes')).toBe(1);
  await pool.query(
    `update odradek.cursors set progress = '{"rulesRead": ["notes"]}' where log = 'other'`,
  );
  await until(async () => '1' in (await valuesOf(notes)));
});

it('refuses a name in rulesRead that is no topic of the app', async () => {
  const { db, broker } = await start(0);
  expect(() => db.bridge(broker, { rulesRead: ['member'] })).toThrow(
    '`rulesRead` has "member", which is no topic of the app',
  );
});

const COLLECT =
  'begin isolation level repeatable read; lock odradek.turn; select odradek.collect(false); commit';

it.each([
  ['waits in Postgres', '', {}],
  ['another log has collected', COLLECT, {}],
  ['waits in Postgres, if rules read the bulk', '', { rulesRead: [orders] }],
  ['another log has collected, if rules read the bulk', COLLECT, { rulesRead: ['orders'] }],
])(
  'lets other topics pass a bulk change, but not behind a recheck that %s',
  async (_, collect, options) => {
    const { pool, broker, startBridge, holdAtGate, firstOf, valuesOf, expectEqualRows } =
      await start(0);
    let before = async (_text: string): Promise<void> => {};
    const bridge = startBridge((text) => before(text), options);
    await bridge.caughtUp();
    const open = await holdAtGate(INSERT_BULK);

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
    await open();
    await until(() => counts.length === 2);
    expect(counts[0]).toBeLessThan(BULK_ROWS - 1000);
    expect(counts[1]).toBe(BULK_ROWS);
    await bridge.caughtUp();
    await expectEqualRows();
  },
);

it.each(['before the bridge starts', 'while the bridge writes to it'])(
  'serves the other topics while a store is built, if that begins %s',
  async (moment) => {
    const { pool, broker, startBridge, firstOf, valuesOf, expectEqualRows } = await start(10);
    const first = startBridge();
    await first.caughtUp();
    await first.stop();

    let building: Promise<void> | undefined;
    let finish!: () => void;
    let restarts = 0;
    function beginBuilding(): void {
      if (restarts > 0) return;
      restarts++;
      building = new Promise((resolve) => (finish = resolve));
    }
    const port = broker.bridgePort();
    const slowPort: BridgePort = {
      ...port,
      restarts: () => restarts,
      logOf(source) {
        const log = port.logOf(source);
        return {
          ...log,
          async sync(topic) {
            if (topic === 'orders') await building;
            return log.sync(topic);
          },
          async write(room, topic, changes) {
            if (topic === 'orders') beginBuilding();
            if (topic === 'orders') await building;
            return log.write(room, topic, changes);
          },
        };
      },
    };
    if (moment === 'before the bridge starts') beginBuilding();
    const bridge = startBridge(undefined, {}, slowPort);
    await pool.query('update orders set n = 1');
    await until(() => restarts > 0);
    for (const id of [1, 2]) {
      await pool.query(`update orders set n = n + 1; insert into notes values (${id}, 1)`);
      await until(async () => id in (await valuesOf(notes)));
    }
    expect(new Set(Object.values(await valuesOf()))).toEqual(new Set([0]));

    // No commit follows, so the bridge has to notice by itself that the topic is ready.
    finish();
    await until(async () => (await valuesOf())[1] === 3);
    await bridge.caughtUp();
    await expectEqualRows();
    expect(await firstOf('select count(distinct log)::int from odradek.cursors')).toBe(1);
  },
);

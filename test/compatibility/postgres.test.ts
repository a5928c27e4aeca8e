/** Installs, upgrades and removes the schema in Postgres, and opens the databases and logs that postgres-shop.ts has left. */
import { readdirSync } from 'node:fs';
import type { Logger } from '@odradek/ports';
import { postgres } from '@odradek/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { connect as connectBus } from '../../packages/node/src/entries/index.ts';
import {
  install,
  installSql,
  sourceOf,
  whileChanging,
} from '../../packages/postgres/src/schema/install.ts';
import { uninstall } from '../../packages/postgres/src/schema/uninstall.ts';
import { definitionsWhere } from '../../packages/postgres/src/tables/declarations.ts';
import { awaitsRepair, topicStates } from '../../packages/postgres/src/bridge/topic-states.ts';
import { watchTables } from '../../packages/postgres/src/tables/watch.ts';
import { adoptionOf, bodyOf } from '../../packages/postgres/src/upgrade/first-function.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { BLANK, NARROW } from './postgres-setbacks.ts';
import { SHAPE } from './postgres-shape.ts';
import { ITEMS, LABELS, LABELS_TABLE, STOCK_PATH, add, shopApp } from './postgres-shop.ts';
import { staffIn } from './postgres-staff.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

const FIRST = 'postgres-c8019ccf';
const REMEMBERING = 'postgres-6028db5d';
/** That commit writes the adopted rows with the same code as 0b829f9b, its parent. */
const HIDING = 'postgres-staff-e4b52d24';
const STORED = readdirSync(new URL('.', import.meta.url)).flatMap(
  (name) => /^postgres-\w+(?=\.json\.br$)/.exec(name) ?? [],
);
const OTHER_ROWS = { 'of the server': 0, published: 0 };
const ROWS = { sum: 111, kept: 0, changed: 2, doomed: 0, private: 0, inserted: 0, ...OTHER_ROWS };
const NEWS = ['added 1', 'added 10', 'waiting', 'added 100'];
const LOGS = 'select distinct log from odradek.cursors';
const publish = (text: string): string =>
  `select odradek.publish('shop', 'news', null, '"${text}"')`;

let server: PostgresServer;
let admin: pg.Pool;
beforeAll(async () => {
  server = await startPostgres(await freePort(), false, [
    'default_transaction_isolation=serializable',
  ]);
  admin = poolOf(server.urlOf());
  await admin.query(`create role owner login; create role app login; grant create on database postgres to owner;
    create publication everything for all tables`);
});
afterAll(() => admin.end().then(server[Symbol.asyncDispose]));

const urlOf = (role: string): string => server.urlOf().replace('test@', `${role}@`);
const column = async (query: string): Promise<unknown[]> =>
  (await admin.query({ text: query, rowMode: 'array' })).rows.flat();
const untilThereIs = (from: string): Promise<void> =>
  until(async () => (await column(`select 1 from ${from}`)).length > 0);
const untilPausing = (): Promise<void> =>
  untilThereIs("pg_stat_activity where wait_event = 'PgSleep'");

function connect(role: string, options = ''): pg.Pool {
  const pool = poolOf(urlOf(role) + options);
  onTestFinished(() => pool.end());
  return pool;
}

async function session(statements: string): Promise<pg.Client> {
  const client = new pg.Client(urlOf('owner'));
  await client.connect();
  onTestFinished(() => client.end());
  await client.query(statements);
  return client;
}

/** Its owner is no superuser. */
async function open(name?: string) {
  await admin.query(`drop schema if exists odradek, stock, public cascade;
    create schema public authorization owner; grant usage on schema public to app`);
  const stored = name
    ? await storedData<{ database: string; server: StoredFiles }>(name)
    : undefined;
  const pool = connect('owner');
  await pool.query(
    `${stored?.database ?? 'create table items (id text primary key, n integer)'}; reset all`,
  );
  const db = postgres(pool);

  async function unpackLog() {
    const folder = await temporaryFolder();
    await unpack(stored?.server ?? {}, folder.path);
    return folder;
  }

  async function serve(of = db, onItem?: (key: string | null) => void) {
    const folder = await unpackLog();
    const logger = quietLogger('shop');
    const options = {
      app: shopApp(of, onItem),
      port: 0,
      logger,
      ...(stored && { dataDir: folder.path }),
    };
    const broker = await startBroker(options);
    const bridge = of.bridge(broker);
    onTestFinished(async () => {
      for (const each of [bridge, broker, folder]) await each[Symbol.asyncDispose]();
    });
    const room = broker.room('shop');
    const rowsOf = async (topic: string) => {
      await untilThereIs(
        `odradek.cursors join odradek.topics using (topic, generation) where topic = '${topic}'`,
      );
      const rows = await room.read<{ n?: number; text?: string }>(topic);
      return Object.fromEntries(rows.map(({ key, value }) => [key, value!.n ?? value!.text]));
    };
    const newsUpTo = async (last: string) => {
      const read = async () => (await room.read('news')).map(({ value }) => value);
      await until(async () => (await read()).includes(last));
      return read();
    };
    return { broker, bridge, room, rowsOf, newsUpTo, options };
  }

  /** Only the log can tell this server which rows follow a table. */
  async function serveWithoutBridge() {
    const folder = await temporaryFolder();
    await unpack(stored!.server, folder.path);
    const app = shopApp(db, () => {});
    const logger = quietLogger('shop');
    const broker = await startBroker({ app, port: 0, logger, dataDir: folder.path });
    onTestFinished(async () => {
      for (const each of [broker, folder]) await each[Symbol.asyncDispose]();
    });
    return broker.room('shop');
  }
  return { pool, db, serve, serveWithoutBridge, unpackLog };
}

it.each(STORED)('a bridge goes on from %s, and loses and repeats nothing', async (name) => {
  const { pool, db, serve } = await open(name);
  // A restored table is another one, which a bridge takes two seconds to notice.
  if (name !== FIRST) await watchTables(pool, quietLogger('shop'));
  const source = await column('select id from odradek.source');
  const logs = name === FIRST ? undefined : await column(LOGS);
  const { room, rowsOf, newsUpTo } = await serve();
  expect(await newsUpTo('added 100')).toEqual(NEWS);
  for (const [n, value] of [
    [1, 1],
    [10, 11],
    [100, 111],
    [1000, 1111],
  ])
    expect(await room.mutate(add, n, { idempotencyKey: `add ${n}` })).toMatchObject({ value });
  expect(await newsUpTo('added 1000')).toEqual([...NEWS, 'added 1000']);
  expect(await rowsOf('items')).toEqual({ ...ROWS, sum: 1111 });
  expect(await rowsOf('labels')).toEqual({ '\\1': 'NEW) as key, (', '\\2': 'SALE) as key, (' });
  const overwriting = room.publish('items', { key: 'kept', value: { n: 7 } });
  await expect(overwriting).rejects.toThrow('follows a table');
  await room.publish('items', { key: 'published', value: { n: 7 } });
  expect([await sourceOf(pool)]).toEqual(source);
  // The log has the writes that the stored cursors name, so it keeps its id.
  if (logs !== undefined) expect(await column(LOGS)).toEqual(logs);
  expect(await column('select room from odradek.rejected')).toEqual(['a|b']);
  expect(await column("select proname from pg_proc where proname ~ '^sync_'")).toEqual([]);
  expect(await db.syncTable('items', ITEMS)).toBe(0);
  expect(await postgres(connect('owner', STOCK_PATH)).syncTable(LABELS_TABLE, LABELS)).toBe(0);
});

it("the calls of f16702b7 that follow lost writes are stored in nobody's name", async () => {
  const { pool, serve } = await open('call-order-f16702b7');
  await watchTables(pool, quietLogger('shop'));
  const { broker, room, newsUpTo } = await serve();
  expect(await newsUpTo('added 10')).toEqual(['added 1', 'added 10']);
  await expect.poll(() => room.read('items')).toMatchObject([{ value: { n: 11 }, author: 'ann' }]);
  await using bus = await connectBus({ brokers: broker.brokers });
  const writers: unknown[] = [];
  for await (const { headers } of bus.consume('items', { from: 'earliest' })) {
    const texts = new Map(headers.map(({ key, value }) => [key, String(Buffer.from(value!))]));
    if (texts.get('odradek.author') === 'ann') writers.push(texts.get('odradek.write'));
    if (writers.length === 2) break;
  }
  expect(writers).toEqual(['.!:0', '.!:0']);
});

it('a server answers the open question of 7d958c18, and leaves the abandoned options alone', async () => {
  const { pool, db, serve } = await open('aborted-deploy-7d958c18');
  const inClaims = (path: string): Promise<unknown[]> =>
    column(
      `select jsonb_path_query(to_jsonb(it), 'strict $.**.${path}', '{}', true) from odradek.cursors as it`,
    );
  expect(await inClaims('questions.labels.*')).toHaveLength(1);
  await watchTables(pool, quietLogger('shop'));
  await db.syncTable('items', BLANK);
  const { bridge, room } = await serve();
  await bridge.caughtUp();
  await expect.poll(() => inClaims('questions.labels.*')).toEqual([]);
  expect(await inClaims('items.abandoned')).toHaveLength(1);
  expect((await room.read('items')).map(({ value }) => value)).toEqual([{ n: 0 }]);
  expect((await bridge.status()).tables).toMatchObject([{ problem: null }, { problem: null }]);
});

it('an old server that restarts does not take back the migration of ff7abc11', async () => {
  const { pool, db, serve } = await open('unadopted-ff7abc11');
  await watchTables(pool, quietLogger('shop'));
  await db.syncTable('items', NARROW);
  const { bridge, room } = await serve();
  await bridge.caughtUp();
  expect((await room.read('items')).map(({ value }) => value)).toEqual([{}]);
});

it('a reason of 83ea0482 tells of a dropped change, which the reconciliation brings', async () => {
  const { pool, db, serve } = await open('dropped-change-83ea0482');
  const [states] = await column(topicStates('odradek.cursors', ['items']));
  expect(JSON.parse(states as string).map(awaitsRepair)).toEqual([true]);
  await watchTables(pool, quietLogger('shop'));
  await db.syncTable('items', NARROW);
  const { bridge, room } = await serve();
  await bridge.caughtUp();
  expect((await room.read('items')).map(({ value }) => value)).toEqual([{ n: 1 }]);
});

it('the calls and the cursors of 3ecaa0e2 show what a restored log lacks', async () => {
  const { pool, db, unpackLog } = await open('lost-published-3ecaa0e2');
  await using folder = await unpackLog();
  const logged: string[] = [];
  const note = (message: string): void => void logged.push(message);
  const logger: Logger = { debug() {}, info() {}, warn: note, error: note, child: () => logger };
  await using broker = await startBroker({
    app: shopApp(db),
    port: 0,
    logger,
    dataDir: folder.path,
  });
  const repeat = (n: number) => broker.room('shop').mutate(add, n, { idempotencyKey: `add ${n}` });
  expect(await repeat(1)).toMatchObject({ value: 1 });
  expect(logged.join()).not.toContain('has lost a call');
  expect(await repeat(10)).toMatchObject({ value: 11 });
  expect(logged.join()).toContain('has lost a call');

  // A bridge is silent about old losses, so its clock is set back to the time of the data.
  const [storedMs] = await column('select max(position) / 100 from odradek.cursors');
  const port = broker.bridgePort();
  const clock = Object.create(port.clock, { wallTimeMs: { value: () => Number(storedMs) } });
  await watchTables(pool, quietLogger('shop'));
  await using _ = db.bridge({ bridgePort: () => ({ ...port, clock }) });
  await until(() => logged.join().includes('publish that again'));
});

it.each(['postgres-6c7b300d', REMEMBERING])(
  'a new log yields to the claims of %s',
  async (name) => {
    const { pool, db } = await open(name);
    await pool.query("update odradek.cursors set holder = 'production', seen_at = now()");
    await db.syncTable('items', ITEMS);
    await pool.query('create table earlier as table odradek.audiences');
    await db.syncTable('items', { ...ITEMS, value: "'{}'::jsonb" });
    // As the bridge of the stored log would do.
    await pool.query('delete from odradek.audiences; insert into odradek.audiences table earlier');
    await using broker = await startBroker({
      app: shopApp(db),
      port: 0,
      logger: quietLogger('new'),
    });
    await using bridge = db.bridge(broker);
    await expect(bridge.caughtUp()).rejects.toThrow('a database of its own');
  },
);

it(`keeps to the options and the hold that the log of ${REMEMBERING} remembers`, async () => {
  const { pool, db, serve } = await open(REMEMBERING);
  const older = "options || jsonb_build_object('setAtMs', 1)";
  await pool.query(await db.sql.syncTable('items', { ...ITEMS, room: "'elsewhere'" }));
  await pool.query(`update odradek.audiences set options = ${older} where topic = 'items'`);
  const { broker, bridge, rowsOf } = await serve();
  const held = (await broker.connectAs({ id: 'held' })).room('shop').rows('items');
  held.subscribe(() => {});
  await bridge.caughtUp();
  expect(await rowsOf('items')).toEqual(ROWS);
  expect(held.getSnapshot().isReady).toBe(false);
  await pool.query('select odradek.recheck()');
  await until(() => held.getSnapshot().isReady);
});

it.each([REMEMBERING, HIDING])(
  'the log of %s protects the rows of tables by itself',
  async (name) => {
    const room = await (await open(name)).serveWithoutBridge();
    const value = { n: 7 };
    await expect(room.publish('items', { key: 'kept', value })).rejects.toThrow('follows a table');
    for (const key of Object.keys(OTHER_ROWS)) await room.publish('items', { key, value });
  },
);

describe(`what ${HIDING} remembers of options`, () => {
  const WIDER = [
    staffIn('names', "'salary', salary, 'name', name, 'id', id"),
    staffIn('phones', "'phone', left(phone, 7)"),
  ];

  async function openStaff() {
    const { pool, serve } = await open(HIDING);
    await watchTables(pool, quietLogger('shop'));
    const { broker, bridge } = await serve();
    const read = async (room: string) =>
      (await broker.room(room).read('labels')).map(({ value }) => value);
    const valuesIn = (room: string) => bridge.caughtUp().then(() => read(room));
    return { pool, bridge, valuesIn, read };
  }

  it('tells a script, from the claims alone, that it brings back what was hidden', async () => {
    await open(HIDING);
    const warnings: string[] = [];
    const script = postgres(connect('owner'), {
      atExitOrAfter(_, callback) {
        callback();
        return () => {};
      },
      warn: (message) => void warnings.push(message),
    });
    for (const options of WIDER) await script.syncTable('staff', options);
    expect(warnings).toEqual([
      expect.stringMatching(/has taken out `[^`]*salary/),
      expect.stringMatching(/may have hidden something with `[^`]*left/),
    ]);
  });

  it('keeps a script from showing a hidden column, and from lifting a limit', async () => {
    const { bridge, valuesIn, read } = await openStaff();
    const script = postgres(connect('owner'));
    await script.syncTable('staff', WIDER[0]!);
    expect(await valuesIn('names')).toEqual([{ name: 'ann' }]);
    await script.syncTable('staff', WIDER[1]!);
    await expect(bridge.caughtUp()).rejects.toThrow('the topic pauses');
    expect(await read('phones')).toEqual([{ phone: '555' }]);
  });

  it('takes back a provisional change when a later log claims it', async () => {
    const { pool, valuesIn } = await openStaff();
    expect(await valuesIn('debug')).toEqual([{ name: 'ann' }]);
    await pool.query(`insert into odradek.cursors (log, topic, position, report)
      select 'preview', '', 0, json_build_object('sinceMs', 9e15, 'topics', json_build_object(
        'labels', json_build_object('synced', ${definitionsWhere("name = 'debug'")})
      ))`);
    await until(async () => (await valuesIn('debug')).length === 0);
  });
});

describe('the upgrade of format 1', () => {
  it('protects the rows of a topic with a handler, which gets no call for them', async () => {
    const { db, serve } = await open(FIRST);
    const handled: unknown[] = [];
    const { broker, bridge, room, options } = await serve(db, (key) => void handled.push(key));
    await bridge.caughtUp();
    const kept = { key: 'kept', value: { n: 7 } };
    await expect(room.publish('items', kept)).rejects.toThrow('follows a table');
    for (const key of Object.keys(OTHER_ROWS)) await room.publish('items', { ...kept, key });
    await until(() => handled.includes('of the server'));
    expect(handled).not.toContain('kept');
    await bridge.stop();
    await broker.stop();
    await using restarted = await startBroker(options);
    await expect(restarted.room('shop').publish('items', kept)).rejects.toThrow('follows a table');
  });

  it('reconciles once more if release 0.3.0 has made the upgrade', async () => {
    const { db, serve } = await open(FIRST);
    const { broker, bridge } = await serve();
    await bridge.caughtUp();
    await bridge.stop();
    const requests = async () =>
      Number(await column("select requests from odradek.cursors where topic = 'labels'"));
    const before = await requests();
    await admin.query("update odradek.cursors set report = null where topic = ''");
    for (let start = 0; start < 2; start++) {
      await using next = db.bridge(broker);
      await next.caughtUp();
      expect(await requests()).toBe(before + 1);
    }
  });

  it('lets writers pass while it waits, and keeps what they commit', async () => {
    const { pool, db } = await open(FIRST);
    await admin.query(`set local session_replication_role = replica; ${publish('never relayed')}`);
    const positions = await column(
      'select position from odradek.changes where position > 0 order by 1',
    );
    const slow = await session(`begin isolation level read committed; ${publish('slow')}`);
    const upgrades = Promise.all([pool.query(installSql()), db.install(), db.install()]);
    await untilPausing();
    await pool.query(publish('fast'));
    // It commits between the copy and the lock.
    const gate = await session('begin; lock table odradek.source in share update exclusive mode');
    await untilThereIs("pg_locks where relation = 'odradek.source'::regclass and not granted");
    for (const client of [slow, gate]) await client.query('commit');
    await upgrades;
    const waiting = (name: string) =>
      column(`select ${name} from odradek.outbox order by position`);
    expect((await waiting('position')).slice(0, -2)).toEqual(positions);
    expect((await waiting('value')).slice(-2)).toEqual(['"fast"', '"slow"']);
    expect(
      await column('select count(*) from odradek.calls join odradek.outbox using (change)'),
    ).toEqual(['2']);
    expect(await column('select value from odradek.rejected')).toContain('"never relayed"');
    const together = 'select key from odradek.outbox where has_more order by position';
    expect(await column(together)).toEqual(['sum', 'changed', 'deleted', 'sum']);
    // What a mutation and a bridge of format 1 do.
    const [id] = await column(
      "insert into odradek.changes (room, topic, call) values ('shop', 'items', '{}') returning id",
    );
    expect(await column(`select id from odradek.calls where change >= ${String(id)}`)).toEqual([]);
    await expect(pool.query('delete from odradek.changes where position > 0')).rejects.toThrow(
      'does not exist',
    );
  });

  it("gives what an installation gives, also within an administrator's migration", async () => {
    await (await open()).pool.query(installSql());
    const fresh = await column(SHAPE);
    await open(FIRST);
    const stale = await session('begin; select');
    await expect(stale.query(installSql())).rejects.toThrow('read committed');
    const settings = 'select current_user, array_agg(setting order by name) from pg_settings';
    const results = (await admin.query(
      `begin isolation level read committed; do 'begin end'; ${settings}; ${installSql()} ${installSql()} ${settings}; commit`,
    )) as unknown as pg.QueryResult[];
    expect(results[5]!.rows).toEqual(results[2]!.rows);
    expect(await column(SHAPE)).toEqual(fresh);
  });

  it('goes on after an interruption, and sweeps only the rows of tables', async () => {
    const { pool, db, serve } = await open(FIRST);
    await pool.query(`drop table ${LABELS_TABLE}`);
    await install(pool);
    const holder = await session('begin; lock table odradek.adopted in share mode');
    const interrupted = db.install().catch(String);
    await untilThereIs(
      "(select pg_cancel_backend(pid) from pg_locks where relation = 'odradek.adopted'::regclass and not granted) as it",
    );
    expect(await interrupted).toContain('canceling');
    await holder.query("commit; delete from items where id = 'doomed'");
    await db.syncTable('items', { ...ITEMS, room: "case when id <> 'private' then 'shop' end" });
    const { rowsOf } = await serve();
    expect(await rowsOf('items')).toEqual({ ...ROWS, doomed: undefined, private: undefined });
  });

  it('is not stopped by triggers that migrations have broken', async () => {
    const { pool, db, serve } = await open(FIRST);
    await pool.query(
      `alter table ${LABELS_TABLE} rename text to title; alter table items rename to goods`,
    );
    await db.install();
    await pool.query(
      `delete from ${LABELS_TABLE} where code = 1; delete from goods where id = 'doomed'`,
    );
    expect(await column('select problem from odradek.audiences order by topic')).toEqual([
      null,
      'column "text" does not exist',
    ]);
    expect(await db.syncTable('goods', ITEMS)).toBe(0);
    await db.syncTable(LABELS_TABLE, { ...LABELS, value: "jsonb_build_object('text', title)" });
    const { rowsOf } = await serve();
    expect(await rowsOf('labels')).toEqual({ '\\2': 'sale' });
    expect(await rowsOf('items')).toEqual({ ...ROWS, doomed: undefined });
  });

  it('adopts the other rows if an expression fails on one, and fails no write', async () => {
    const { pool, db } = await open();
    await db.install();
    const options = {
      table: 'items',
      alias: 'items',
      room: '1 / n',
      key: 'id',
      value: 'n',
      topic: 't',
      version: 1,
      stage: 'adopting',
    } as const;
    await pool.query(`insert into items values ('a', 0), ('b', 1); ${adoptionOf(options)};
      create function adopt() returns trigger language plpgsql as $$${bodyOf(options)}$$;
      create trigger of_rows after delete on items for each row execute function adopt();
      create trigger of_all before truncate on items execute function adopt();
      delete from items; insert into items values ('c', 1); truncate items`);
    expect(await column('table odradek.adopted')).toEqual(
      await column("select odradek.place('t', '1', unnest('{b,b,c}'::text[]))"),
    );
  });

  it('needs the owner, and carries the grants of another role over', async () => {
    const { pool, db, serve } = await open(FIRST);
    await pool.query(`grant usage on schema odradek, stock to app;
      grant select, insert, update, delete on all tables in schema odradek, public, stock to app`);
    const ofApp = postgres(connect('app'));
    await expect(ofApp.install()).rejects.toThrow('as its owner, owner');
    await pool.query(installSql());
    await expect(ofApp.syncTable('items', ITEMS)).rejects.toThrow('as its owner, owner');
    await db.install();
    const { room, rowsOf } = await serve(ofApp);
    await room.mutate(add, 1000);
    expect(await rowsOf('items')).toEqual({ ...ROWS, sum: 1111 });
  });
});

describe('an installation', () => {
  it('is made once by many servers, and serves a role with the grants of the manual', async () => {
    const { pool, db, serve } = await open();
    await Promise.all(Array.from({ length: 4 }, () => db.install()));
    await db.syncTable('items', ITEMS);
    await pool.query('grant select, insert, update on items to app');
    const ofApp = connect('app');
    await ofApp.query("insert into items values ('sum', 0)");
    await pool.query(`grant usage on schema odradek to app;
      grant select, insert, update, delete on all tables in schema odradek to app;
      grant usage, select, update on all sequences in schema odradek to app`);
    expect(await postgres(ofApp).syncTable('items', ITEMS)).toBe(0);
    const { room, rowsOf } = await serve(postgres(ofApp));
    await room.mutate(add, 5);
    expect(await rowsOf('items')).toEqual({ sum: 5 });
  });

  it('names who blocks a change, and leaves a later format alone', async () => {
    const { pool, db } = await open();
    await db.install();
    await session("set application_name = 'report'; begin; table items");
    await expect(whileChanging(pool, (sql) => sql.query('lock table items'), 1)).rejects.toThrow(
      /of owner \(report\) idle in transaction .* on items/,
    );
    await pool.query('update odradek.source set format = 3');
    for (const run of [db.install, () => pool.query(installSql()), () => uninstall(pool)])
      await expect(run()).rejects.toThrow('format 3: use a newer version');
  });

  it.each([1, 2])(
    'of format %i is removed, unless the app would lose something',
    async (format) => {
      const { pool, db } = await open(FIRST);
      if (format === 2) await db.install();
      await expect(uninstall(pool)).rejects.toThrow('have not reached their rooms');
      for (const [object, definition] of [
        [
          'function mine()',
          `returns trigger language plpgsql as 'begin perform "odradek".PUBLISH(); end'`,
        ],
        ['view mine', 'as table odradek.rejected'],
        ['table odradek.mine', '()'],
      ]) {
        await pool.query(`create ${object} ${definition}`);
        const error = await uninstall(pool, { discard: true }).catch((cause) => cause);
        expect(`${error.message} ${error.detail}`).toContain(object);
        await pool.query(`drop ${object}`);
      }
      const reader = await session('begin; table items');
      const removing = uninstall(pool, { discard: true });
      await untilPausing();
      await pool.query('update items set n = 7');
      await reader.query('commit');
      await removing;
      await uninstall(pool);
      expect(await column("select to_regnamespace('odradek'), count(*) from pg_trigger")).toEqual([
        null,
        '0',
      ]);
    },
  );
});

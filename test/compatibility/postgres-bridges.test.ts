/** A bridge of 2050c415 shares a database with a present one, as in a rolling deploy and after a rollback. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { postgres, type Postgres } from '@odradek/postgres';
import { childOf, defineApp, table, topic } from '@odradek/rooms';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { watchTables } from '../../packages/postgres/src/tables/watch.ts';
import { IS_EARLIER_SECOND } from '../../packages/postgres/src/upgrade/second-schema.ts';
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
import { SHAPE } from './postgres-shape.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

const items = topic('items', { keep: 'latest', partitions: 1 });
const news = topic('news', { keep: 'forever', partitions: 1 });
const app = defineApp({
  topics: [items, news],
  authenticate: () => undefined,
  rooms: { shop: { read: () => true } },
});
const ITEMS = { topic: items, room: "'shop'" };

let server: PostgresServer;
let earlier: typeof postgres;
let databases = 0;
beforeAll(async () => {
  // Its imports are found only inside the repository.
  const folder = fileURLToPath(new URL('../../.cache/postgres-bridge-2050c415', import.meta.url));
  await unpack(await storedData<StoredFiles>('postgres-bridge-2050c415'), folder);
  earlier = (await import(join(folder, 'postgres.mjs'))).postgres;
  server = await startPostgres(await freePort());
  const admin = poolOf(server.urlOf());
  await admin.query('create role owner login; create role app login');
  await admin.end();
});
afterAll(() => server[Symbol.asyncDispose]());

/** The earlier version has installed the schema, as a role that is no superuser. */
async function start() {
  const name = `shop${++databases}`;
  function connect(role: string, database = name) {
    const pool = poolOf(server.urlOf(database).replace('test@', `${role}@`));
    onTestFinished(() => pool.end());
    return pool;
  }
  await connect('test', 'postgres').query(`create database ${name} owner owner`);
  await connect('test').query('create publication everything for all tables');
  const pool = connect('owner');
  await pool.query('create table items (id integer primary key)');
  const old = earlier(connect('owner'));
  await old.syncTable('items', ITEMS);
  const column = async (text: string): Promise<unknown[]> =>
    (await pool.query({ text, rowMode: 'array' })).rows.flat();
  const written: number[] = [];
  async function write(): Promise<void> {
    const n = written.push(written.length + 1);
    await pool.query(
      `insert into items values (${n}); select odradek.publish('shop', 'news', null, '${n}')`,
    );
  }
  async function startLog() {
    const broker = await startBroker({ app, port: 0, logger: quietLogger('shop') });
    onTestFinished(() => broker.stop());
    return async function bridgeOf(db: Postgres) {
      const bridge = db.bridge(broker);
      onTestFinished(() => bridge.stop());
      await bridge.caughtUp();
      async function expectAll(): Promise<void> {
        await bridge.caughtUp();
        const room = broker.room('shop');
        expect((await room.read(news, { last: 1000 })).map(({ value }) => value)).toEqual(written);
        expect(await room.read(items)).toHaveLength(written.length);
      }
      return { stop: () => bridge.stop(), expectAll };
    };
  }
  const isUpgraded = async () => (await column(`select not ${IS_EARLIER_SECOND}`))[0] === true;
  return {
    url: server.urlOf(name),
    pool,
    old,
    connect,
    column,
    written,
    write,
    startLog,
    isUpgraded,
  };
}

it('upgrades the schema under load, and serves both versions until a rollback and its uninstall', async () => {
  const { pool, old, connect, column, written, write, startLog, isUpgraded } = await start();
  const [production, preview] = [await startLog(), await startLog()];
  const bridges = [await production(old), await preview(old)];
  const generations = 'select generation from odradek.topics';
  const before = await column(generations);
  const end = new AbortController();
  const load = (async () => {
    while (!end.signal.aborted && written.length < 1000)
      await write().then(() => pool.query('select pg_sleep(0.02)'));
  })();
  const writeMore = (count = Math.min(1000, written.length + 10)) =>
    until(() => written.length >= count);
  await writeMore();
  const present = postgres(connect('owner'));
  await until(() => Promise.all([present.install(), present.install()]).then(isUpgraded));
  await writeMore();
  const added = await production(present);
  await writeMore();
  await bridges[0]!.stop();
  await writeMore();
  bridges[0] = await production(earlier(connect('owner')));
  await added.stop();
  await writeMore();
  end.abort();
  await load;
  for (const bridge of bridges) await bridge.expectAll();
  expect(await column('select count(*)::integer from odradek.cursors')).toEqual([6]);
  expect(await column(generations)).toEqual(before);
  for (const bridge of bridges) await bridge.stop();
  await old.uninstall();
  expect(await column("select to_regnamespace('odradek')")).toEqual([null]);
});

it('lets the two versions leave the body of a trigger alone', async () => {
  const { pool, column, old, write, startLog, connect } = await start();
  const bridge = await (await startLog())(old);
  const present = connect('owner');
  const versionOfBody = () =>
    column("select xmin::text from pg_proc where proname ~ '^note_[0-9]'");
  async function takeTurns(): Promise<unknown[]> {
    await watchTables(present, quietLogger('shop'));
    await write();
    await bridge.expectAll();
    return versionOfBody();
  }
  await takeTurns();
  const settled = await takeTurns();
  expect(await takeTurns()).toEqual(settled);
  await bridge.stop();
  await watchTables(pool, quietLogger('shop'));
  expect(await versionOfBody()).not.toEqual(settled);
});

it('works without the upgrade while rights or locks prevent it, and then gives what an installation gives', async () => {
  const { pool, connect, column, write, startLog, isUpgraded } = await start();
  await pool.query(`grant usage on schema odradek to app; grant select on items to app;
    grant select, insert, update, delete on all tables in schema odradek to app;
    grant usage, select, update on all sequences in schema odradek to app`);
  const bridge = await (await startLog())(postgres(connect('app')));
  const dump = await pool.connect();
  await dump.query('begin; lock table odradek.cursors in access share mode');
  await postgres(pool).install();
  await write();
  await bridge.expectAll();
  dump.release(true);
  expect(await isUpgraded()).toBe(false);
  await until(() => postgres(connect('test')).install().then(isUpgraded));
  await write();
  await bridge.expectAll();
  await bridge.stop();
  await postgres(pool).unsyncTable('items', { topic: items });
  const upgraded = await column(SHAPE);
  await postgres(pool).uninstall();
  await postgres(pool).install();
  expect(upgraded).toEqual(await column(SHAPE));
});

it.each([true, false])(
  'upgrades again after a restore of the earlier version (prepared: %s)',
  async (isPrepared) => {
    const { url, pool, write, startLog, isUpgraded } = await start();
    await using folder = await temporaryFolder();
    const dump = join(folder.path, 'dump');
    const run = (program: string, ...args: string[]) =>
      promisify(execFile)(postgresProgram(program), args);
    await run('pg_dump', '-Fc', '-f', dump, url);
    const production = await startLog();
    const bridge = await production(postgres(pool));
    expect(await isUpgraded()).toBe(true);
    if (isPrepared) {
      // The manual has this statement.
      await pool.query('drop function odradek.take_position cascade');
      await run('pg_restore', '--clean', '--single-transaction', '-d', url, dump);
    } else
      await expect(run('pg_restore', '--clean', '-d', url, dump)).rejects.toThrow(
        /cannot drop schema odradek.*errors ignored on restore: 2/s,
      );
    await write();
    await bridge.expectAll();
    await until(() => postgres(pool).install().then(isUpgraded));
  },
);

it('takes the turn from a bridge of 0.3.0 that would write children while their parents are paused', async () => {
  const { pool, old, connect, column } = await start();
  const notes = table<{ of: number }>(items, 'notes', { indexes: { byItem: ['of'] } });
  await pool.query(`alter table items add label text; insert into items values (1);
    create table notes (id integer primary key, item integer)`);
  await old.syncTable('items', { ...ITEMS, value: "json_build_object('label', label)" });
  const present = postgres(connect('owner'));
  const value = "json_build_object('of', item)";
  await present.syncTable('notes', { ...ITEMS, topic: notes, value });
  await using broker = await startBroker({
    app: defineApp({
      topics: { items, notes },
      authenticate: () => undefined,
      rooms: { shop: { read: () => true, view: { notes: childOf(items, 'of') } } },
      limits: { ruleTimeoutMs: 500 },
    }),
    port: 0,
    logger: quietLogger('shop'),
  });
  const holders = () => column('select distinct holder from odradek.cursors');
  await using bridge = present.bridge(broker);
  await bridge.caughtUp();
  const own = await holders();
  await using oldBridge = old.bridge(broker);
  await oldBridge.caughtUp();
  expect(await holders()).not.toEqual(own);

  await pool.query('alter table items rename label to hidden');
  await expect.poll(holders).toEqual(own);
  await pool.query('insert into notes values (1, 1)');
  const room = broker.room('shop');
  await until(async () => (await room.get(notes, '1')) !== undefined);
  const read = () => room.read(notes, { user: { id: 'ann' } }).catch((error) => error.errorName);
  expect(await read()).toBe('RuleFailed');
  await pool.query('alter table items rename hidden to label');
  await expect.poll(read).toHaveLength(1);
});

/** Tests that no page gets a child by a parent which the rooms show only because they await a reconciliation. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { postgres, type Bridge } from '@odradek/postgres';
import type { BridgePort, SourceLog } from '@odradek/rooms/bridges';
import { childOf, defineApp, table, topic } from '@odradek/rooms/strict';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { backUpBroker, restoreBroker } from '../../packages/node/src/backup.ts';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { POSITIONS_PER_SECOND } from '../../packages/postgres/src/schema/collector.ts';
import { tellsOfMissedChanges } from '../../packages/postgres/src/schema/reasons.ts';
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

const orders = topic<{ isPrivate: boolean }>('orders', { keep: 'latest' });
const notes = table<{ of: string }>(orders, 'notes', { indexes: { byOrder: ['of'] } });
const tags = table(orders, 'tags');
const members = topic('members', { keep: 'latest' });
const teams = topic('teams', { keep: 'latest' });
const HIDE = 'update orders set private = true';
const SECRET = "insert into notes values ('secret', 'a', 'north')";

const POLLING = 'select odradek.poll(';
const TAKING_TURN = 'set holder = ';
const PATIENCE = { timeout: 20_000 };

let server: PostgresServer;
let count = 0;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

const run = (program: string, ...args: string[]): Promise<unknown> =>
  promisify(execFile)(postgresProgram(program), args);

/** After each write of the bridge to the room `north`, `seen` gets the notes that a page would get. */
async function start(rulesRead: (typeof members)[] = []) {
  const folder = await temporaryFolder();
  onTestFinished(async () => folder[Symbol.asyncDispose]());
  const at = (file: string): string => join(folder.path, file);
  const admin = poolOf(server.urlOf());
  await admin.query(`create database firm${++count}`);
  await admin.end();
  const url = server.urlOf(`firm${count}`);
  const pool = poolOf(url);
  onTestFinished(() => pool.end());
  await pool.query(`create table orders (id text primary key, private boolean, site text);
    create table notes (id text primary key, parent text, site text);
    create table tags (id text primary key, label text);
    create table members (id text primary key); create table teams (id text primary key, label text);
    insert into orders values ('a', false, 'north'); insert into notes values ('open', 'a', 'north')`);
  const db = postgres(pool);
  const value = "json_build_object('isPrivate', private)";
  await db.syncTable('orders', { topic: orders, room: 'site', value });
  await db.syncTable('notes', {
    topic: notes,
    room: 'site',
    value: "json_build_object('of', parent)",
  });
  const labelled = { room: "'north'", value: "json_build_object('label', label)" };
  await db.syncTable('tags', { topic: tags, ...labelled });
  await db.syncTable('teams', { topic: teams, ...labelled });
  const app = defineApp({
    topics: { orders, notes, tags, members, teams },
    authenticate: () => undefined,
    rooms: {
      ':site': {
        read: () => true,
        view: { orders: (_, { value }) => !value.isPrivate, notes: childOf(orders, 'of') },
      },
    },
    limits: { ruleTimeoutMs: 500 },
  });
  const serve = (dataDir: string) =>
    startBroker({ app, port: 0, dataDir: at(dataDir), logger: quietLogger('parents') });
  let broker = await serve('log');
  onTestFinished(() => broker.stop());

  /** As a page gets them, or the name of the error. */
  const shown = (site = 'north', id = 'ann'): Promise<string> =>
    broker
      .room(site)
      .read(notes, { user: { id } })
      .then(
        (rows) => rows.map(({ key }) => key).join(),
        (error) => error.errorName,
      );
  async function sourceLog(): Promise<SourceLog> {
    const port = broker.bridgePort();
    return port.logOf((await port.sources())[0]!);
  }
  const seen: string[] = [];
  const afterNextWrite: (() => Promise<unknown>)[] = [];
  let bridge: Bridge;
  function startBridge(): Bridge {
    const port = broker.bridgePort();
    const logOf: BridgePort['logOf'] = (source) => {
      const log = port.logOf(source);
      const write: typeof log.write = async (...all) => {
        const result = await log.write(...all);
        if (all[0] === 'north') seen.push(await shown());
        await afterNextWrite.pop()?.();
        return result;
      };
      return { ...log, write };
    };
    return (bridge = db.bridge({ bridgePort: () => ({ ...port, logOf }) }, { rulesRead }));
  }
  await startBridge().caughtUp();
  onTestFinished(() => bridge.stop());
  expect(await shown()).toBe('open');
  return {
    ...{ pool, db, url, at, seen, shown, afterNextWrite, startBridge, sourceLog },
    bridge: () => bridge,
    broker: () => broker,
    /** The topics that the holds of the server wait for. */
    awaited: async (): Promise<string[]> =>
      (await sourceLog()).reconciliationHolds().flatMap(({ topics }) => topics),
    /** Renames a column, and resolves when the bridge has noticed. */
    async pause(name: string, column: string): Promise<void> {
      await pool.query(`alter table ${name} rename ${column} to hidden`);
      await until(async () => (await bridge.status()).tables.some((it) => it.problem !== null));
    },
    isStored: async (): Promise<boolean> =>
      (await broker.room('north').get(notes, 'secret')) !== undefined,
    async backUpLog(): Promise<void> {
      await bridge.stop();
      await broker.stop();
      await backUpBroker(at('log'), at('backup'));
      broker = await serve('log');
      await startBridge().caughtUp();
    },
    async restoreLog(beforeBridge: () => void): Promise<void> {
      await bridge.stop();
      await broker.stop();
      await restoreBroker(at('backup'), at('restored'), { mayReplace: false });
      broker = await serve('restored');
      beforeBridge();
      startBridge();
    },
  };
}

it('holds a room that gets a child while the table of parents is paused, and no other room', async () => {
  const { pool, seen, shown, isStored } = await start();
  await pool.query('alter table orders rename private to hidden');
  await pool.query('update orders set hidden = true');
  await pool.query(SECRET);
  await until(isStored);
  expect([await shown(), await shown('south')]).toEqual(['RuleFailed', '']);
  await pool.query('alter table orders rename hidden to private');
  await until(async () => (await shown()) === '');
  expect(seen.join()).not.toContain('secret');
});

it('holds no room for a change of the schema that pauses nothing', async () => {
  const { pool, seen, bridge } = await start();
  await pool.query('alter table orders add note text');
  await pool.query(SECRET);
  await bridge().reconcile();
  await until(() => seen.includes('open,secret'));
  expect(seen).not.toContain('RuleFailed');
});

it('shows no lost child when a restore of Postgres makes its parent public again', async () => {
  const { pool, url, at, seen, shown, bridge } = await start();
  await run('pg_dump', '--format=custom', '--file', at('dump'), url);
  await pool.query(`${HIDE}; ${SECRET}`);
  await bridge().caughtUp();
  await run('pg_restore', '--clean', '--single-transaction', '--dbname', url, at('dump'));
  await until(async () => (await shown()) === 'open');
  expect(seen.join()).not.toContain('secret');
});

it('shows no new child under a parent that a restore of the log has made public', async () => {
  const { pool, seen, shown, bridge, afterNextWrite, backUpLog, restoreLog, isStored } =
    await start();
  await backUpLog();
  // The reconciliation brings these first, and needs several steps for them.
  await pool.query(`${HIDE};
    insert into orders select lpad(n::text, 5, '0'), false, 'south' from generate_series(1, 6000) n`);
  await bridge().caughtUp();
  await restoreLog(() => afterNextWrite.push(() => pool.query(SECRET)));
  await until(async () => (await isStored()) && (await shown()) === '');
  expect(seen.join()).not.toContain('secret');
});

it('lets the users of a first copy go on while a table of parents is paused', async () => {
  const { pool, db, shown, isStored, pause, broker, awaited } = await start([members]);
  await pause('orders', 'private');
  await pool.query(
    `update orders set hidden = true; ${SECRET}; insert into members values ('ann')`,
  );
  await until(isStored);
  await db.syncTable('members', { topic: members, room: "'north'" });
  await until(async () => (await broker().room('north').get(members, 'ann')) !== undefined);
  await expect.poll(awaited, PATIENCE).toEqual(['orders']);
  expect([await shown(), await shown('south')]).toEqual(['RuleFailed', '']);
});

it('lets only the users of a recheck wait for a paused topic, also after a first copy', async () => {
  const { pool, db, shown, pause, broker, awaited } = await start([members, teams]);
  await pause('teams', 'label');
  await pool.query(`select odradek.recheck(user_id => 'ann'); insert into members values ('ann')`);
  await expect.poll(awaited).toEqual(['teams']);
  await db.syncTable('members', { topic: members, room: "'north'" });
  await until(async () => (await broker().room('north').get(members, 'ann')) !== undefined);
  await expect.poll(awaited, PATIENCE).toEqual(['teams']);
  expect([await shown(), await shown('north', 'bob')]).toEqual(['RuleFailed', 'open']);
});

it('holds no other room when Postgres is restored to a table of parents that cannot be read', async () => {
  const { pool, url, at, seen, shown, bridge, startBridge, isStored } = await start();
  await bridge().stop();
  await pool.query(`alter table orders rename private to hidden`);
  await run('pg_dump', '--format=custom', '--file', at('dump'), url);
  await pool.query(`alter table orders rename hidden to private; ${HIDE}; ${SECRET}`);
  await startBridge().caughtUp();
  await run('pg_restore', '--clean', '--single-transaction', '--dbname', url, at('dump'));
  await until(async () => (await bridge().status()).tables.some((it) => it.problem !== null));
  await expect.poll(() => shown('south'), PATIENCE).toBe('');
  await pool.query('alter table orders rename hidden to private');
  await until(async () => !(await isStored()) && (await shown()) === 'open');
  expect(seen.join()).not.toContain('secret');
});

it('holds no room while only a table without parents or children is paused', async () => {
  const { pool, seen, isStored, pause, awaited } = await start();
  await pause('tags', 'label');
  await pool.query(SECRET);
  await until(async () => (await isStored()) && seen.length > 1);
  await expect.poll(() => seen.at(-1), PATIENCE).toBe('open,secret');
  expect(await awaited()).toEqual([]);
});

it('keeps a room held while any table of its topic is paused, because no row is swept then', async () => {
  const { pool, shown, bridge, isStored, pause } = await start();
  await pause('orders', 'private');
  await pool.query(`alter table tags rename label to hidden; ${SECRET}`);
  await until(isStored);
  await pool.query('alter table orders rename hidden to private');
  await until(async () => {
    const { tables, reconciliations } = await bridge().status();
    const paused = tables.filter(({ problem }) => problem !== null).map((it) => it.table);
    return paused.join() === 'public.tags' && reconciliations.length === 0;
  });
  expect(await shown()).toBe('RuleFailed');
  await pool.query('alter table tags rename hidden to label');
  await until(async () => (await shown()) === 'open,secret');
});

it('neither polls nor passes the turn on while a hold waits for the end of a pause', async () => {
  const { pool, url, shown, isStored, pause, bridge, broker } = await start();
  await pause('orders', 'private');
  await pool.query(SECRET);
  await until(isStored);
  /** Starts a bridge, and lists its statements. */
  async function startWatched(): Promise<{ count(text: string): number }> {
    const own = poolOf(url);
    const statements: string[] = [];
    own.on('connect', (client) => {
      const query = client.query.bind(client) as (...all: unknown[]) => never;
      client.query = (...all: unknown[]) => (
        statements.push(JSON.stringify(all[0])),
        query(...all)
      );
    });
    const added = postgres(own).bridge(broker(), { rulesRead: [] });
    onTestFinished(() => added.stop().then(() => own.end()));
    const count = (text: string): number => statements.filter((it) => it.includes(text)).length;
    await until(() => count(TAKING_TURN) > 0);
    return { count };
  }
  await bridge().stop();
  const standby = await startWatched();
  const leader = await startWatched();
  const turns = (): number => standby.count(TAKING_TURN) + leader.count(TAKING_TURN);
  const standBy = (polls: number, from = standby.count(POLLING)): Promise<void> =>
    until(() => standby.count(POLLING) >= from + polls);
  await standBy(2);
  const before = turns();
  // A standby polls twice a second, and takes the turn after two seconds without progress.
  await standBy(8);
  expect(turns()).toBe(before);
  // Each attempt to repair the table is a commit, after which the leader looks again.
  await until(async () => {
    const polls = leader.count(POLLING);
    await standBy(2);
    return leader.count(POLLING) === polls;
  });
  await pool.query('alter table orders rename hidden to private');
  await until(async () => (await shown()) === 'open,secret');
});

it('keeps the shared hold of 6d19eafbf for a paused table of parents, and ends it with the pause', async () => {
  const { pool, shown, pause, sourceLog, awaited, bridge } = await start();
  await pause('orders', 'private');
  await (await sourceLog()).holdUntilReconciled({ topics: ['orders'] }, [{ room: 'north' }]);
  await bridge().reconcile({ topic: teams });
  expect(await shown()).toBe('RuleFailed');
  await pool.query('alter table orders rename hidden to private');
  await expect.poll(awaited).toEqual([]);
  expect(await shown()).toBe('open');
});

it.each([
  `alter table orders disable trigger user; ${HIDE}; alter table orders enable trigger user`,
  `alter table orders rename to former; create table orders (like former including all);
   insert into orders values ('a', true, 'north')`,
])('shows no child that arrives before the bridge has noticed: %s', async (migration) => {
  const { pool, seen, shown, isStored } = await start();
  await pool.query(`${migration}; ${SECRET}`);
  await until(async () => (await isStored()) && (await shown()) === '');
  expect(seen.join()).not.toContain('secret');
});

it('lets a running bridge deliver a change before new options would drop it', async () => {
  const { pool, db, afterNextWrite } = await start();
  const isWaiting = async () =>
    (
      await pool.query(
        "select from pg_stat_activity where wait_event = 'PgSleep' and datname = current_database() and query like 'do %'",
      )
    ).rowCount! > 0;
  let deployed: Promise<unknown> | undefined;
  afterNextWrite.push(() => {
    const value = "json_build_object('of', parent, 'x', 1)";
    deployed = db.syncTable('notes', { topic: notes, room: 'site', value });
    return until(isWaiting);
  });
  // So the change counts as recent, however slow the machine is.
  await pool.query(
    `select setval('odradek.positions', nextval('odradek.positions') + 600 * ${POSITIONS_PER_SECOND})`,
  );
  await pool.query(HIDE);
  await until(() => deployed !== undefined);
  await deployed;
  const { rows } = await pool.query("select reason from odradek.topics where topic = 'orders'");
  expect(rows).toEqual([{ reason: 'public.notes: the options have changed' }]);
});

describe('a deploy while no bridge runs', () => {
  /** So many that the reconciliation takes several steps, between which a new child is delivered. */
  const MANY_ORDERS =
    "insert into orders select lpad(n::text, 5, '0'), false, 'south' from generate_series(1, 6000) n";
  const HIDE_UNNOTED = `alter table orders disable trigger user; ${HIDE} where id = 'a'; alter table orders enable trigger user`;
  const COLLECT =
    'begin isolation level repeatable read; lock table odradek.turn; select odradek.collect(false); commit';
  const ORDERS = { topic: orders, room: 'site', value: "json_build_object('isPrivate', private)" };
  const NEW_ORDERS = { ...ORDERS, value: "json_build_object('isPrivate', private, 'x', 1)" };
  const NEW_NOTES = {
    topic: notes,
    room: 'site',
    value: "json_build_object('of', parent, 'x', 1)",
  };

  type Stage = Awaited<ReturnType<typeof start>>;

  async function deploy(change: (stage: Stage) => Promise<unknown>) {
    const stage = await start();
    const { pool, bridge, startBridge, isStored } = stage;
    await pool.query(MANY_ORDERS);
    await bridge().caughtUp();
    await bridge().stop();
    await change(stage);
    await pool.query(SECRET);
    startBridge();
    await until(isStored);
    await bridge().caughtUp();
    return stage;
  }

  const HIDINGS: Record<string, (stage: Stage) => Promise<unknown>> = {
    async 'new options drop the hiding from the outbox'({ pool, db }) {
      await pool.query(`${HIDE} where id = 'a'`);
      await pool.query(COLLECT);
      await db.syncTable('notes', NEW_NOTES);
    },
    async 'the end of another audience drops it'({ pool, db }) {
      await pool.query(`${HIDE} where id = 'a'`);
      await pool.query(COLLECT);
      await db.unsyncTable('tags', { topic: tags });
    },
    async 'new options follow the request for a repair'({ pool, db }) {
      await pool.query(HIDE_UNNOTED);
      await db.syncTable('orders', ORDERS);
      await db.syncTable('notes', NEW_NOTES);
    },
    async 'new options come with a disabled trigger'({ pool, db }) {
      await pool.query(HIDE_UNNOTED);
      await db.syncTable('orders', NEW_ORDERS);
    },
    async 'a copy is asked for behind a disabled trigger'({ pool, db }) {
      await pool.query(HIDE_UNNOTED);
      await db.syncTable('orders', { ...ORDERS, copy: true });
    },
    'a new column comes with a disabled trigger': ({ pool }) =>
      pool.query(`alter table orders add x integer; ${HIDE_UNNOTED}`),
  };

  it.each(Object.keys(HIDINGS))('shows no child of a hidden parent if %s', async (name) => {
    const { seen, shown } = await deploy(HIDINGS[name]!);
    await until(async () => (await shown()) === '');
    expect(seen.join()).not.toContain('secret');
  });

  it('does not wait for a change that a killed bridge has left long ago', async () => {
    const { pool, db, bridge } = await start();
    await bridge().stop();
    await pool.query(HIDE);
    await pool.query(COLLECT);
    // Whoever sleeps now finds this function first, and fails.
    await pool.query(`
      update odradek.cursors set holder = 'bridge-killed', position = 0;
      update odradek.outbox set position = position - 60 * ${POSITIONS_PER_SECOND};
      create function public.pg_sleep(numeric) returns void language plpgsql as $$ begin raise 'it has slept'; end $$`);
    await pool.query(await db.sql.syncTable('notes', NEW_NOTES));
    const { rows } = await pool.query("select reason from odradek.topics where topic = 'orders'");
    expect(tellsOfMissedChanges(rows[0].reason)).toBe(true);
  });

  it('keeps the need for a repair in a schema that an earlier release has installed', async () => {
    const { seen } = await deploy(async (stage) => {
      await stage.pool.query(`
        create or replace function odradek.request_reconciliation(topic text, reason text, has_new_plan boolean default false)
        returns void language sql as $$
          update odradek.topics set generation = generation + 1, revision = revision + $3::integer, reason = $2 where topic = $1
        $$`);
      await stage.db.install();
      await HIDINGS['new options follow the request for a repair']!(stage);
    });
    expect(seen.join()).not.toContain('secret');
  });

  it('holds no room if no change is missing', async () => {
    const { seen } = await deploy(async ({ pool, db }) => {
      await pool.query('alter table orders add x integer');
      await db.syncTable('orders', NEW_ORDERS);
      await db.syncTable('notes', NEW_NOTES);
    });
    expect(seen).toContain('open,secret');
    expect(seen).not.toContain('RuleFailed');
  });
});

/** Tests the check for orphans while an expression of an audience does not compile. */
import { postgres } from '@odradek/postgres';
import { childOf, defineApp, mutation, table, topic } from '@odradek/rooms/strict';
import type pg from 'pg';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { refusalOfEscape } from '../../packages/postgres/src/mutations/confined-calls.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres, type PostgresServer } from '../support/postgres-server.ts';

const issues = topic('issues', { keep: 'latest' });
const indexes = { byParent: ['parent'] } as const;
const comments = table<{ parent: string }>(issues, 'comments', { indexes });
/** The value of a draft is null while it is deleted. */
const drafts = table(issues, 'drafts');
const remarks = table<{ parent: string }>(issues, 'remarks', { indexes });
const run = mutation('run', { topic: issues, args: z.string(), run() {} });

let server: PostgresServer;
let pool: pg.Pool;
let broker: Awaited<ReturnType<typeof startBroker>>;
let bridge: ReturnType<ReturnType<typeof postgres>['bridge']>;
const runs: string[] = [];

beforeAll(async () => {
  server = await startPostgres(await freePort());
  pool = poolOf(server.urlOf());
  await pool.query(`
    create table issues (id text primary key, team int default 1, note text, visits text default '0');
    create table comments (id text primary key, parent text, note text);
    create table drafts (id text primary key, note text, is_deleted boolean default false);
    create table unread (id text);
    insert into issues (id) values ('kept'), ('unreadable');
    insert into comments values ('1', 'kept'), ('2', 'deleted'), ('3', 'unreadable');
    insert into drafts values ('deleted', '', true), ('childless', '', false)`);
  const db = postgres(pool);
  await db.syncTable('issues', {
    topic: issues,
    room: "'team/' || team",
    value: "jsonb_build_object('note', note, 'visits', visits::integer)",
  });
  await db.syncTable('comments', {
    topic: comments,
    room: "'team/1'",
    value: "jsonb_build_object('parent', parent, 'note', note)",
  });
  await db.syncTable('drafts', {
    topic: drafts,
    room: "(with unused as (select from unread) select 'team/1'::text)",
    value: "jsonb_build_object('note', note) || case when not is_deleted then '{}'::jsonb end",
  });
  const inSql = db.mutation(run, async (tx, text) => {
    runs.push(text);
    await tx.query(text);
  });
  const app = defineApp({
    topics: { issues, comments, drafts, remarks },
    authenticate: () => undefined,
    rooms: {
      'team/:id': {
        read: () => true,
        mutations: [inSql],
        view: { comments: childOf(issues, 'parent'), remarks: childOf(drafts, 'parent') },
      },
    },
  });
  broker = await startBroker({ app, port: 0, logger: quietLogger('paused-parents') });
  bridge = db.bridge(broker);
  await pool.query("update issues set visits = 'many' where id = 'unreadable'");
  await bridge.caughtUp();
  await broker.room('team/1').publish(remarks, { key: '1', value: { parent: 'deleted' } });
});

afterAll(async () => {
  await bridge.stop();
  await broker.stop();
  await pool.end();
  await server[Symbol.asyncDispose]();
});

const PATIENCE = { timeout: 20_000 };

/** Renames a column, and resolves with a function that undoes that. */
async function pause(name: string, column: string): Promise<() => Promise<void>> {
  const problems = async (): Promise<number | null> =>
    (await pool.query('select from odradek.audiences where problem is not null')).rowCount;
  await pool.query(`alter table ${name} rename ${column} to renamed`);
  await expect.poll(problems, PATIENCE).toBe(1);
  const undo = async (): Promise<void> => {
    await pool.query(`alter table ${name} rename renamed to ${column}`);
    await expect.poll(problems, PATIENCE).toBe(0);
  };
  let undoing: Promise<void> | undefined;
  const resume = (): Promise<void> => (undoing ??= undo());
  onTestFinished(resume);
  return resume;
}

/** It has no rows. The pages of a room in which a parent changes during a pause are held (stale-parents.test.ts). */
const CALLERS_ROOM = 'team/2';
let users = 0;

/** Resolves when the call has ended or has run again. Each has its own user, so that it waits for no other. */
async function call(text: string): Promise<{ state: string; end: Promise<string> }> {
  const page = (await broker.connectAs({ id: `user${users++}` })).room(CALLERS_ROOM);
  const write = await page.mutate(run, text);
  const result = { state: 'waiting', end: write.settled().then(({ state }) => state as string) };
  void result.end.then((state) => (result.state = state));
  const isWaiting = (): boolean => runs.filter((it) => it === text).length > 1;
  await vi.waitUntil(() => result.state !== 'waiting' || isWaiting(), PATIENCE);
  return result;
}

/** The page's write may end only with the pause, so this asks the database. */
async function expectCommit(text: string): Promise<void> {
  const count = async (): Promise<number | null> =>
    (await pool.query('select from odradek.calls where change is not null')).rowCount;
  const before = await count();
  const page = (await broker.connectAs({ id: `user${users++}` })).room(CALLERS_ROOM);
  await page.mutate(run, text);
  await expect.poll(count, PATIENCE).toBe(before! + 1);
}

it('commits what needs only the rooms and keys of parents, and lets no row take over children', async () => {
  const resume = await pause('issues', 'note');
  await expectCommit("update issues set visits = '1' where id = 'kept'");
  await expectCommit("insert into issues (id) values ('new')");
  const calls = [
    await call("insert into issues (id) values ('deleted')"),
    await call("update issues set visits = '1' where id = 'unreadable'"),
  ];
  expect(calls.map(({ state }) => state)).toEqual(['waiting', 'waiting']);
  await resume();
  expect(await Promise.all(calls.map(({ end }) => end))).toEqual(['refused', 'refused']);
});

it('waits if a value that may be null decides whether a row with children returns', async () => {
  const resume = await pause('drafts', 'note');
  await expectCommit("update drafts set is_deleted = false where id = 'childless'");
  const returning = await call("update drafts set is_deleted = false where id = 'deleted'");
  expect(returning.state).toBe('waiting');
  await resume();
  expect(await returning.end).toBe('refused');
});

it('lets only the creation of their own parents wait for paused children', async () => {
  const resume = await pause('comments', 'note');
  await expectCommit("update issues set visits = '2' where id = 'kept'");
  await expectCommit("insert into drafts (id) values ('other')");
  const creating = await call("insert into issues (id) values ('later')");
  expect(creating.state).toBe('waiting');
  await resume();
  expect(await creating.end).not.toBe('refused');
});

it.each(['team', 'id'])('waits while the column %s of a parent is missing', async (column) => {
  const resume = await pause('issues', column);
  const changing = await call(`update issues set note = '${column}' where visits <> 'many'`);
  expect(changing.state).toBe('waiting');
  await resume();
  expect(await changing.end).not.toBe('refused');
});

it('lets a call wait if it writes parents whose trigger is disabled', async () => {
  await pool.query('alter table issues disable trigger user');
  await expectCommit("insert into drafts (id) values ('unrelated')");
  const creating = await call("insert into issues (id, note) values ('deleted', 'unnoted')");
  await pool.query('alter table issues enable trigger user');
  expect(creating.state).toBe('waiting');
  expect(await creating.end).toBe('refused');
  await bridge.caughtUp();
});

it('needs no trigger on a table that an expression names but does not read', async () => {
  await expectCommit("insert into unread values ('a')");
});

it('lets a confined call wait, and names the paused audience', async () => {
  await pause('drafts', 'note');
  const sql = await pool.connect();
  onTestFinished(() => sql.release(true));
  const { rows } = await sql.query("select session_user as login, 'none' as role");
  await sql.query('begin');
  const open = { name: 'run', sql, opened: rows[0] };
  await expect(
    refusalOfEscape(open as never, { whyExceeded: async () => undefined }),
  ).rejects.toThrow('an audience is paused (public.drafts: column "note" does not exist)');
});

it('lets a confined call wait if it has written a table whose trigger is disabled', async () => {
  const sql = await pool.connect();
  onTestFinished(() => sql.release(true));
  const { rows } = await sql.query("select session_user as login, 'none' as role");
  // No bridge can notice what has not committed.
  await sql.query(`begin; alter table comments disable trigger user;
    insert into comments values ('unnoted', 'kept')`);
  const open = { name: 'run', sql, opened: rows[0] };
  await expect(
    refusalOfEscape(open as never, { whyExceeded: async () => undefined }),
  ).rejects.toThrow('comments: its trigger is disabled or missing');
});

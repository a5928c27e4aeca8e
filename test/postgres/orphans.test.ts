/** Tests that a user's mutation cannot give a synced row the key of a deleted parent. */
import { postgres } from '@odradek/postgres';
import { childOf, defineApp, mutation, table, topic } from '@odradek/rooms/strict';
import pg from 'pg';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres, type PostgresServer } from '../support/postgres-server.ts';

const BOB = { id: 'bob' };
const issues = topic('issues', { keep: 'latest' });
const indexes = { byIssue: ['issue'] } as const;
/** Only the rooms have notes. Comments are synced, and likes are synced into the room of their issue. */
const notes = table<{ issue: string }>(issues, 'notes', { indexes });
const comments = table<{ issue: string }>(issues, 'comments', { indexes });
const likes = table<{ issue: string }>(issues, 'likes', { indexes });
/** A task gets its room from its project, a subtask from the subtask above it, and a label from no other row. */
const tasks = table(issues, 'tasks');
const subtasks = table(issues, 'subtasks');
const labels = table(issues, 'labels');
const uses = table<{ issue: string }>(issues, 'uses', { indexes });
const steps = table<{ issue: string }>(issues, 'steps', { indexes });
const substeps = table<{ issue: string }>(issues, 'substeps', { indexes });
const run = mutation('run', { topic: issues, args: z.string(), run() {} });
const runInSmallPool = mutation('runInSmallPool', { topic: issues, args: z.string(), run() {} });
const runHeld = mutation('runHeld', { topic: issues, args: z.string(), run() {} });
/** What `runHeld` waits for after its statements. */
let hold: () => Promise<unknown>;

let server: PostgresServer;
let pool: pg.Pool;
let smallPool: pg.Pool;
let db: ReturnType<typeof postgres>;
let broker: Awaited<ReturnType<typeof startBroker>>;
let bridge: ReturnType<typeof db.bridge>;

beforeAll(async () => {
  server = await startPostgres(await freePort());
  pool = poolOf(server.urlOf());
  smallPool = new pg.Pool({ connectionString: server.urlOf(), max: 2 }).on('error', () => {});
  await pool.query(`
    create table issues (id text primary key, team int default 1, title text);
    create table comments (id text primary key, issue text, team int default 1);
    create table likes (id text primary key, issue text);
    create index on likes (issue);
    create table settings (suffix text);
    create table projects (id text primary key, team int);
    create table tasks (id text primary key, project text);
    create table subtasks (id text primary key, above text, team int);
    create table labels (id text primary key);
    create index on tasks (project);
    create index on subtasks (above);
    create role member; grant all on issues to member`);
  db = postgres(pool);
  await db.syncTable('issues', {
    topic: issues,
    room: "'team/' || team",
    value: "jsonb_build_object('title', concat(title, (select min(suffix) from settings)))",
  });
  await db.syncTable('comments', { topic: comments, room: "'team/' || team" });
  await db.syncTable('likes', {
    topic: likes,
    room: "(select 'team/' || team from issues where issues.id = likes.issue)",
  });
  await db.syncTable('tasks', {
    topic: tasks,
    room: "'team/' || coalesce((select team from projects where projects.id = tasks.project), 0)",
  });
  await db.syncTable('subtasks', {
    topic: subtasks,
    room: "(select 'team/' || it.team from subtasks as it where it.id = subtasks.above)",
  });
  await db.syncTable('labels', { topic: labels, room: "'team/1'" });
  // A call stores its verdict after its check. There it stops while a test holds the advisory lock.
  await pool.query(`
    create function pass_gate() returns trigger language plpgsql as
      'begin perform pg_advisory_xact_lock_shared(1); return new; end';
    create trigger gate before update of verdict on odradek.calls for each row execute function pass_gate()`);
  const app = defineApp({
    topics: { issues, notes, comments, likes, tasks, subtasks, labels, steps, substeps, uses },
    authenticate: () => undefined,
    rooms: {
      'team/:id': {
        read: () => true,
        mutations: [
          db.mutation(run, async (tx, text) => void (await tx.query(text))),
          db.mutation(runHeld, async (tx, text) => {
            await tx.query(text);
            await hold();
          }),
          postgres(smallPool).mutation(
            runInSmallPool,
            async (tx, text) => void (await tx.query(text)),
          ),
        ],
        view: {
          notes: childOf(issues, 'issue'),
          comments: childOf(issues, 'issue'),
          likes: childOf(issues, 'issue'),
          uses: childOf(labels, 'issue'),
          steps: childOf(tasks, 'issue'),
          substeps: childOf(subtasks, 'issue'),
        },
      },
    },
  });
  broker = await startBroker({ app, port: 0, logger: quietLogger('orphans') });
  bridge = db.bridge(broker);
  await bridge.caughtUp();
});

afterAll(async () => {
  await bridge.stop();
  await broker.stop();
  await Promise.all([pool.end(), smallPool.end()]);
  await server[Symbol.asyncDispose]();
});

const asBob = (text: string): Promise<unknown> =>
  broker.room('team/1').mutate(run, text, { user: BOB });
const expectRefused = (text: string): Promise<void> =>
  expect(asBob(text)).rejects.toThrow('still has children');
const insert = (id: string): string => `insert into issues values ('${id}')`;
const addNote = (issue: string, room = 'team/1'): Promise<unknown> =>
  broker.room(room).publish(notes, { key: issue, value: { issue } });

it('refuses each way to create the key, and commits nothing', async () => {
  await Promise.all([addNote('a'), addNote('b', 'team/2')]);
  await asBob(insert('b'));
  await expectRefused(`set local role member; ${insert('a')}`);
  await expectRefused("update issues set id = 'a' where id = 'b'");
  await expectRefused("update issues set team = 2 where id = 'b'");
  const page = (await broker.connectAs(BOB)).room('team/1');
  const write = await page.mutate(run, insert('a'));
  expect(await write.settled()).toMatchObject({
    state: 'refused',
    errorName: 'NotAllowed',
    reason: 'you may not write this record',
  });
  expect((await pool.query('select id, team from issues')).rows).toEqual([{ id: 'b', team: 1 }]);
  await broker.room('team/1').mutate(run, insert('a'));
  await asBob("update issues set title = 'restored' where id = 'a'");
});

const publish = (key: string, room = 'team/1'): string =>
  `select odradek.publish('${room}', 'issues', '${key}', '{}')`;

async function hasIssue(key: string, room = 'team/1'): Promise<boolean> {
  await bridge.caughtUp();
  return (await broker.room(room).query(issues, { key })).length > 0;
}

it("tells a user's mutation from other transactions that take several steps", async () => {
  await addNote('large');
  const large = `${publish('large')};
    select odradek.publish('team/1', 'issues/uses', 'filler', '{}') from generate_series(1, 4100)`;
  await asBob(large);
  expect(await hasIssue('large')).toBe(false);
  await pool.query(large);
  expect(await hasIssue('large')).toBe(true);
});

it.each(['read committed', 'serializable'])(
  'does not let a mutation publish the key in another room under %s',
  async (level) => {
    await addNote(level, 'team/2');
    await asBob(`set transaction isolation level ${level};
      ${publish(level, 'team/2')}; ${publish(`free ${level}`, 'team/2')}`);
    expect(await hasIssue(level, 'team/2')).toBe(false);
    expect(await hasIssue(`free ${level}`, 'team/2')).toBe(true);
  },
);

it('counts synced children, unless the mutation writes them or moves them with their parent', async () => {
  await pool.query("insert into comments values ('c', 'c'); insert into likes values ('d', 'd')");
  await bridge.caughtUp();
  await expectRefused(insert('c'));
  await expectRefused(insert('d'));
  await asBob(`delete from comments where id = 'c'; ${insert('c')}`);
  await asBob(`${insert('e')}; insert into comments values ('e', 'e'); insert into likes values ('e', 'e');
    select odradek.publish('team/1', 'issues/notes', 'e', '{"issue": "e"}')`);
  await asBob("update issues set team = 3 where id = 'e'");
});

const addStep = (issue: string, to = steps): Promise<unknown> =>
  broker.room('team/1').publish(to, { key: issue, value: { issue } });

/** Resolves with the number of connections that wait for a lock. */
const waiting = async (): Promise<number | null> =>
  (await pool.query('select from pg_locks where not granted')).rowCount;

/** Until the returned function is called, each call stops between its check and its commit. */
async function closeGate(): Promise<() => Promise<unknown>> {
  const client = await pool.connect();
  onTestFinished(() => client.release(true));
  await client.query('select pg_advisory_lock(1)');
  return () => client.query('select pg_advisory_unlock(1)');
}

/** The first call has passed its check, and has not committed when the second has run its statements. */
async function expectSecondRefused(first: string, second: string): Promise<void> {
  const openGate = await closeGate();
  const accepted = asBob(first);
  await expect.poll(waiting, { interval: 5 }).toBe(1);
  const other = broker.room('team/2').mutate(run, second, { user: { id: 'eve' } });
  const outcomes = Promise.allSettled([accepted, other]);
  await expect.poll(waiting, { interval: 5 }).toBe(2);
  await openGate();
  expect(await outcomes).toMatchObject([
    { status: 'fulfilled' },
    { status: 'rejected', reason: { message: expect.stringContaining('still has children') } },
  ]);
}

it.each(['read committed', 'repeatable read', 'serializable'])(
  'refuses the later of two mutations that each write half of a parent, under %s',
  async (level) => {
    await addStep(level);
    await expectSecondRefused(
      `insert into tasks values ('${level}', '${level}')`,
      `set transaction isolation level ${level}; insert into projects values ('${level}', 1)`,
    );
  },
);

it('does so for updates of rows that a foreign key ties', async () => {
  await pool.query(`insert into projects values ('tied', 2); insert into tasks values ('old', 'tied');
    alter table tasks add constraint tie foreign key (project) references projects not valid`);
  onTestFinished(async () => void (await pool.query('alter table tasks drop constraint tie')));
  await addStep('new');
  await expectSecondRefused(
    "update projects set team = 1 where id = 'tied'",
    "update tasks set id = 'new' where id = 'old'",
  );
});

it('does so for two rows of one table', async () => {
  await addStep('lower', substeps);
  await expectSecondRefused(
    "insert into subtasks values ('lower', 'upper', null)",
    "insert into subtasks values ('upper', null, 1)",
  );
});

it('lets mutations of a parent that is made of one row commit side by side', async () => {
  const openGate = await closeGate();
  const calls = [1, 2].map((team) =>
    broker
      .room(`team/${team}`)
      .mutate(run, `insert into labels values ('${team}')`, { user: { id: `user ${team}` } }),
  );
  const atGate = "select from pg_locks where not granted and locktype = 'advisory'";
  await expect.poll(async () => (await pool.query(atGate)).rowCount, { interval: 5 }).toBe(2);
  await openGate();
  await Promise.all(calls);
});

it('does not let other mutations overtake one with a snapshot for ever', async () => {
  const others: Promise<unknown>[] = [];
  hold = async () => {
    const text = `insert into projects values ('rival ${others.length}', 5)`;
    let hasEnded = false;
    const other = broker.room('team/2').mutate(run, text, { user: { id: 'eve' } });
    others.push(other.finally(() => (hasEnded = true)));
    await expect.poll(async () => hasEnded || (await waiting()) === 1, { interval: 5 }).toBe(true);
  };
  const text =
    "set transaction isolation level repeatable read; insert into projects values ('slow', 5)";
  await broker.room('team/1').mutate(runHeld, text, { user: BOB });
  await Promise.all(others);
  expect(others.length).toBeLessThanOrEqual(3);
});

it('counts the half of an ordinary transaction only if that commits before the check', async () => {
  await Promise.all([addStep('before'), addStep('after')]);
  hold = () => pool.query("insert into projects values ('before', 1)");
  await expect(
    broker
      .room('team/1')
      .mutate(runHeld, "insert into tasks values ('before', 'before')", { user: BOB }),
  ).rejects.toThrow('still has children');

  const openGate = await closeGate();
  const call = asBob("insert into tasks values ('after', 'after')");
  await expect.poll(waiting, { interval: 5 }).toBe(1);
  await pool.query("insert into projects values ('after', 1)");
  await openGate();
  await call;
});

it('fails a mutation that truncates a table from which parents get their room', async () => {
  await expect(asBob('truncate projects')).rejects.toThrow('has failed');
});

it('goes by what is committed while the room is behind', async () => {
  await pool.query(`${insert('f')}; insert into comments values ('j', 'j')`);
  await Promise.all([addNote('f'), bridge.caughtUp()]);
  await bridge.stop();
  onTestFinished(() => void (bridge = db.bridge(broker)));
  await pool.query(`delete from issues where id = 'f'; delete from comments where id = 'j';
    insert into comments values ('g', 'g'); select odradek.publish('team/1', 'issues/notes', 'h', '{"issue": "h"}')`);
  for (const id of ['f', 'g', 'h']) await expectRefused(insert(id));
  await pool.query(
    'begin isolation level repeatable read; lock table odradek.turn; select odradek.collect(false); commit',
  );
  for (const id of ['f', 'g', 'h']) await expectRefused(insert(id));
  await pool.query(`insert into comments values ('i', 'i'); delete from odradek.notes where transaction = pg_current_xact_id();
    select odradek.request_reconciliation('issues', 'a change was too large')`);
  await expectRefused(insert('i'));
  // Only a bridge ends a call that has committed.
  asBob(insert('j')).catch(() => {});
  await expect
    .poll(async () => (await pool.query("select from issues where id = 'j'")).rowCount)
    .toBe(1);
});

it('fails a call that it cannot check', async () => {
  await expect(asBob("insert into settings values ('!')")).rejects.toThrow('has failed');
  await expect(
    broker.room('team/1').mutate(runInSmallPool, insert('k'), { user: BOB }),
  ).rejects.toThrow('has failed');
});

it('fails each call of a user while a parent can appear without a note', async () => {
  await pool.query(`create materialized view teams as select 1 as team;
    create function team_of(text) returns int stable return (select team from projects where id = $1)`);
  for (const team of ['team_of(id)', '(select team from teams)', 'extract(year from now())']) {
    await db.syncTable('labels', { topic: labels, room: `'team/' || ${team}` });
    await expect(asBob('select')).rejects.toThrow('has failed');
  }
  await broker.room('team/1').mutate(run, 'select');
  await db.syncTable('labels', { topic: labels, room: "'team/1'" });
  await asBob('select');
});

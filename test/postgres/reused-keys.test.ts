/** Tests a pending call of a mutation in Postgres whose row or parent was deleted meanwhile, and whose key has gone to a new row. */
import { postgres } from '@odradek/postgres';
import type { RefusedWrite } from '@odradek/rooms/client';
import { childOf, defineApp, mutation, table, topic } from '@odradek/rooms/strict';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { fileStorage } from '../../packages/node/src/entries/storage.ts';
import { offline, open } from '../rooms/devices/stage.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

type Row = Record<string, string | number | null>;

const tasks = topic<Row>('tasks', { keep: 'latest' });
const comments = table<Row>(tasks, 'comments', { indexes: { byTask: ['task'] } });
const replies = table<Row>(tasks, 'replies', { indexes: { byComment: ['comment'] } });
/** It has no view. */
const diary = topic<Row>('diary', { keep: 'latest' });
const run = mutation('run', { topic: tasks, args: z.string(), run() {} });
const runInDiary = mutation('runInDiary', { topic: diary, args: z.string(), run() {} });

const DELETE = 'delete from tasks where id = 7';
const COMMENT = "insert into comments values ('c', 7, 'secret')";
const REPLY = "insert into replies values ('r', 'c', 'secret')";
const RENAME = "update tasks set title = 'secret' where id = 7";
const create = (owner: string): string => `insert into tasks values (7, '${owner}')`;

const REFUSED = { state: 'refused', errorName: 'Superseded' };
const SENT = { state: 'sent' };

let server: PostgresServer;
let count = 0;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

/** Only its owner sees a task. Ann's device is offline, and has shown her task 7 unless `showsRows` is false. */
async function start({
  showsRows = true,
  ...limits
}: { showsRows?: boolean; ruleTimeoutMs?: number } = {}) {
  const name = `test${++count}`;
  const admin = poolOf(server.urlOf());
  await admin.query(`create database ${name}`);
  await admin.end();
  const pool = poolOf(server.urlOf(name));
  await pool.query(`
    create table tasks (id int primary key, owner text, title text, team int default 1);
    create table comments (id text primary key, task int, text text);
    create table replies (id text primary key, comment text, text text);
    create table diary (id text primary key);
    insert into tasks values (6, 'ann'), (7, 'ann');
    insert into diary values ('monday')`);
  const db = postgres(pool);
  await db.syncTable('tasks', { topic: tasks, room: "'team/' || team" });
  await db.syncTable('comments', { topic: comments, room: "'team/1'" });
  await db.syncTable('replies', { topic: replies, room: "'team/1'" });
  await db.syncTable('diary', { topic: diary, room: "'team/1'" });
  /** By its statements, the transaction of each call's first run. */
  const firstRuns = new Map<string, unknown>();
  const app = defineApp({
    topics: { tasks, comments, replies, diary },
    limits,
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        mutations: [run, runInDiary].map((shared) =>
          db.mutation(shared, async (tx, text) => {
            await tx.query(text);
            const { rows } = await tx.query('select pg_current_xact_id()::text as id');
            if (!firstRuns.has(text)) firstRuns.set(text, rows[0].id);
          }),
        ),
        view: {
          tasks: ({ id }, { value }) => value['owner'] === id,
          comments: childOf(tasks, 'task'),
          replies: childOf(comments, 'comment'),
        },
      },
    },
  });
  const warnings: string[] = [];
  const quiet = quietLogger(name);
  const logger: typeof quiet = {
    ...quiet,
    warn(message, fields) {
      warnings.push(String(fields?.['error']));
      quiet.warn(message, fields);
    },
    child: () => logger,
  };
  const broker = await startBroker({ app, port: 0, httpPort: 0, logger });
  let bridge = db.bridge(broker);
  const folder = await temporaryFolder();
  onTestFinished(async () => {
    await bridge.stop();
    await broker.stop();
    await pool.end();
    await folder[Symbol.asyncDispose]();
  });
  await bridge.caughtUp();

  let isOnline = true;
  async function load() {
    const rooms = await open({
      name: 'app',
      user: 'ann',
      credentials: async () => (isOnline ? 'ann' : offline()),
      url: `${broker.url!.replace('http', 'ws')}/bus`,
      storage: fileStorage(folder.path),
      onError() {},
    });
    if (!showsRows) return rooms;
    const lists = [rooms.room('team/1').rows(tasks), rooms.room('team/1').rows(diary)] as const;
    for (const list of lists) list.subscribe(() => {});
    await until(() => lists[0].get('7') !== undefined && lists[1].get('monday') !== undefined);
    return rooms;
  }
  await (await load())[Symbol.asyncDispose]();
  isOnline = false;
  const device = await load();
  onTestFinished(async () => device[Symbol.asyncDispose]());
  const refused: RefusedWrite[] = [];
  device.onRefused((write) => refused.push(write));
  const ann = device.room('team/1');

  function connect(): void {
    isOnline = true;
    device.resume();
  }

  /** The room gets each statement's changes before the next one runs. */
  async function commit(...statements: string[]): Promise<void> {
    for (const statement of statements) {
      await pool.query(statement);
      await bridge.caughtUp();
    }
  }

  return {
    ...{ pool, db, device, ann, refused, warnings, connect, commit },
    async hasRun(text: string): Promise<boolean> {
      const hasEnded = "select where pg_xact_status($1::xid8) <> 'in progress'";
      return (await pool.query(hasEnded, [firstRuns.get(text)])).rowCount === 1;
    },
    asBob: (text: string): Promise<unknown> =>
      broker.room('team/1').mutate(run, text, { user: { id: 'bob' } }),
    stopBridge: (): Promise<void> => bridge.stop(),
    startBridge: (): void => void (bridge = db.bridge(broker)),
    outcomeOf(call: Awaited<ReturnType<typeof ann.mutate>>): Promise<unknown> {
      connect();
      return call.settled();
    },
    async bobSeesSecret(): Promise<boolean> {
      await bridge.caughtUp();
      const reads = ['team/1', 'team/2'].flatMap((room) =>
        [tasks, comments, replies].map((it) => broker.room(room).read(it, { user: { id: 'bob' } })),
      );
      return (await Promise.all(reads))
        .flat()
        .some(({ value }) => JSON.stringify(value).includes('secret'));
    },
  };
}

type Stage = Awaited<ReturnType<typeof start>>;

describe('a pending call', () => {
  it.each([
    ['inserts a child', COMMENT],
    [
      'publishes a child',
      `select odradek.publish('team/1', 'tasks/comments', 'c', '{"task": 7, "text": "secret"}')`,
    ],
    ['changes the row', RENAME],
    ['moves the row to another room', "update tasks set title = 'secret', team = 2 where id = 7"],
    [
      'inserts a child among many',
      `insert into comments select n, 6, '' from generate_series(1, 1200) as n; ${COMMENT}`,
    ],
  ])("that %s is refused after another user's reuse, and stored by resend()", async (_, text) => {
    const { ann, asBob, commit, outcomeOf, bobSeesSecret, refused } = await start();
    const call = await ann.mutate(run, text);
    await commit(DELETE);
    await asBob(create('bob'));
    expect(await outcomeOf(call)).toMatchObject(REFUSED);
    expect(await bobSeesSecret()).toBe(false);
    await until(() => refused.length > 0);
    expect(refused[0]!.reason).toContain('a new row has its key');
    await refused[0]!.resend();
    await until(bobSeesSecret);
  });

  it('is refused if the key of its grandparent is reused', async () => {
    const { ann, commit, outcomeOf } = await start();
    await commit("insert into comments values ('c', 7)");
    const call = await ann.mutate(run, REPLY);
    await commit(DELETE, create('bob'));
    expect(await outcomeOf(call)).toMatchObject(REFUSED);
  });

  it('is refused if it writes the child from another topic, and stored by resend()', async () => {
    const { ann, commit, outcomeOf, bobSeesSecret, refused } = await start();
    const call = await ann.mutate(runInDiary, COMMENT);
    await commit(DELETE, create('bob'));
    expect(await outcomeOf(call)).toMatchObject(REFUSED);
    await until(() => refused.length > 0);
    await refused[0]!.resend();
    await until(bobSeesSecret);
  });

  it('is refused if it writes the child from another topic, and its tab has shown nothing', async () => {
    const { ann, pool, commit, outcomeOf } = await start({ showsRows: false });
    const call = await ann.mutate(runInDiary, COMMENT);
    // A younger call does not say its age.
    await pool.query('select pg_sleep(1.1)');
    await commit(DELETE, create('bob'));
    expect(await outcomeOf(call)).toMatchObject(REFUSED);
  });

  it.each([
    ['spares a new row with the key', [DELETE, create('bob')], REFUSED, 1],
    ['deletes a row that has only changed', [RENAME], SENT, 0],
  ])('that deletes %s', async (_, meanwhile, outcome, rowCount) => {
    const { ann, pool, commit, outcomeOf } = await start();
    const call = await ann.mutate(run, DELETE);
    await commit(...meanwhile);
    expect(await outcomeOf(call)).toMatchObject(outcome);
    expect(await pool.query('select from tasks where id = 7')).toMatchObject({ rowCount });
  });

  it('is refused if no note tells which rows it has changed', async () => {
    const { ann, commit, outcomeOf } = await start();
    await commit("insert into comments values ('c', 7)");
    const call = await ann.mutate(run, `truncate replies; ${REPLY}`);
    await commit(DELETE, create('bob'));
    expect(await outcomeOf(call)).toMatchObject(REFUSED);
  });

  it.each([
    ['notes', 'select'],
    [
      'the outbox',
      'begin isolation level repeatable read; lock table odradek.turn; select odradek.collect(false); commit',
    ],
  ])('waits for a reuse that is still in %s, and is then refused', async (_, collect) => {
    const stage = await start();
    const call = await stage.ann.mutate(run, COMMENT);
    await stage.commit(DELETE);
    await stage.stopBridge();
    await stage.pool.query(create('bob'));
    await stage.pool.query(collect);
    stage.connect();
    await until(() => stage.hasRun(COMMENT));
    stage.startBridge();
    expect(await call.settled()).toMatchObject(REFUSED);
  });

  it.each([
    ['read committed', ''],
    ['serializable', 'set local role member;'],
  ])('waits for a change of its parent under %s, and is then stored', async (level, role) => {
    const stage = await start();
    if (role) await stage.pool.query('create role member; grant all on comments to member');
    const text = `set transaction isolation level ${level}; ${role} ${COMMENT}`;
    const call = await stage.ann.mutate(run, text);
    await stage.stopBridge();
    await stage.pool.query("update tasks set owner = 'bob' where id = 7");
    stage.connect();
    await until(() => stage.hasRun(text));
    stage.startBridge();
    expect(await call.settled()).toMatchObject(SENT);
    expect(await stage.bobSeesSecret()).toBe(true);
  });

  it('leaves the connections to other calls while it waits for a bridge', async () => {
    // No call gives up during the test.
    const stage = await start({ ruleTimeoutMs: 600_000 });
    const { pool, device } = stage;
    const commentOf = (id: string): string => `insert into comments values ('${id}', 7)`;
    const stored = async (): Promise<unknown[]> =>
      (await pool.query('select id from comments')).rows.map(({ id }) => id);
    // Calls may use five connections, and those of one page run side by side only in different rooms.
    const rooms = ['2', '3', '4', '5', '6', '7', '8'];
    const late = [];
    for (const id of rooms) late.push(await device.room(`team/${id}`).mutate(run, commentOf(id)));
    await stage.stopBridge();
    await pool.query("update tasks set title = 'new' where id = 7");
    stage.connect();
    for (const id of rooms) await until(() => stage.hasRun(commentOf(id)));

    // A call of server code is prompt however slow the machine is.
    const prompt = stage.asBob(commentOf('prompt'));
    const tuesday = "insert into diary values ('tuesday')";
    const unguarded = await device.room('team/1').mutate(runInDiary, tuesday);
    await until(async () => (await pool.query('table diary')).rowCount === 2);
    await until(async () => (await stored()).length > 0);
    expect(await stored()).toEqual(['prompt']);

    stage.startBridge();
    await prompt;
    for (const call of [...late, unguarded]) expect(await call.settled()).toMatchObject(SENT);
  });

  it('keeps its connection and its place when an attempt has waited in vain', async () => {
    const stage = await start({ ruleTimeoutMs: 2000 });
    const first = await stage.ann.mutate(run, COMMENT);
    const second = await stage.ann.mutate(run, "update comments set text = 'second'");
    await stage.stopBridge();
    await stage.pool.query("update tasks set title = 'new' where id = 7");
    let closedCount = 0;
    stage.pool.on('release', (error) => void (closedCount += Number(Boolean(error))));
    stage.connect();
    await until(() => stage.warnings.some((it) => it.includes('waits for earlier changes')));
    expect(closedCount).toBe(0);
    stage.startBridge();
    expect([await first.settled(), await second.settled()]).toMatchObject([SENT, SENT]);
    expect((await stage.pool.query('select text from comments')).rows).toEqual([
      { text: 'second' },
    ]);
  });

  it("is refused if another user's call has reused the key before a bridge has seen the deletion", async () => {
    const stage = await start();
    const call = await stage.ann.mutate(run, COMMENT);
    await stage.stopBridge();
    await stage.pool.query(DELETE);
    const reuse = stage.asBob(create('bob'));
    await until(() => stage.hasRun(create('bob')));
    stage.startBridge();
    await reuse;
    expect(await stage.outcomeOf(call)).toMatchObject(REFUSED);
  });

  it('is stored if one transaction has deleted its parent and inserted it again', async () => {
    const { ann, asBob, outcomeOf } = await start();
    const call = await ann.mutate(run, COMMENT);
    await asBob(`${DELETE}; ${create('ann')}`);
    expect(await outcomeOf(call)).toMatchObject(SENT);
  });

  /** Breaks the `value` of the table, and resolves with a function that mends it. */
  async function pause({ pool, db }: Stage, name: 'tasks' | 'comments', value: string) {
    const room = name === 'tasks' ? "'team/' || team" : "'team/1'";
    await pool.query(`alter table ${name} add extra text`);
    await db.syncTable(name, { topic: { tasks, comments }[name], room, value });
    await pool.query(`alter table ${name} rename extra to renamed`);
    const paused = 'select from odradek.audiences where problem is not null';
    await until(async () => (await pool.query(paused)).rowCount === 1);
    return () => pool.query(`alter table ${name} rename renamed to extra`);
  }

  it('is refused by the key alone while the value of its row does not compile', async () => {
    const stage = await start();
    const call = await stage.ann.mutate(run, RENAME);
    await stage.commit(DELETE, create('bob'));
    await pause(stage, 'tasks', "jsonb_build_object('owner', owner, 'title', title, 'x', extra)");
    stage.connect();
    await until(() => stage.hasRun(RENAME));
    const { rows } = await stage.pool.query('select title from tasks where id = 7');
    expect(rows).toEqual([{ title: null }]);
    expect(await call.settled()).toMatchObject(REFUSED);
  });

  it('waits while the value of its child does not compile, and is then refused', async () => {
    const stage = await start();
    const call = await stage.ann.mutate(run, COMMENT);
    await stage.commit(DELETE, create('bob'));
    const mend = await pause(stage, 'comments', "jsonb_build_object('task', task, 'x', extra)");
    stage.connect();
    await until(() => stage.hasRun(COMMENT));
    await mend();
    expect(await call.settled()).toMatchObject(REFUSED);
  });

  it("is stored behind its user's own deletion and new row", async () => {
    const { ann, outcomeOf } = await start();
    const calls = [];
    for (const text of [DELETE, create('ann'), COMMENT, RENAME])
      calls.push(await ann.mutate(run, text));
    expect(await Promise.all(calls.map(outcomeOf))).toMatchObject([SENT, SENT, SENT, SENT]);
  });

  it('is stored if another key was reused', async () => {
    const { ann, commit, outcomeOf } = await start();
    const call = await ann.mutate(run, "insert into comments values ('c', 6)");
    await commit(DELETE, create('bob'));
    expect(await outcomeOf(call)).toMatchObject(SENT);
  });
});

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

/** Only its owner sees a task. Ann's device has shown her task 7, and is offline. */
async function start() {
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
  /** The statements with which a mutation's function has run. */
  const runs: string[] = [];
  const app = defineApp({
    topics: { tasks, comments, replies, diary },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        mutations: [run, runInDiary].map((shared) =>
          db.mutation(shared, async (tx, text) => {
            await tx.query(text);
            runs.push(text);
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
  const broker = await startBroker({ app, port: 0, httpPort: 0, logger: quietLogger(name) });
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
    });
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
    ...{ pool, broker, ann, runs, refused, connect, commit },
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
    await until(() => stage.runs.includes(COMMENT));
    stage.startBridge();
    expect(await call.settled()).toMatchObject(REFUSED);
  });

  it('waits for a change of its parent that is still in Postgres, and is then stored', async () => {
    const stage = await start();
    const call = await stage.ann.mutate(run, COMMENT);
    await stage.stopBridge();
    await stage.pool.query("update tasks set owner = 'bob' where id = 7");
    stage.connect();
    await until(() => stage.runs.includes(COMMENT));
    stage.startBridge();
    expect(await call.settled()).toMatchObject(SENT);
    expect(await stage.bobSeesSecret()).toBe(true);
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

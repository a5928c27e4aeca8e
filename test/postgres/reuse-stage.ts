/** An app on Postgres whose tasks have comments, and a device on which calls wait. */
import { postgres } from '@odradek/postgres';
import type { RefusedWrite } from '@odradek/rooms/client';
import { childOf, defineApp, mutation, table, topic } from '@odradek/rooms/strict';
import { onTestFinished } from 'vitest';
import { z } from 'zod';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { fileStorage } from '../../packages/node/src/entries/storage.ts';
import { offline, open } from '../rooms/devices/stage.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { poolOf, type PostgresServer } from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

type Row = Record<string, string | number | null>;

export const tasks = topic<Row>('tasks', { keep: 'latest' });
export const comments = table<Row>(tasks, 'comments', { indexes: { byTask: ['task'] } });
const replies = table<Row>(tasks, 'replies', { indexes: { byComment: ['comment'] } });
/** It has no view. */
export const diary = topic<Row>('diary', { keep: 'latest' });
export const run = mutation('run', { topic: tasks, args: z.string(), run() {} });
export const runInDiary = mutation('runInDiary', { topic: diary, args: z.string(), run() {} });

export const DELETE = 'delete from tasks where id = 7';
export const COMMENT = "insert into comments values ('c', 7, 'secret')";
export const REPLY = "insert into replies values ('r', 'c', 'secret')";
export const RENAME = "update tasks set title = 'secret' where id = 7";
export const create = (owner: string): string => `insert into tasks values (7, '${owner}')`;

export const REFUSED = { state: 'refused', errorName: 'Superseded' };
export const SENT = { state: 'sent' };

export interface StageOptions {
  readonly showsRows?: boolean;
  readonly ruleTimeoutMs?: number;
  /** The version of `odradek/postgres` that sets up the database, and runs the first bridge. */
  readonly release?: typeof postgres;
}

let count = 0;

/** Only its owner sees a task. Ann's device is offline, and has shown her task 7 unless `showsRows` is false. */
export async function startStage(
  server: PostgresServer,
  { showsRows = true, release = postgres, ...limits }: StageOptions = {},
) {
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
  const first = release(pool);
  await first.syncTable('tasks', { topic: tasks, room: "'team/' || team" });
  await first.syncTable('comments', { topic: comments, room: "'team/1'" });
  await first.syncTable('replies', { topic: replies, room: "'team/1'" });
  await first.syncTable('diary', { topic: diary, room: "'team/1'" });
  const db = release === postgres ? first : postgres(pool);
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
      warnings.push(`${message}: ${String(fields?.['error'])}`);
      quiet.warn(message, fields);
    },
    child: () => logger,
  };
  const broker = await startBroker({ app, port: 0, httpPort: 0, logger });
  let bridge = first.bridge(broker);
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
    ...{
      pool,
      db,
      broker,
      url: server.urlOf(name),
      device,
      ann,
      refused,
      warnings,
      connect,
      commit,
    },
    async hasRun(text: string): Promise<boolean> {
      const hasEnded = "select where pg_xact_status($1::xid8) <> 'in progress'";
      return (await pool.query(hasEnded, [firstRuns.get(text)])).rowCount === 1;
    },
    asBob: (text: string): Promise<unknown> =>
      broker.room('team/1').mutate(run, text, { user: { id: 'bob' } }),
    reconcile: (): Promise<unknown> => bridge.reconcile({ topic: tasks }),
    stopBridge: (): Promise<void> => bridge.stop(),
    startBridge: (of = db): void => void (bridge = of.bridge(broker)),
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

export type Stage = Awaited<ReturnType<typeof startStage>>;

/** Breaks the `value` of the table, and resolves with a function that mends it. */
export async function pause({ pool, db }: Stage, name: 'tasks' | 'comments', value: string) {
  const room = name === 'tasks' ? "'team/' || team" : "'team/1'";
  await pool.query(`alter table ${name} add extra text`);
  await db.syncTable(name, { topic: { tasks, comments }[name], room, value });
  await pool.query(`alter table ${name} rename extra to renamed`);
  const paused = 'select from odradek.audiences where problem is not null';
  await until(async () => (await pool.query(paused)).rowCount === 1);
  return () => pool.query(`alter table ${name} rename renamed to extra`);
}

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
const run = mutation('run', { topic: issues, args: z.string(), run() {} });
const runInSmallPool = mutation('runInSmallPool', { topic: issues, args: z.string(), run() {} });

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
  const app = defineApp({
    topics: { issues, notes, comments, likes },
    authenticate: () => undefined,
    rooms: {
      'team/:id': {
        read: () => true,
        mutations: [
          db.mutation(run, async (tx, text) => void (await tx.query(text))),
          postgres(smallPool).mutation(
            runInSmallPool,
            async (tx, text) => void (await tx.query(text)),
          ),
        ],
        view: {
          notes: childOf(issues, 'issue'),
          comments: childOf(issues, 'issue'),
          likes: childOf(issues, 'issue'),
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

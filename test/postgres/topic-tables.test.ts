/** Tests several tables of Postgres in the tables of one topic. */
import { readFileSync } from 'node:fs';
import type { Logger } from '@odradek/ports';
import { postgres } from '@odradek/postgres';
import {
  childCount,
  childOf,
  defineApp,
  mutation,
  parent,
  refuse,
  table,
  topic,
} from '@odradek/rooms/strict';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { blocksOf } from '../readme/blocks.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres, type PostgresServer } from '../support/postgres-server.ts';

const ROOM = 'firm/1';
const work = topic('work', { keep: 'latest', value: z.object({ done: z.number() }) });
const parts = table(work, 'parts', {
  value: z.object({ used: z.number() }),
  version: 2,
  migrate: { 2: {} },
});
const audit = table(work, 'audit', { value: z.object({ n: z.number() }), events: true });
const notes = table<{ order: string }>(work, 'notes', { indexes: { byOrder: ['order'] } });
type Step = Record<'id' | 'previous' | 'first', number | string | null>;
const steps = table<Step>(work, 'steps', { indexes: { byPrevious: ['previous'] } });
const complete = mutation('complete', { topic: work, args: z.number(), run() {} });

let server: PostgresServer;
let count = 0;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

async function start() {
  const name = `firm${++count}`;
  const admin = poolOf(server.urlOf());
  await admin.query(`create database ${name}`);
  await admin.end();
  const pool = poolOf(server.urlOf(name));
  onTestFinished(() => pool.end());
  await pool.query(`
    create table orders (id text primary key, done int default 0, firm int default 1);
    create table parts (id text primary key, used int default 0, firm int default 1);
    insert into orders values ('a');
    insert into parts values ('a')`);
  const db = postgres(pool);
  const guide = readFileSync(new URL('../../docs/guides/postgres.md', import.meta.url), 'utf8');
  const { code } = blocksOf(guide).find((block) => block.code.includes('topic: parts'))!;
  await new Function('db', 'work', 'parts', `return (async () => {${code}\n})()`)(db, work, parts);
  const inSql = db.mutation(complete, async (tx, n) => {
    await tx.query('update orders set done = $1', [n]);
    await tx.append(audit, { n });
    await tx.query('update parts set used = $1', [n]);
    return n < 0 ? refuse('negative') : undefined;
  });
  const app = defineApp({
    topics: { work, parts, audit, notes, steps },
    authenticate: () => undefined,
    rooms: {
      'firm/:id': { read: () => true, mutations: [inSql], view: { notes: childOf(work, 'order') } },
    },
  });
  const warned: object[] = [];
  const logger: Logger = {
    ...quietLogger(name),
    warn: (message, fields) => void warned.push({ message, ...fields }),
    child: () => logger,
  };
  const broker = await startBroker({ app, port: 0, logger });
  const bridge = db.bridge(broker);
  onTestFinished(() => bridge.stop().then(() => broker.stop()));
  await bridge.caughtUp();
  const room = broker.room(ROOM);
  async function valuesOf(of: { name: string }): Promise<unknown[]> {
    await bridge.caughtUp();
    return (await room.read(of.name)).map(({ value }) => value);
  }
  return { pool, db, broker, bridge, room, valuesOf, warned };
}

it('shows a transaction over several tables at once, also one of several batches', async () => {
  const { pool, broker } = await start();
  const room = (await broker.connectAs({ id: 'ann' })).room(ROOM);
  const [orders, stock, events] = [room.rows(work), room.rows(parts), room.rows(audit)];
  const stateNow = (): string =>
    [
      orders.getSnapshot().rows.get('a')?.value.done,
      stock.getSnapshot().rows.get('a')?.value.used,
      events.getSnapshot().rows.size,
    ].join();
  const seen = new Set<string>();
  for (const store of [orders, stock, events])
    onTestFinished(store.subscribe(() => seen.add(stateNow())));
  await expect.poll(stateNow).toBe('0,0,0');
  seen.clear();
  await room.mutate(complete, 1);
  await expect.poll(stateNow).toBe('1,1,1');
  await pool.query(`update orders set done = 2;
    select odradek.publish('${ROOM}', 'work/audit', null, jsonb_build_object('n', n)) from generate_series(2, 1500) n;
    update parts set used = 2`);
  await expect.poll(stateNow).toBe('2,2,1500');
  expect([...seen].filter((it) => it !== '0,0,0')).toEqual(['1,1,1', '2,2,1500']);
  const stored = await broker.room(ROOM).query(audit, {});
  expect(stored.map(({ value }) => value.n)).toEqual(stored.map((_, at) => at + 1));
  for (const end of [3, 1499])
    expect(await broker.room(ROOM).read(audit, { last: 2, before: stored[end]!.offset })).toEqual(
      stored.slice(end - 2, end),
    );
  expect(await broker.room(ROOM).read(audit, { last: 1000 })).toEqual(stored.slice(-1000));
  expect(stored[0]!.author).toBe('ann');
});

it('checks, reconciles and ends each table by itself', async () => {
  const { pool, db, bridge, room, valuesOf } = await start();
  await expect(room.mutate(complete, -1)).rejects.toThrow('negative');
  await room.mutate(complete, 1);
  await pool.query(`
    select odradek.publish('${ROOM}', 'work/parts', 'b', '{"used": 5}');
    select odradek.publish('${ROOM}', 'work/parts', null, '{"used": 6}');
    select odradek.publish('${ROOM}', 'work/audit', null, '{"used": 7}');
    select odradek.publish('${ROOM}', 'work', E'\\x1fparts\\037a', null);
    insert into orders values (E'\\x1fparts\\037a')`);
  expect(await valuesOf(parts)).toEqual([{ used: 1 }, { used: 5 }]);
  expect((await pool.query('select from odradek.rejected')).rowCount).toBe(4);
  await room.publish(work, { key: 'own', value: { done: 9 } });
  expect(await bridge.reconcile({ topic: parts })).toMatchObject([{ deleted: 1, foreign: 1 }]);
  expect((await bridge.status()).tables).toMatchObject([
    { topic: 'work', name: '' },
    { topic: 'work/parts', name: '' },
  ]);
  expect(await db.unsyncTable('parts', { topic: work })).toBe(false);
  expect(await db.unsyncTable('parts', { topic: parts })).toBe(true);
  expect(await valuesOf(parts)).toEqual([]);
  expect(await valuesOf(work)).toEqual([{ done: 1 }, { done: 9 }]);
  expect(await valuesOf(audit)).toEqual([{ n: 1 }]);
});

it("sets a row aside that is published in a user's name under the key of a deleted parent", async () => {
  const { pool, room, valuesOf } = await start();
  await room.publish(notes, { key: 'left', value: { order: 'gone' } });
  await pool.query(`select odradek.publish('${ROOM}', 'work', 'gone', '{"done": 1}', 'bob')`);
  expect(await valuesOf(work)).toEqual([{ done: 0 }]);
  expect((await pool.query('select key, author, problem from odradek.rejected')).rows).toEqual([
    { key: 'gone', author: 'bob', problem: expect.stringContaining('still has children') },
  ]);
  await pool.query(`select odradek.publish('${ROOM}', 'work', 'gone', '{"done": 2}')`);
  expect(await valuesOf(work)).toEqual([{ done: 0 }, { done: 2 }]);
});

it('warns once of a field that the schema lacks', async () => {
  const { pool, valuesOf, warned } = await start();
  warned.length = 0;
  await pool.query(`select odradek.publish('${ROOM}', 'work/audit', null, '{"n": 1, "note": 2}')
    from generate_series(1, 2)`);
  expect(await valuesOf(audit)).toEqual([{ n: 1 }, { n: 1 }]);
  expect(warned).toContainEqual(expect.objectContaining({ topic: 'work/audit', fields: 'note' }));
  expect(warned.filter((it) => 'fields' in it)).toHaveLength(1);
});

it('refuses events until it has replaced the `publish` of an earlier release', async () => {
  const { pool, db, room, valuesOf } = await start();
  await pool.query(`create or replace function odradek.publish(
      room text, topic text, key text, value jsonb, author text default null, version integer default 1
    ) returns void language sql as $$ insert into odradek.changes (room, topic, key, value) values ($1, $2, $3, $4) $$`);
  await expect(room.mutate(complete, 1)).rejects.toThrow('the database has refused');
  await Promise.all([db.install(), db.install()]);
  await room.mutate(complete, 2);
  expect(await valuesOf(audit)).toEqual([{ n: 2 }]);
});

it('joins rows by integer foreign keys, also by those that arrive as texts', async () => {
  const { pool, db, bridge, room } = await start();
  await pool.query(`
    create table steps (id bigint primary key, previous bigint references steps, first int);
    insert into steps values (7, null, null), (9007199254740993, 7, 7), (8, 9007199254740993, 7)`);
  await db.syncTable('steps', { topic: steps, room: `'${ROOM}'` });
  await bridge.caughtUp();
  const rows = await room.query(steps, {
    limit: 3,
    with: {
      first: parent(steps, 'first'),
      previous: parent(steps, 'previous'),
      next: childCount(steps, { index: 'byPrevious', keyType: 'number' }),
    },
  });
  expect(
    rows.map(({ value, related: { first, previous, next } }) => [
      value,
      first?.key,
      previous?.key,
      next,
    ]),
  ).toEqual([
    [{ id: 7, previous: null, first: null }, undefined, undefined, 1],
    [{ id: 8, previous: '9007199254740993', first: 7 }, '7', '9007199254740993', 0],
    [{ id: '9007199254740993', previous: 7, first: 7 }, '7', '7', 1],
  ]);
});

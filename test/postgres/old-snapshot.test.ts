/** Counts the blocks that Postgres reads for bridges while an old snapshot keeps each version of each row. */
import { postgres } from '@odradek/postgres';
import { defineApp, mutation, topic } from '@odradek/rooms';
import pg from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { fullRound } from '../../packages/postgres/src/bridge/partial-rounds.ts';
import { PURGED } from '../../packages/postgres/src/schema/upkeep.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { poolOf, startPostgres } from '../support/postgres-server.ts';

const items = topic('items', { keep: 'latest', partitions: 1 });
const news = topic('news', { keep: 'forever', partitions: 1 });
const add = mutation('add', { topic: items, args: 'json', run() {} });
const CHANGE =
  "insert into items default values; select odradek.publish('shop', 'news', null, '1')";

const STATEMENTS = `select concat(queryid, toplevel) as id, query, (shared_blks_hit + shared_blks_read) / calls::float as blocks
  from pg_stat_statements where calls >= 10 and query like '%odradek.%' and query !~* '^do'`;

/** Leaves behind what 3,000 rounds would, but much faster. */
const AGEING = `
  set synchronous_commit = off;
  do $$ declare it record; begin
    lock table odradek.turn;
    for it in select log, topic from odradek.cursors order by topic, log for update loop
      perform odradek.advance(it.log, it.topic, 0, '{}') from generate_series(1, 500);
    end loop;
    insert into odradek.outbox (position, transaction, version, topic, room)
    select n, '1', 1, topic, '' from generate_series(1, 10000) as n, unnest('{items,news}'::text[]) as topic;
    delete from odradek.outbox where room = '';
    insert into odradek.changes (room, topic) select '', 'news' from generate_series(1, 3000);
    delete from odradek.changes where room = '';
  end $$`;

it('reads no more blocks for a statement of a bridge after many rounds beside an old snapshot', async () => {
  const server = await startPostgres(await freePort(), false, [
    'shared_preload_libraries=pg_stat_statements',
    'pg_stat_statements.track=all',
    // Its statistics would change the plans at a moment that the test does not choose.
    'autovacuum=off',
  ]);
  onTestFinished(() => server[Symbol.asyncDispose]());
  const pool = poolOf(server.urlOf());
  const [writer, report] = [new pg.Client(server.urlOf()), new pg.Client(server.urlOf())];
  await Promise.all([writer.connect(), report.connect()]);
  onTestFinished(async () => void (await Promise.all([pool.end(), writer.end(), report.end()])));
  await writer.query(
    'create extension pg_stat_statements; create table items (id serial primary key)',
  );
  const db = postgres(pool);
  await db.syncTable('items', { topic: items, room: "'shop'" });
  const inSql = db.mutation(
    add,
    async (tx) => void (await tx.query('insert into items default values')),
  );
  const rooms = { shop: { read: () => true, mutations: [inSql] } };
  const app = defineApp({ topics: [items, news], authenticate: () => undefined, rooms });
  const start = () => startBroker({ app, port: 0, logger: quietLogger('shop') });
  await using production = await start();
  await using preview = await start();
  await using first = db.bridge(production);
  await using second = db.bridge(preview);

  async function blocksPerStatement(): Promise<{ id: string; query: string; blocks: number }[]> {
    await Promise.all([first.caughtUp(), second.caughtUp()]);
    await writer.query('select pg_stat_statements_reset()');
    for (let count = 0; count < 15; count++) {
      await writer.query(CHANGE);
      await production.room('shop').mutate(add, 1);
      await Promise.all([first.caughtUp(), second.caughtUp()]);
    }
    return (await writer.query(STATEMENTS)).rows;
  }
  /** The first purge of a bridge visits the whole outbox, and the second goes on from there. */
  async function blocksOfPurge(): Promise<number> {
    const results = (await writer.query(`set local ${PURGED} = ''; select odradek.purge();
      explain (analyze, buffers, format json) select odradek.purge()`)) as unknown as pg.QueryResult[];
    return results[2]!.rows[0]['QUERY PLAN'][0].Plan['Shared Hit Blocks'];
  }

  const usual = new Map((await blocksPerStatement()).map(({ id, blocks }) => [id, blocks]));
  const usualPurge = await blocksOfPurge();
  await report.query('begin isolation level repeatable read; select');
  await writer.query(AGEING);
  const round = `insert into odradek.notes (sequence, tag) values (nextval('odradek.note_numbers'), 1); commit;
    ${fullRound(false, { hasManyNotes: true, mayFanOut: true })}`;
  await writer.query(`set synchronous_commit = local; ${`begin; ${round}`.repeat(500)}`);
  // With these statistics the planner takes an index of few rows and many pages to be expensive.
  await writer.query('analyze');
  // On a busy machine one series can have an outlier. The old versions stay, so a statement that reads them is costly in each.
  let costly: Awaited<ReturnType<typeof blocksPerStatement>> | undefined;
  for (let series = 0; series < 3 && costly?.length !== 0; series++) {
    const aged = (await blocksPerStatement()).filter(({ id }) => usual.has(id));
    expect(aged.length).toBeGreaterThan(20);
    const isCheap = (id: string): boolean =>
      aged.some((it) => it.id === id && it.blocks <= 1.5 * usual.get(id)! + 20);
    costly = (costly ?? aged).filter(({ id }) => !isCheap(id));
  }
  expect(costly).toEqual([]);
  expect(await blocksOfPurge()).toBeLessThan(2 * usualPurge);
});

it('keeps the newest version of a cursor first in its index after a bridge has waited for the row', async () => {
  const server = await startPostgres(await freePort());
  onTestFinished(() => server[Symbol.asyncDispose]());
  const pool = poolOf(server.urlOf());
  const holder = new pg.Client(server.urlOf());
  await holder.connect();
  onTestFinished(async () => void (await Promise.all([pool.end(), holder.end()])));
  const db = postgres(pool);
  await db.install();
  await holder.query(`
    create table steps_back (topic text);
    create function note_step() returns trigger language plpgsql as $$ begin
      insert into public.steps_back values (new.topic);
      return null;
    end $$;
    create trigger note_step after update on odradek.cursors
    for each row when (new.seen_at < old.seen_at) execute function note_step()`);
  const rooms = { shop: { read: () => true } };
  const app = defineApp({ topics: [news], authenticate: () => undefined, rooms });
  await using broker = await startBroker({ app, port: 0, logger: quietLogger('shop') });
  {
    await using first = db.bridge(broker);
    await first.caughtUp();
  }

  await holder.query('begin; select from odradek.cursors for update');
  await using second = db.bridge(broker);
  await expect
    .poll(async () => (await pool.query('select from pg_locks where not granted')).rowCount, {
      interval: 10,
      timeout: 60_000,
    })
    .toBeGreaterThan(0);
  await holder.query("select odradek.advance(log, topic, 0, '{}') from odradek.cursors; commit");
  await second.caughtUp();

  expect((await pool.query('select topic from steps_back')).rows).toEqual([]);
});

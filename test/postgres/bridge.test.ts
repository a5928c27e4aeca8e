/** Tests `odradek/postgres` against a real server. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { postgres, type Postgres } from '@odradek/postgres';
import { mutation, refuse, type Mutation, type RefusedWrite } from '@odradek/rooms';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { watching } from '../../packages/postgres/src/bridge/watch.ts';
import { blocksOf } from '../readme/blocks.ts';
import { runBlock } from '../readme/run-block.ts';
import { freePort } from '../support/free-port.ts';
import { postgresProgram, startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { startSite } from './tracker-site.ts';
import { SYNCED, TABLES, inSql, news } from './tracker.ts';

let server: PostgresServer;
beforeAll(async () => void (server = await startPostgres(await freePort())));
afterAll(() => server[Symbol.asyncDispose]());

async function start(more?: (db: Postgres) => Mutation[]) {
  const site = await startSite(server, more);
  const { pool, db, broker } = site;
  await pool.query(TABLES);
  await Promise.all([db.install(), db.install()]);
  const read = async (room: string, of: { name: string } = inSql.issues) => {
    await site.caughtUp();
    return broker.room(room).read<unknown>(of.name, { last: 1000 });
  };
  const keysIn = async (room: string) => (await read(room)).map(({ key }) => key).sort();
  return { ...site, read, keysIn };
}

const PUBLISH = "select odradek.publish('sql/1', $1, $2, $3)";
const issue = (votes: number) => ({ number: 1, place: 1, votes });

describe('from the database', () => {
  it('ends a watch at its time or at a change, but not at another commit', async () => {
    const { pool } = await start();
    await pool.query('select odradek.collect(false)');
    await pool.query(watching("'log', '{}'", 5));
    const watch = pool.query(`${watching("'log', '{}'", 600_000)}; table odradek.changes`);
    const sleeping =
      "select from pg_stat_activity where wait_event = 'PgSleep' and query like 'do%600000%'";
    for (const name of ['one', 'two', 'three']) {
      await until(async () => (await pool.query(sleeping)).rowCount === 1);
      await pool.query(`create table ${name} ()`);
    }
    await pool.query(PUBLISH, ['news', null, 1]);
    expect(await watch).toMatchObject([{}, { rowCount: 1 }]);
  });

  it('brings what commits, in the order of the commits, and sets aside what does not fit', async () => {
    const { pool, bridge, read } = await start();
    const [early, late] = [await pool.connect(), await pool.connect()];
    for (const [client, votes] of [
      [early, 1],
      [late, 2],
    ] as const) {
      await client.query('begin');
      await client.query(PUBLISH, ['sql-issues', 'a', issue(votes)]);
      await client.query(PUBLISH, ['news', null, votes]);
    }
    await late.query('commit');
    await early.query('commit');
    await late.query('begin');
    await late.query(PUBLISH, ['news', null, 3]);
    await pool.query(PUBLISH, ['sql-issues', 'b', issue(-1)]);
    await pool.query(PUBLISH, ['news', null, JSON.stringify('x'.repeat(300_000))]);
    await pool.query("select odradek.publish('a|b', 'news', null, '1')");
    await pool.query("select odradek.publish('sql/1', 'news', null, '4', author => 'ann')");
    bridge();
    expect(await read('sql/1')).toMatchObject([{ key: 'a', value: issue(1) }]);
    // It has begun before a change that was relayed.
    await late.query('commit');
    await early.query(`begin; select odradek.publish('sql/1', 'news', null, '5'); rollback`);
    for (const client of [early, late]) client.release();
    expect(await read('sql/1', news)).toMatchObject([
      { value: 2 },
      { value: 1 },
      { value: 4, author: 'ann' },
      { value: 3 },
    ]);
    const { rows } = await pool.query('select problem from odradek.rejected order by problem');
    expect(rows.map(({ problem }) => problem)).toEqual(
      ['votes', 'name of a room', '300002 bytes'].map((text) => expect.stringContaining(text)),
    );
  });

  it('writes nothing twice when relayed changes are there again, among new ones', async () => {
    const { pool, bridge, read, broker } = await start();
    const publish = (from: number, to: number) =>
      pool.query(
        `select odradek.publish('sql/' || n % 2, 'news', null, to_jsonb(n)) from generate_series(${from}, ${to}) n`,
      );
    await publish(1, 2500);
    await pool.query('select odradek.collect(false); create table saved as table odradek.outbox');
    const first = bridge();
    await read('sql/1', news);
    await first.stop();
    await pool.query(
      'insert into odradek.outbox table saved; update odradek.cursors set position = 0',
    );
    await publish(2501, 2510);
    for (const _ of [1, 2]) bridge();
    const last = (await read('sql/1', news)).map(({ value }) => value);
    expect(last).toEqual(Array.from({ length: 1000 }, (_, at) => 511 + 2 * at));
    expect((await broker.listRooms('news')).rooms.map(({ count }) => count)).toEqual([1255, 1255]);
  });

  it('copies a table once, and follows its rows when they move, go, or swap their keys', async () => {
    const { pool, db, bridge, keysIn, read } = await start();
    await pool.query(
      "insert into issues values ('a', '1', 1, 1), ('b', '1', 2, 2), ('c', '2', 3, 3)",
    );
    const byPlace = { ...SYNCED, key: 'place' };
    expect([await db.syncTable('issues', byPlace), await db.syncTable('issues', byPlace)]).toEqual([
      3, 0,
    ]);
    bridge();
    await pool.query("update issues set place = 3 - place where team = '1'");
    const numbers = (await read('sql/1')).map(({ key, value }) => [
      key,
      (value as { number: number }).number,
    ]);
    expect(Object.fromEntries(numbers)).toEqual({ 1: 2, 2: 1 });
    await pool.query(
      "update issues set team = '2' where id = 'a'; delete from issues where id = 'c'",
    );
    expect([await keysIn('sql/1'), await keysIn('sql/2')]).toEqual([['1'], ['2']]);
    await pool.query('truncate issues');
    expect([await keysIn('sql/1'), await keysIn('sql/2')]).toEqual([[], []]);
    await expect(db.syncTable('issues', { ...SYNCED, room: 'nothing' })).rejects.toThrow('nothing');
    expect(() => postgres({ connect() {} } as never)).toThrow('Pool');
  });
});

describe('to the database', () => {
  it('predicts until the rows arrive, and runs once', async () => {
    const { db, pool, broker, bridge } = await start();
    await db.syncTable('issues', SYNCED);
    const room = (await broker.connectAs({ id: 'ann' })).room('sql/1');
    const rows = room.rows(inSql.issues);
    const votes: unknown[] = [];
    rows.subscribe(() => votes.push(rows.get('a')?.value.votes ?? -1));
    const created = await room.mutate(inSql.create, 'a');
    const voted = await room.mutate(inSql.vote, 'a');
    await until(async () => (await pool.query('table issues')).rowCount === 1);
    expect(rows.get('a')).toMatchObject({ isPending: true, value: { votes: 1 } });
    bridge();
    expect(await created.settled()).toMatchObject({ state: 'sent', value: 1 });
    await voted.settled();
    await until(() => !rows.isPending('a'));
    expect(rows.get('a')).toMatchObject({ author: 'ann', value: { votes: 1 } });
    expect(votes).toEqual(votes.toSorted());
    const again = () => broker.room('sql/1').mutate(inSql.create, 'b', { idempotencyKey: 'b' });
    expect([await again(), await again()]).toMatchObject([{ value: 2 }, { value: 2 }]);
  });

  it('tells a page of the calls that a restore of only the database has lost', async () => {
    const { db, pool, broker, bridge, keysIn, caughtUp } = await start();
    await using folder = await temporaryFolder();
    const dump = join(folder.path, 'dump');
    const url = server.urlOf((await pool.query('select current_database() as name')).rows[0].name);
    await db.syncTable('issues', SYNCED);
    const first = bridge();
    const room = (await broker.connectAs({ id: 'ann' })).room('sql/1');
    const refused: RefusedWrite[] = [];
    room.onRefused((write) => refused.push(write));
    await (await room.mutate(inSql.create, 'kept')).settled();
    await promisify(execFile)(postgresProgram('pg_dump'), ['-Fc', '-f', dump, url]);
    await (await room.mutate(inSql.create, 'lost')).settled();
    await first.stop();
    await promisify(execFile)(postgresProgram('pg_restore'), ['--clean', '-d', url, dump]);
    bridge();
    await until(() => refused.length > 0);
    await caughtUp();
    expect(await keysIn('sql/1')).toEqual(['kept']);
    expect(await (await refused[0]!.resend()).settled()).toMatchObject({ state: 'sent', value: 2 });
    expect(refused).toMatchObject([{ errorName: 'Superseded', value: 'lost' }]);
    expect(await keysIn('sql/1')).toEqual(['kept', 'lost']);
  });

  it('refuses for the data and stores nothing, but waits for a database that is down', async () => {
    const run = mutation('run', { topic: inSql.issues, args: 'json', run() {} });
    const { db, pool, broker, bridge, keysIn } = await start((database) => [
      database.mutation(run, async (tx, text) => {
        await tx.query("insert into issues values ('z', '1', 9, 9)");
        if (text === 'refuse') return refuse('no');
        if (text === 'throw') throw new Error('a secret');
        // To ignore a failure does not hide it.
        await tx.query(text as string).catch(() => {});
        return undefined;
      }),
    ]);
    await db.syncTable('issues', SYNCED);
    bridge();
    const room = (await broker.connectAs({ id: 'ann' })).room('sql/1');
    room.onRefused(() => {});
    const outcomeOf = async (text: string) => (await room.mutate(run, text)).settled();
    for (const [text, errorName, reason] of [
      [
        "insert into issues values ('forbidden', '1', 1, 1)",
        'ConstraintViolated',
        'issues_id_check',
      ],
      ["insert into issues values ('y', '1', 1, 9)", 'ConstraintViolated', 'one_place'],
      ["do $$ begin raise 'closed'; end $$", 'NotAllowed', 'closed'],
      ['refuse', 'NotAllowed', 'no'],
      ['throw', 'MutationFailed', 'run has failed'],
    ] as const)
      expect(await outcomeOf(text)).toEqual({
        state: 'refused',
        errorName,
        reason: expect.stringContaining(reason),
      });
    expect((await pool.query('table issues')).rows).toEqual([]);
    expect(await outcomeOf("delete from issues where id = 'z'")).toMatchObject({ state: 'sent' });

    await server.kill();
    room.subscribe(() => {});
    const call = await room.mutate(inSql.create, 'a');
    await until(() => room.getSnapshot().reason?.includes('RuleFailed') === true);
    await server.start();
    expect(await call.settled()).toMatchObject({ state: 'sent', value: 1 });
    expect(await keysIn('sql/1')).toEqual(['a']);
  });
});

it('runs the example of the guide with the built package', async () => {
  const guide = readFileSync(new URL('../../docs/guides/postgres.md', import.meta.url), 'utf8');
  const [block] = blocksOf(guide);
  await using folder = await temporaryFolder();
  const setup = `
    process.env.DATABASE_URL = '${server.urlOf()}';
    const first = new pg.Pool({ connectionString: process.env.DATABASE_URL });
    await first.query("create table issues as select 'a' as id, '7' as team_id, 'Milk' as title, 4 as votes");
    await first.end();`;
  const code = `${block!.code}
    const ann = await broker.connectAs({ id: 'ann', teams: ['7'] });
    const { value } = await (await ann.room('team/7').mutate(vote, 'a')).settled();
    console.log(JSON.stringify([value, (await broker.room('team/7').get(issues, 'a')).value]));
    await bridge.stop();
    await broker.stop();
    await pool.end();`;
  const context = { isCheckout: false, kafka: '', http: '', folder: folder.path, setup };
  expect(await runBlock({ ...block!, code }, 'postgres', context)).toContain(
    '[5,{"title":"Milk","votes":5}]',
  );
});

it('runs the example of rights in a synced table with the built package', async () => {
  const guide = readFileSync(new URL('../../docs/guides/postgres.md', import.meta.url), 'utf8');
  const block = blocksOf(guide).find((it) => it.code.includes('recheck_member'))!;
  await using folder = await temporaryFolder();
  const setup = `
    const first = new pg.Pool({ connectionString: '${server.urlOf()}' });
    await first.query('create database rights');
    await first.end();
    process.env.DATABASE_URL = '${server.urlOf('rights')}';`;
  const code = `${block.code}
    const until = async (isTrue) => {
      while (!isTrue()) await new Promise((resolve) => setTimeout(resolve, 10));
    };
    const publishing = (text) => \`select odradek.publish('team/7', 'news', null, '"\${text}"')\`;
    const timeline = (await broker.connectAs({ id: 'ann' })).room('team/7').timeline(news);
    const seen = new Set();
    timeline.subscribe(() => timeline.getSnapshot().messages.forEach(({ value }) => seen.add(value)));
    const isDenied = () => timeline.getSnapshot().error !== undefined;
    await until(isDenied);
    await pool.query("insert into members values ('7', 'ann', 'guest');" + publishing('welcome'));
    await until(() => seen.has('welcome'));
    await pool.query('delete from members;' + publishing('secret'));
    await until(isDenied);
    console.log(JSON.stringify([...seen]));
    await bridge.stop();
    await broker.stop();
    await pool.end();`;
  const context = { isCheckout: false, kafka: '', http: '', folder: folder.path, setup };
  expect(await runBlock({ ...block, code }, 'postgres-rights', context)).toContain('["welcome"]');
});

/** What the scenarios about Postgres are made of: a database with one table, those who follow it, and a page. */
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Odradek from 'odradek';
import type pg from 'pg';
import { poolOf, postgresProgram, type PostgresServer } from '../support/postgres-server.ts';
import { until } from '../support/until.ts';
import type { Context } from './measurement.ts';
import { mutationApp } from './mutation-app.ts';
import type { Ready } from './mutation-server.ts';
import { startMutationServer } from './mutations-scenario.ts';
import { spawnPinned } from './processes.ts';

const CATCH_UP_MS_MAX = 300_000;

export interface Database extends AsyncDisposable {
  readonly url: string;
  readonly pool: pg.Pool;
  has(from: string): Promise<boolean>;
  /** The processes of its connections. */
  pids(): Promise<number[]>;
}

/** The further row 0 is alone in its room. */
export async function createDatabase(server: PostgresServer, rows: number): Promise<Database> {
  const url = server.urlOf('bench');
  const [admin, pool] = [poolOf(server.urlOf()), poolOf(url)];
  await admin.query('create database bench');
  await pool.query(`create table counters (id integer primary key, team integer, title text, n integer);
    insert into counters select id, (id + 99) / 100, 'counter ' || id, 0 from generate_series(0, ${rows}) as id`);
  await pool.query('vacuum analyze counters');
  const connections =
    "select pid from pg_stat_activity where datname = 'bench' and backend_type = 'client backend'";
  return {
    ...{ url, pool },
    has: async (from) => (await pool.query(`select from ${from} limit 1`)).rowCount === 1,
    pids: async () => (await admin.query<{ pid: number }>(connections)).rows.map(({ pid }) => pid),
    async [Symbol.asyncDispose]() {
      await pool.end();
      await admin.query('drop database bench with (force)');
      await admin.end();
    },
  };
}

export interface Bridge extends Ready, AsyncDisposable {
  readonly pid: number;
  queries(): Promise<number>;
  copied(): Promise<void>;
}

export async function startBridge(context: Context, database: Database): Promise<Bridge> {
  const server = await startMutationServer({ ...context, serverCore: 'any' }, database.url);
  const address = new URL('/', server.ready.url.replace('ws', 'http'));
  return {
    ...server.ready,
    pid: server.process.pid!,
    queries: async () => Number(await (await fetch(address)).text()),
    copied: () =>
      until(
        () => database.has('odradek.cursors join odradek.topics using (topic, generation)'),
        CATCH_UP_MS_MAX,
      ),
    [Symbol.asyncDispose]: server.stop,
  };
}

export async function startSlot({ pool, url, has }: Database): Promise<AsyncDisposable> {
  // Without the old row a reader could not take it out of its earlier room.
  await pool.query(
    'alter table counters replica identity full; create publication bench for table counters',
  );
  await pool.query("select pg_create_logical_replication_slot('bench', 'pgoutput')");
  const reader = spawnPinned('any', postgresProgram('pg_recvlogical'), [
    ...[
      `--dbname=${url}`,
      '--slot=bench',
      '--start',
      '--no-loop',
      '--file=-',
      '--fsync-interval=0',
    ],
    ...['--option=proto_version=1', '--option=publication_names=bench'],
  ]);
  const isActive = (): Promise<boolean> => has('pg_replication_slots where active');
  await until(isActive);
  return {
    async [Symbol.asyncDispose]() {
      if (!(await isActive())) throw new Error('pg_recvlogical has ended early');
      await reader.stop();
      await until(async () => !(await isActive()));
    },
  };
}

export interface Page extends AsyncDisposable {
  /** Updates the row 0, and resolves with the time until the page shows that, or a later update. */
  delayMs(): Promise<number>;
}

export async function openPage({ url }: Bridge, { pool }: Database): Promise<Page> {
  const packages = process.env['TEST_COMMAND']!;
  const { connect } = createRequire(packages)('odradek') as typeof Odradek;
  const client = await connect({ rooms: url, credentials: async () => 'ann' });
  const rows = client.room('team0').rows(mutationApp(packages).counters);
  const arrivals: { n: number; atMs: number }[] = [];
  rows.subscribe(() => arrivals.push({ n: rows.get('0')?.value.n ?? -1, atMs: performance.now() }));
  async function delayMs(): Promise<number> {
    const [startMs, from] = [performance.now(), arrivals.length];
    const updated = await pool.query('update counters set n = n + 1 where id = 0 returning n');
    const arrival = () => arrivals.slice(from).find(({ n }) => n >= updated.rows[0].n);
    await until(() => arrival() !== undefined, CATCH_UP_MS_MAX);
    return arrival()!.atMs - startMs;
  }
  await delayMs();
  return { delayMs, [Symbol.asyncDispose]: () => client.close() };
}

/** Repeats `step` until `work` has ended. */
export async function during(
  work: Promise<unknown>,
  pauseMs: number,
  step: () => unknown,
): Promise<void> {
  const ended = work.then(
    () => true,
    () => true,
  );
  do await step();
  while (!(await Promise.race([ended, sleep(pauseMs, false)])));
  await work;
}

/** Measures what following a table costs its database, and how soon a page has a commit. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { postgresProgram, startPostgres, type PostgresServer } from '../support/postgres-server.ts';
import { until } from '../support/until.ts';
import { WARMUP_MS, compare, type Context, type Measurement } from './measurement.ts';
import { createDatabase, during, openPage, startBridge, startSlot } from './postgres-site.ts';
import type { Bridge, Database } from './postgres-site.ts';
import { cpuMs, freePort, residentMiB } from './processes.ts';
import { median, quantile } from './statistics.ts';

const ROWS = 10_000;
const CLIENTS = [1, 8, 32];
const BULK_ROWS = Number(process.env['BENCH_POSTGRES_ROWS'] ?? 1_000_000);
/** By then a bridge without pages polls less often. */
const CALMING_MS = 11_000;
const RATE = 'transactions/s';

const startServer = async (): Promise<PostgresServer> =>
  startPostgres(await freePort(), true, ['wal_level=logical', 'max_wal_size=4GB']);

class Samples {
  readonly #tables = new Map<string, { unit: string; sides: Record<string, number[]> }>();

  add(name: string, unit: string, values: Record<string, number>): void {
    const table = this.#tables.get(name) ?? { unit, sides: {} };
    this.#tables.set(name, table);
    for (const [side, value] of Object.entries(values)) (table.sides[side] ??= []).push(value);
  }

  /** Only the rows of rates compete, so only they have ratios. */
  measurements(windowMs: number): Measurement[] {
    return [...this.#tables].flatMap(([name, { unit, sides }]) => {
      const all = Object.entries(sides).map(([side, samples]) => ({ side, samples }));
      return (unit === RATE ? [all] : all.map((it) => [it]))
        .flatMap((group) => compare(name, unit, group))
        .map((it) => ({ ...it, windowMs, rounds: sides[it.side]!.length }));
    });
  }
}

export async function postgres(context: Context): Promise<Measurement[]> {
  const { rounds, windowMs } = context;
  const samples = new Samples();
  await using server = await startServer();
  await using database = await createDatabase(server, ROWS);
  await using bridge = await startBridge(context, database);
  await bridge.copied();

  async function rest(side: string): Promise<void> {
    // A pool closes idle connections, so each process counts with its last reading.
    const used = new Map<number, number>();
    const read = async (): Promise<number[]> => {
      for (const pid of await database.pids())
        if (residentMiB(pid) !== undefined) used.set(pid, cpuMs(pid));
      return [
        await bridge.queries(),
        cpuMs(bridge.pid),
        [...used.values()].reduce((a, b) => a + b, 0),
      ];
    };
    const before = await read();
    await sleep(windowMs);
    const [queries, ofServer, ofDatabase] = (await read()).map(
      (it, at) => (it - before[at]!) / windowMs,
    );
    samples.add('Postgres: queries of an idle bridge', 'queries/s', { [side]: 1000 * queries! });
    samples.add('Postgres: CPU time of an idle bridge', '% of a core', {
      [`the server, ${side}`]: 100 * ofServer!,
      [`Postgres, ${side}`]: 100 * ofDatabase!,
    });
  }

  await sleep(CALMING_MS);
  await rest('without a page');
  await using page = await openPage(bridge, database);
  await sleep(WARMUP_MS);
  await rest('with a page');
  for (let round = 0; round < rounds; round++) {
    const delays: number[] = [];
    await during(sleep(windowMs), 0, async () => {
      await sleep(100 * Math.random());
      delays.push(await page.delayMs());
    });
    samples.add('Postgres: from a commit to the page', 'ms', {
      median: median(delays),
      p99: quantile(delays, 0.99),
    });
  }
  return samples.measurements(windowMs);
}

export async function postgresWrites(context: Context): Promise<Measurement[]> {
  const samples = new Samples();
  const seconds = Math.ceil((0.4 * context.windowMs) / 1000);
  const script = join(context.folder, 'update.sql');
  writeFileSync(
    script,
    `\\set id random(1, ${ROWS})\nupdate counters set n = n + 1 where id = :id;\n`,
  );
  await using server = await startServer();

  type Watch = (load: Promise<unknown>, who: string) => Promise<unknown>;
  async function measure(side: string, { url }: Database, watch?: Watch): Promise<void> {
    for (const clients of CLIENTS) {
      const who = clients === 1 ? 'one client' : `${clients} clients`;
      const load = promisify(execFile)(postgresProgram('pgbench'), [
        ...['--no-vacuum', '--protocol=prepared', `--file=${script}`, `--time=${seconds}`],
        ...[`--client=${clients}`, `--jobs=${Math.min(clients, 2)}`, url],
      ]);
      await watch?.(load, who);
      const rate = Math.round(Number(/^tps = (\S+)/m.exec((await load).stdout)![1]));
      samples.add(`Postgres: writes of ${who}`, RATE, { [side]: rate });
      context.progress(`   ${side}, ${who}: ${rate}`);
    }
  }

  const sides: Record<string, typeof measure> = {
    'not followed': measure,
    async 'odradek with its bridge'(side, database) {
      await using bridge = await startBridge(context, database);
      await bridge.copied();
      await using page = await openPage(bridge, database);
      await measure(side, database, async (load, who) => {
        const sent: Promise<number>[] = [];
        await during(load, 50, () => sent.push(page.delayMs()));
        const [last, ...lags] = await Promise.all([page.delayMs(), ...sent]);
        samples.add('Postgres: lag of the bridge', 'ms', {
          [`${who}, median`]: median(lags),
          [`${who}, longest`]: Math.max(...lags),
          [`${who}, after the load`]: last,
        });
      });
    },
    async 'odradek without its bridge'(side, database) {
      {
        await using bridge = await startBridge(context, database);
        await bridge.copied();
      }
      await measure(side, database);
    },
    async 'a trigger that only inserts'(side, database) {
      await database.pool.query(`
        create table history (
          transaction xid8 default pg_current_xact_id(), id bigserial, value jsonb, primary key (transaction, id)
        );
        create function keep() returns trigger language plpgsql
        as 'begin insert into history (value) values (to_jsonb(new)); return null; end';
        create trigger keep after update on counters for each row execute function keep()`);
      await measure(side, database);
    },
    async 'a replication slot'(side, database) {
      await using _ = await startSlot(database);
      await measure(side, database, async (load) => {
        await load;
        const { rows } = await database.pool.query('select pg_current_wal_flush_lsn() as last');
        await until(() => database.has(`pg_stat_replication where sent_lsn >= '${rows[0].last}'`));
      });
    },
  };
  for (let round = 0; round < context.rounds; round++)
    for (const [side, run] of Object.entries(sides)) {
      await using database = await createDatabase(server, ROWS);
      await run(side, database);
    }
  return samples.measurements(1000 * seconds);
}

export async function postgresBulk(context: Context): Promise<Measurement[]> {
  const samples = new Samples();
  const add: Samples['add'] = (name, ...rest) => samples.add(`Postgres in bulk: ${name}`, ...rest);
  await using server = await startServer();
  await using database = await createDatabase(server, BULK_ROWS);
  let bridge: Bridge | undefined;
  await using _ = { [Symbol.asyncDispose]: async () => bridge?.[Symbol.asyncDispose]() };

  async function watch(side: string, work: Promise<void>): Promise<void> {
    let [longestMs, timeouts, ofServer, ofDatabase] = [0, 0, 0, 0];
    const write = async (): Promise<void> => {
      const startMs = performance.now();
      await database.pool
        .query(`set local lock_timeout = 50; update counters set n = n + 1 where id = ${BULK_ROWS}`)
        .catch((error: { code?: string }) =>
          error.code === '55P03' ? timeouts++ : Promise.reject(error),
        );
      longestMs = Math.max(longestMs, performance.now() - startMs);
    };
    const weigh = async (): Promise<void> => {
      if (bridge) ofServer = Math.max(ofServer, residentMiB(bridge.pid)!);
      for (const pid of await database.pids())
        ofDatabase = Math.max(ofDatabase, residentMiB(pid, 'RssAnon') ?? 0);
    };
    await Promise.all([during(work, 5, write), during(work, 100, weigh)]);
    add('longest other write', 'ms', { [side]: longestMs });
    add('other writes that wait 50 ms for a lock', 'writes', { [side]: timeouts });
    add('highest memory', 'MiB', {
      [`${side}, the server`]: ofServer,
      [`${side}, Postgres`]: ofDatabase,
    });
  }

  async function time(side: string, work: Promise<unknown>): Promise<void> {
    const startMs = performance.now();
    await work;
    add('duration', 's', { [side]: (performance.now() - startMs) / 1000 });
  }

  const copy = `first copy of ${BULK_ROWS.toLocaleString('en')} rows`;
  const copying = startBridge(context, database).then((started) => {
    bridge = started;
    add('duration', 's', { syncTable: bridge.syncMs / 1000 });
    return time(copy, bridge.copied());
  });
  await watch(copy, copying);

  await using page = await openPage(bridge!, database);
  const update = `update of ${(BULK_ROWS / 2).toLocaleString('en')} rows`;
  const statement = `update counters set n = n + 1 where id between 1 and ${BULK_ROWS / 2}`;
  // The first commit behind it may be collected with it. The second arrives after all of it, but for what is left to a reconciliation.
  const updating = time(`${update}, until its commit`, database.pool.query(statement)).then(() =>
    time(`${update}, from its commit`, page.delayMs().then(page.delayMs).then(bridge!.copied)),
  );
  await watch(update, updating);
  return samples.measurements(context.windowMs);
}

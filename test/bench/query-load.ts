/** Measures one product for the scenario `beside-zero`, with a Postgres of its own. Prints `Samples` in JSON. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { startPostgres } from '../support/postgres-server.ts';
import { until } from '../support/until.ts';
import { PORTS, Servers, tableOf, type Task } from './beside-zero/servers.ts';
import { startSite, type Site } from './beside-zero/site.ts';
import { Visitor } from './beside-zero/visitor.ts';
import { untilResting } from './processes.ts';
import { quantile } from './statistics.ts';

/** By title. */
export type Samples = Record<string, { readonly unit: string; readonly samples: number[] }>;

const [WARMUP_COMMITS, COMMITS] = [10, 100];

const task = JSON.parse(process.argv[2]!) as Task;
const results: Samples = {};
const note = (title: string, unit: string, sample: number): void =>
  void (results[title] ??= { unit, samples: [] }).samples.push(sample);

await measure();
process.stdout.write(JSON.stringify(results));

async function measure(): Promise<void> {
  await using database = await startPostgres(PORTS.postgres, false, ['wal_level=logical']);
  const sql = new pg.Client(database.urlOf()).on('error', () => {});
  await sql.connect();
  await sql.query(tableOf(task.rows));
  using servers = new Servers();
  const startMs = performance.now();
  await servers.start(task, database.urlOf(), sql);
  note('start and first copy', 's', (performance.now() - startMs) / 1000);
  if (task.side === 'odradek') {
    const answer = await fetch(`http://127.0.0.1:${PORTS.api}/`);
    const { stallMs, peakBytes } = (await answer.json()) as { stallMs: number; peakBytes: number };
    note('first copy, longest stall', 'ms', stallMs);
    note('first copy, highest memory', 'MB', peakBytes / 1e6);
  }
  note("the servers' memory after the copy", 'MB', servers.memoryBytes / 1e6);
  // Otherwise autovacuum would run during some of the visits.
  await sql.query('vacuum analyze');
  await Promise.all(servers.pids.map(untilResting));

  using site = await startSite(join(task.apps, `${task.side}-page.js`), PORTS.sync);
  for (let left = task.visits; left > 0; left--) {
    await using visitor = await Visitor.start(task, site);
    await visit(visitor);
    if (left > 1) continue;
    await commit(visitor, sql);
    note("the servers' memory", 'MB', servers.memoryBytes / 1e6);
    await goOffline(visitor, site, sql);
  }
  note('scripts in gzip', 'kB', site.gzipBytes() / 1000);
}

async function visit(visitor: Visitor): Promise<void> {
  const first = await visitor.load();
  note('first visit', 'ms', first.ms);
  note('download of a first visit', 'kB', first.bytes / 1000);
  await visitor.whenStored();
  note("the page's heap", 'MB', (await visitor.heapBytes()) / 1e6);
  const second = await visitor.load();
  note('reload', 'ms', second.ms);
  note('download of a reload', 'kB', second.bytes / 1000);
}

async function commit(visitor: Visitor, sql: pg.Client): Promise<void> {
  const delays: number[] = [];
  for (let votes = 1; votes <= WARMUP_COMMITS + COMMITS; votes++) {
    const id = task.rows - 5 * (votes % 50);
    await sql.query(`begin; update issues set votes = ${votes} where id = ${id}`);
    const sentMs = Date.now();
    await sql.query('commit');
    // Uneven pauses keep the commits out of step with anything that polls.
    await sleep(30 + ((votes * 7) % 20));
    delays.push((await visitor.seenAt(id, votes)) - sentMs);
  }
  note('commit to page, median', 'ms', quantile(delays.slice(WARMUP_COMMITS), 0.5));
  note('commit to page, p95', 'ms', quantile(delays.slice(WARMUP_COMMITS), 0.95));
}

/** Fails unless each vote outlasts the next reload, and reaches Postgres. */
async function goOffline(visitor: Visitor, site: Site, sql: pg.Client): Promise<void> {
  const id = task.rows;
  const stored = async (): Promise<number> =>
    (await sql.query(`select votes from issues where id = ${id}`)).rows[0].votes;
  let votes = await stored();
  await visitor.whenStored();
  site.setOffline(true);
  for (let round = 0; round < task.visits; round++) {
    note('offline reload', 'ms', (await visitor.load()).ms);
    if (task.side === 'zero') continue;
    await visitor.seenAt(id, votes++);
    const [fromMs, toMs] = await visitor.page.evaluate<[number, number]>(
      `(async (from) => (await vote(${id}), [from, Date.now()]))(Date.now())`,
    );
    const shownMs = await visitor.seenAt(id, votes);
    note('offline write, stored and shown', 'ms', Math.max(toMs, shownMs) - fromMs);
  }
  site.setOffline(false);
  await visitor.load();
  await until(async () => (await stored()) === votes);
}

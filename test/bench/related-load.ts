/** Measures one product for the scenario `relations-beside-zero`, with a Postgres of its own. Prints `Samples` in JSON. */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { startPostgres } from '../support/postgres-server.ts';
import { until } from '../support/until.ts';
import { changesOf, expectedIn, tablesOf } from './beside-zero/related-tables.ts';
import { PORTS, Servers, fileOf, type Task } from './beside-zero/servers.ts';
import { startSite } from './beside-zero/site.ts';
import { Visitor } from './beside-zero/visitor.ts';
import { untilResting } from './processes.ts';
import type { Samples } from './query-load.ts';
import { quantile } from './statistics.ts';

const WARMUP_COMMITS = 10;
const COMMITS = 100;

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
  await sql.query(tablesOf(task));
  using servers = new Servers();
  const startMs = performance.now();
  await servers.start(task, database.urlOf(), sql);
  note('start and first copy', 's', (performance.now() - startMs) / 1000);
  // Otherwise autovacuum would run during some of the visits.
  await sql.query('vacuum analyze');
  await Promise.all(servers.pids.map(untilResting));

  const { text } = await expectedIn(sql, task);
  using site = await startSite(fileOf(task, `${task.side}-page.js`), PORTS.sync);
  for (let left = task.visits; left > 0; left--) {
    await using visitor = await Visitor.start(task, site);
    await visitor.page.addInitScript(`window.firstText = ${JSON.stringify(text)}`);
    await visitor.page.addInitScript({ path: fileOf(task, 'probe.js') });
    const { ms, bytes } = await visitor.load();
    note('first visit', 'ms', ms);
    note('download of a first visit', 'kB', bytes / 1000);
    if (left > 1) continue;
    await visitor.whenStored();
    await commit(visitor, sql);
  }
  note('scripts in gzip', 'kB', site.gzipBytes() / 1000);
}

async function commit({ page }: Visitor, sql: pg.Client): Promise<void> {
  let expected = await expectedIn(sql, task);
  for (const [kind, sqlOf] of Object.entries(changesOf(task))) {
    const delays: number[] = [];
    for (let n = 1; n <= WARMUP_COMMITS + COMMITS; n++) {
      await sql.query(`begin; ${sqlOf(n, expected.ids[n % expected.ids.length]!)}`);
      expected = await expectedIn(sql, task);
      const sentMs = Date.now();
      await sql.query('commit');
      // Uneven pauses keep the commits out of step with anything that polls.
      await sleep(30 + ((n * 7) % 20));
      await until(async () => (await page.evaluate('shown.text')) === expected.text).catch(
        (cause: unknown) => {
          throw new Error(`the page differs from Postgres after ${kind}`, { cause });
        },
      );
      delays.push((await page.evaluate<number>('shown.atMs')) - sentMs);
    }
    const counted = delays.slice(WARMUP_COMMITS);
    note(`commit to page, ${kind}, median`, 'ms', quantile(counted, 0.5));
    note(`commit to page, ${kind}, p95`, 'ms', quantile(counted, 0.95));
  }
}

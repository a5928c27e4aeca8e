/** Random DML, DDL, deploys, kills and restores. Nothing here asks for a reconciliation. */
import { isDeepStrictEqual } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { SeededRandom } from '../../../packages/simulator/src/seeded-random.ts';
import { campaign } from '../../support/campaign.ts';
import { freePort } from '../../support/free-port.ts';
import { poolOf, startPostgres } from '../../support/postgres-server.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { WAIT_MS_MAX } from '../../support/until.ts';
import { faultsOf } from './faults.ts';
import { migrationsOf, type Steps } from './migrations.ts';
import { startSite } from './site.ts';
import { Statements } from './statements.ts';
import { Layout, PAYROLL, TABLES, deploy, expectedRows } from './tables.ts';
import { watch } from './watcher.ts';
import { Writers } from './writers.ts';

const { seeds, rounds, report } = campaign('postgres-tables', 2);

/** Each run includes these, however few rounds it has. */
const ROUTINE_FAULTS = ['hold an old snapshot', 'restore a dump in place'];

/** Gives each step once before it repeats any. */
function* shuffled(random: SeededRandom, steps: Steps): Generator<[string, Steps[string]], never> {
  for (;;)
    for (const left = Object.entries(steps); left.length > 0;)
      yield left.splice(random.below(left.length), 1)[0]!;
}

const differences = (shown: Record<string, unknown>, expected: Record<string, unknown>): string[] =>
  Object.keys({ ...shown, ...expected })
    .filter((key) => !isDeepStrictEqual(shown[key], expected[key]))
    .map((key) => `${key} is ${JSON.stringify(shown[key])}, not ${JSON.stringify(expected[key])}`);

it.each(seeds)('every room comes to equal its query, with seed %i', async (seed) => {
  const random = new SeededRandom(seed, 'postgres-tables');
  await using temporary = await temporaryFolder();
  await using database = await startPostgres(await freePort());
  const [folder, url] = [temporary.path, database.urlOf('app')];
  const [admin, pool] = [poolOf(database.urlOf()), poolOf(url)];
  const layout = new Layout();
  const statements = new Statements(random, layout);
  const writers = new Writers(url, random, statements);
  onTestFinished(
    async () => void (await Promise.all([admin.end(), pool.end(), writers.disconnect()])),
  );
  await admin.query('create database app');
  await pool.query(TABLES);
  await deploy(pool, layout);
  await using site = await startSite(folder, url);
  await using gateway = await watch(site.hosts.gateway);
  await using preview = await watch(site.hosts.preview);

  const done = ['the start'];
  let checkpoints = 0;
  async function checkpoint(): Promise<void> {
    await writers.commitAll();
    const expected = await expectedRows(pool, layout);
    for (const [name, watcher] of Object.entries({ gateway, preview }))
      await vi.waitFor(
        async () => {
          const where = `the ${name} after: ${done.slice(-5).join(', ')}`;
          expect(differences(watcher.rows(), expected).slice(0, 8), `the rows of ${where}`).toEqual(
            [],
          );
          const events = (await watcher.events()).filter((it) => it > writers.eventsAfter);
          expect(events, `the events of ${where}`).toEqual(writers.events);
        },
        { timeout: WAIT_MS_MAX, interval: 20 },
      );
    checkpoints++;
  }
  /** A reconciliation would repair what these checkpoints are to find, so those that are due end first. */
  async function plainDml(): Promise<void> {
    await Promise.all(Object.values(site.bridges).map((bridge) => bridge.caughtUp()));
    done.push('plain DML');
    gateway.halfTransfers.length = preview.halfTransfers.length = 0;
    for (const steps of [30, 60, 120]) await writers.work(steps).then(checkpoint);
    await writers.alone(PAYROLL).then(checkpoint);
    expect([...gateway.halfTransfers, ...preview.halfTransfers], 'half a transfer').toEqual([]);
  }
  async function perform([name, step]: [string, Steps[string]]): Promise<void> {
    done.push(name);
    await step();
    await writers.work(20);
  }

  const migrations = migrationsOf({ pool, random, layout, statements, writers }).map((steps) =>
    shuffled(random, steps),
  );
  const allFaults = faultsOf({ folder, database, admin, site, writers, checkpoint });
  const faults = shuffled(random, allFaults);
  await checkpoint();
  await plainDml();
  for (let round = 0; round < rounds; round++) {
    for (const ofTopic of migrations) {
      await writers.commitAll();
      await perform(ofTopic.next().value);
    }
    // Otherwise the fault meets the reconciliations.
    if (random.below(4) > 0) await checkpoint();
    await writers.work(30);
    await perform(faults.next().value);
    await checkpoint();
    await plainDml();
  }
  for (const name of ROUTINE_FAULTS)
    if (!done.includes(name)) await perform([name, allFaults[name]!]).then(checkpoint);
  report({
    statements: writers.count,
    migrations: migrations.length * rounds,
    faults: rounds,
    checkpoints,
  });
});

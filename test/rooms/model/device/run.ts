/** Runs the generated operations of one seed. */
import { deepStrictEqual } from 'node:assert';
import { SeededRandom } from '@odradek/simulator/testing/rooms';
import { KEYS } from './history.ts';
import { OPERATIONS, RICH_OPERATIONS, writeOnServer } from './operations.ts';
import { rest } from './rest.ts';
import { Site } from './site.ts';

const STEPS = 80;
/** Most steps begin before the device has finished with the last one. */
const PAUSES_MS = [0, 0, 3, 30, 300, 1200];

/** Added to a seed, it gives that run six times as many backups and restores. */
const MANY_RESTORES = 3_000_000_000;

/** Returns how often each operation and each check has run. Rejects with the operations and renders up to a failure. */
export async function runSeed(seed: number): Promise<Record<string, number>> {
  const random = new SeededRandom(seed % MANY_RESTORES, 'device');
  const site = new Site(seed % MANY_RESTORES, random);
  const { world, device, lines } = site;
  const operations = site.isRich ? RICH_OPERATIONS : OPERATIONS;
  const factorOf = (name: string): number =>
    seed >= MANY_RESTORES && name === 'backup or restore' ? 6 : 1;
  const names = Object.entries(operations).flatMap(([name, [weight]]) =>
    Array.from({ length: weight * factorOf(name) }, () => name),
  );
  try {
    await world.start();
    await writeOnServer({ site, random, tab: site.addTab() }, KEYS.length);
    await site.lead();
    for (let id = 1; id <= STEPS; id++) {
      const name = random.pick(names);
      const tab = random.pick(site.tabs);
      const at = lines.push(`#${id} ${name}`) - 1;
      const done = await operations[name]![1]({ site, tab, random });
      if (done === undefined) lines.splice(at, 1);
      if (done === undefined) continue;
      lines[at] += `: ${JSON.stringify(done)}`;
      site.add(name);
      await world.wait(random.pick(PAUSES_MS));
    }
    lines.push('online and rest');
    device.setOffline(false);
    await rest(site);
    const losses = device.errors.filter(({ errorName }) => errorName === 'RecordsLost');
    const expected = losses.slice(0, site.lossReportsMax);
    const errors = device.errors.filter((it) => !expected.includes(it));
    deepStrictEqual([world.violation, ...errors.map(String)], [undefined]);
    return site.counts;
  } catch (error) {
    const replay = `TEST_SEED=${seed} TEST_ROUNDS=1 npx vitest run --project system model/device/device`;
    throw new Error([...lines, (error as Error).message, `Replay: ${replay}`].join('\n'), {
      cause: error,
    });
  } finally {
    for (const { store } of world.servers) await store.close();
  }
}

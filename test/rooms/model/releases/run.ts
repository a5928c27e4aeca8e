/** Runs the operations of a seed on the model and on the product. It needs no test runner, so it can be bundled with planted bugs. */
import { SeededRandom } from '@odradek/simulator/testing/rooms';
import type { EarlierClient } from './device.ts';
import { OPERATIONS, questionOf, reload, serverWrites } from './operations.ts';
import { expectCleanStorage, expectEqual, expectPage, expectServer } from './readers.ts';
import { Site } from './site.ts';

const STEPS = 50;
const FIRST_WRITES = 14;
/** Before each attempt to compare. A page pauses before it connects again, and checks its unused copies later still. */
const WAITS_MS = [2500, 10_000, 40_000];

/** All that `counts` can have. */
export const ENTRIES: readonly string[] = [
  ...Object.keys(OPERATIONS),
  'answer of a page',
  'other page',
  'outdated page',
];

export interface RunOptions {
  readonly seed: number;
  readonly earlier?: EarlierClient;
  /** Gets how often each operation and each kind of comparison has run. */
  readonly counts?: Record<string, number>;
}

/** Readers may be late, but a frame with something hidden fails at once. */
async function agree(site: Site): Promise<string[]> {
  const online = site.devices.filter(({ isOnline }) => isOnline);
  for (let attempt = 0; ; attempt++) {
    await site.world.wait(WAITS_MS[attempt]!);
    expectEqual('violation', site.world.violation, undefined);
    try {
      for (const device of online) {
        expectEqual('connection', device.front.getSnapshot().connection, 'online');
        if (device.isCheckDue) await expectCleanStorage(site, device);
      }
      const compared = online.flatMap((device) => expectPage(site, device));
      for (const device of online) device.isCheckDue = false;
      return compared;
    } catch (error) {
      if (attempt === WAITS_MS.length - 1) throw error;
    }
  }
}

/** Rejects with the list of the operations if the two differ. */
export async function runSeed({ seed, earlier, counts = {} }: RunOptions): Promise<void> {
  const random = new SeededRandom(seed, 'releases');
  const site = new Site(seed, random, earlier);
  const { world, devices } = site;
  const names = Object.entries(OPERATIONS).flatMap(([name, [weight]]) =>
    Array.from({ length: weight }, () => name),
  );
  const lines: string[] = [];
  try {
    await site.start();
    const writes = await serverWrites({ site, device: devices[0]!, random, id: 0 }, FIRST_WRITES);
    lines.push(JSON.stringify(writes));
    for (const device of devices) await reload({ site, device, random, id: 0 });
    await agree(site);
    for (let id = 1; id <= STEPS; id++) {
      const device = random.pick(devices);
      const name = random.pick(names);
      lines.push(`#${id} ${name}, ${device.person.id}`);
      site.allowOnlyPresent();
      const done = await OPERATIONS[name]![1]({ site, device, random, id });
      const line = lines.pop();
      if (done === undefined) continue;
      lines.push(`${line}: ${JSON.stringify(done)}`);
      for (const entry of [name, ...(await agree(site))]) counts[entry] = (counts[entry] ?? 0) + 1;
      if (random.happens(0.3))
        await world.result(
          expectServer(site, device.person, questionOf(site, device.person, random)),
        );
    }
  } catch (error) {
    const replay = `TEST_SEED=${seed} TEST_ROUNDS=1 npx vitest run --project system model/releases`;
    (error as Error).message = [...lines, (error as Error).message, `Replay: ${replay}`].join('\n');
    throw error;
  } finally {
    for (const { store } of world.servers) await store.close();
  }
}

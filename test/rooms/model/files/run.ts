/** Runs the operations of a seed on the model and on the product. It needs no test runner, so it can be bundled with planted bugs. */
import { SeededRandom } from '@odradek/simulator/testing/rooms';
import { checkAll } from './checks.ts';
import { COURSES, ERASURES } from './erasures.ts';
import { EVENTS } from './events.ts';
import { ROOMS } from './model.ts';
import { ALL_LAYOUTS, Site } from './site.ts';
import { TRANSFERS } from './transfers.ts';
import { WRITES } from './writes.ts';

const STEPS = 50;
const FIRST_WRITES = 4;
const REST_MS = 500;
const OPERATIONS = { ...WRITES, ...TRANSFERS, ...ERASURES, ...EVENTS };

/** All that `counts` can have. */
export const ENTRIES: readonly string[] = [
  ...Object.keys({ ...OPERATIONS, ...ALL_LAYOUTS }),
  ...COURSES,
  ...['ready', 'pending', 'gone', 'hidden', 'collected'].map((it) => `${it} file`),
  ...['set', 'update', 'move'].map((it) => `accepted ${it}`),
  ...['upload', 'erased copy', 'hidden copy'].map((it) => `${it} of a device`),
  'erased copy of a device that reconnects',
  'refused reference',
  'offline write',
  'resumed upload',
  'shared store',
];

export interface RunOptions {
  readonly seed: number;
  /** Gets how often each operation and each kind of comparison has run. */
  readonly counts?: Record<string, number>;
  /** It is asked before each step. */
  readonly goesOn?: () => boolean;
}

/** Rejects with the list of the operations if the two differ. */
export async function runSeed({
  seed,
  counts = {},
  goesOn = () => true,
}: RunOptions): Promise<void> {
  const random = new SeededRandom(seed, 'files');
  const site = new Site(seed, counts);
  const { world } = site;
  const weighted = Object.entries(OPERATIONS).flatMap(([name, [weight]]) =>
    Array<string>(weight).fill(name),
  );
  const names = [
    ...Array<string>(FIRST_WRITES).fill('server code writes'),
    ...Array.from({ length: STEPS }, () => random.pick(weighted)),
    'unused files are collected',
    'is offline during an erasure',
  ];
  const lines: string[] = [site.layout];
  try {
    await world.start();
    await site.openDevices();
    for (const name of names) {
      if (!goesOn()) return;
      const device = random.pick(site.devices);
      const room = ROOMS[random.happens(0.7) ? 0 : 1]!;
      lines.push(`${Math.round(site.nowMs / 1000)} s, ${device.user}: ${name}`);
      const done = await OPERATIONS[name]![1]({ site, random, device, room });
      const line = lines.pop();
      if (done === undefined) continue;
      lines.push(`${line} ${done}`);
      await world.wait(REST_MS);
      const share = name in EVENTS || name in ERASURES ? 0.5 : 0.05;
      await checkAll(site, () => random.happens(share));
      site.count(name);
    }
    site.count(site.layout);
    if (site.sharesBlobs) site.count('shared store');
  } catch (cause) {
    const replay = `TEST_SEED=${seed} TEST_ROUNDS=1 npx vitest run --project system model/files/files`;
    throw new Error([...lines, String(cause), `Replay: ${replay}`].join('\n'), { cause });
  } finally {
    for (const { store } of world.servers) await store.close();
  }
}

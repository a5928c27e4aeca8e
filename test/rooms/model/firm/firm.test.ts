/** Compares queries, tables and views with their model (docs/internals/testing.md). */
import { SeededRandom } from '@odradek/simulator/testing/rooms';
import { beforeAll, describe, expect, it } from 'vitest';
import { storedData, type StoredFiles } from '../../../compatibility/stored-data.ts';
import { campaign } from '../../../support/campaign.ts';
import { ENGINES } from '../engines.ts';
import { FEATURES } from '../refinements.ts';
import { BUFFER_BYTES } from '../store-faults.ts';
import type { EarlierClient } from './device.ts';
import { OPERATIONS, SHARED_OPERATIONS, SPARE_IDS, burst } from './operations.ts';
import { broadQuestionOf, broadSieveOf, questionOf } from './questions.ts';
import {
  expectPage,
  expectPresence,
  expectServer,
  expectStoredAnswers,
  watchRenders,
} from './readers.ts';
import { SIEVE_FEATURES } from './sieves.ts';
import { Site } from './site.ts';

const IS_SHARED = process.env['TEST_SHARED'] === '1';
const { seeds, rounds, report } = campaign(IS_SHARED ? 'query-model-shared' : 'query-model', 3);
const [first, ...failed] = seeds;
const STRIDE = 100_003;
const STEPS = 50;
const FIRST_WRITES = 30;

/** Each must have been compared in each of these circumstances, in an answer that has rows. */
const KINDS = ['relations', 'search', 'totals', 'sieve'];
const CIRCUMSTANCES = [
  'edge',
  'under a view',
  'offline',
  'pending',
  'online',
  'other role',
  'erasure',
  'restore',
  'server code',
];
const OF_RELATIONS = [
  'parent',
  'children',
  'count',
  'second level',
  'limit of children, asc',
  'limit of children, desc',
];

const counts: Record<string, number> = {};
const add = (name: string, count = 1): unknown => (counts[name] = (counts[name] ?? 0) + count);

/** `RoomFront`, `RoomSession` and `topic` of c8019ccf, in one module. */
let earlier: EarlierClient;
beforeAll(async () => {
  const files = await storedData<StoredFiles>('rooms-client-c8019ccf');
  earlier = (await import(`data:text/javascript;base64,${files['client.mjs']}`)) as EarlierClient;
});

async function run(
  seed: number,
  isShared = IS_SHARED,
  wanted = process.env['TEST_ENGINE'],
  knownRefusals: ReadonlySet<number> = new Set(),
): Promise<void> {
  const operations = isShared ? SHARED_OPERATIONS : OPERATIONS;
  const names = Object.entries(operations).flatMap(([name, [weight]]) =>
    Array.from({ length: weight }, () => name),
  );
  const random = new SeededRandom(seed, 'firm');
  const drawn = random.pick(Object.keys(ENGINES));
  const engine = wanted ?? drawn;
  const newStorage = await ENGINES[engine]!();
  add(engine);
  const site = new Site(
    seed,
    random,
    { newStorage, memoryBytes: random.pick(BUFFER_BYTES) },
    earlier,
    isShared,
  );
  site.knownRefusals = knownRefusals;
  const { world, devices, outcomes } = site;
  const lines: string[] = [];
  try {
    await world.start();
    for (const device of devices) await device.load();
    watchRenders(site, devices[0]!);
    await burst({ site, device: devices[0]!, random, id: 2 * SPARE_IDS }, FIRST_WRITES);
    for (const device of devices.filter(({ isEarlier }) => !isEarlier))
      for (const make of [broadQuestionOf, broadSieveOf]) device.open(make(random));
    await site.settle();
    for (let id = 1; id <= STEPS + devices.length; id++) {
      const device = devices[id - STEPS - 1] ?? random.pick(devices);
      const name = id > STEPS ? 'online' : random.pick(names);
      lines.push(`#${id} ${name}, ${device.person.id}`);
      const done = await operations[name]![1]({ site, device, random, id });
      const line = lines.pop();
      if (done === undefined) continue;
      lines.push(`${line}: ${JSON.stringify(done)}`);
      add(name);
      await site.settle();
      if ([...site.refusedForReuse].some((it) => !knownRefusals.has(it)))
        return run(seed, isShared, wanted, new Set([...knownRefusals, ...site.refusedForReuse]));
      expect(world.violation).toBeUndefined();
      expect(outcomes.product).toEqual(outcomes.model);
      for (const each of devices)
        for (const features of expectPage(each)) {
          for (const it of [each.outbox.length > 0 ? 'predicted answers' : 'answers', ...features])
            add(it);
          const isOwn = name === 'online' || name === 'other role';
          const circumstances = [
            engine,
            !each.person.isOffice && 'under a view',
            each.outbox.length > 0 && 'pending',
            each.isOnline ? name !== 'offline' && (!isOwn || each === device) && name : 'offline',
          ].filter((it) => it && CIRCUMSTANCES.includes(it));
          for (const kind of KINDS.filter((it) => features.includes(it)))
            for (const it of [isShared ? 'shared' : 'alone', ...circumstances])
              add(`${kind}, ${it}`);
        }
      for (const each of devices) add('stored answers', expectStoredAnswers(each));
      if (name === 'restore' && (done as { reopened?: object }).reopened)
        add('reopened after a restore');
      if (isShared) await expectPresence(site);
      if (!random.happens(0.25)) continue;
      const question = random.pick([questionOf, questionOf, broadQuestionOf, broadSieveOf])(random);
      for (const it of await world.result(expectServer(site, question, device.person)))
        if (KINDS.includes(it)) add(`${it}, server code`);
    }
  } catch (error) {
    const replay = `${isShared ? 'TEST_SHARED=1 ' : ''}TEST_ENGINE=${engine} TEST_SEED=${seed} TEST_ROUNDS=1 npx vitest run --project system model/firm`;
    // After a violation each wait ends at once, so the error may be only its result.
    if (world.violation !== undefined) lines.push(world.violation);
    (error as Error).message = [...lines, (error as Error).message, `Replay: ${replay}`].join('\n');
    throw error;
  } finally {
    for (const { store } of world.servers) await store.close();
  }
}

describe('queries, tables and views agree with their model', () => {
  const next = Array.from({ length: rounds }, (_, round) => first! + round * STRIDE);
  it.each([...next, ...failed])('with seed %i', (seed) => run(seed));

  it.each([
    ['alone', OPERATIONS, false],
    ['shared', SHARED_OPERATIONS, true],
  ])(
    'until each operation has run, and answers were compared: %s',
    async (layout, operations, isShared) => {
      const missing = (): string[] =>
        [
          ...Object.keys(operations),
          ...FEATURES,
          ...OF_RELATIONS,
          ...SIEVE_FEATURES,
          ...KINDS.flatMap((kind) => [layout, ...CIRCUMSTANCES].map((it) => `${kind}, ${it}`)),
          ...Object.keys(ENGINES),
          'answers',
          'predicted answers',
          'stored answers',
          'reopened after a restore',
        ].filter((name) => !counts[name]);
      for (let seed = 1; seed <= 20 && missing().length > 0; seed++) {
        const engine = missing().some((it) => it.endsWith('edge')) ? 'edge' : undefined;
        await run(seed, isShared, engine);
      }
      expect(missing()).toEqual([]);
      if (isShared) report(counts);
    },
  );
});

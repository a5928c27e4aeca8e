/** Compares the product with the model of a room (docs/internals/testing.md). With TEST_TRACE=1 it prints the servers' logs. */
import type { TraceLine } from '@odradek/simulator';
import { describe, expect, it } from 'vitest';
import { campaign } from '../../support/campaign.ts';
import { ENGINES } from './engines.ts';
import { ENTRIES, SHARED_ENTRIES, runSeed } from './run.ts';
import { STORE_ENTRIES } from './store-faults.ts';

const IS_SHARED = process.env['TEST_SHARED'] === '1';
const { seeds, rounds, report } = campaign(IS_SHARED ? 'room-model-shared' : 'room-model', 1);
const only = process.env['TEST_STEPS']?.split(',').map(Number);
/** The seeds after the first have failed before, each by itself. */
const [first, ...failed] = seeds;
/** Five seeds from this one reach all entries. After a change of the tables it takes more. */
const FIRST_COVERING = 1120;
/** A short run with each fault of the stores. */
const WITH_ALL_FAULTS = 35_829;
/** Two short runs with all troubles of servers that share the partitions. */
const FIRST_SHARED = 100_176;
const COVERING_MAX = 200;

/** The turns of a campaign have consecutive seeds, and must not share their rounds. */
const STRIDE = 100_003;

const print =
  process.env['TEST_TRACE'] === '1'
    ? ({ atMs, source, text }: TraceLine) =>
        void process.stdout.write(`${atMs.toFixed(1)} ${source}: ${text}\n`)
    : undefined;

type Counts = Map<string, number>;

async function check(
  seed: number,
  counts: Counts,
  name?: string,
  isShared = IS_SHARED,
): Promise<void> {
  const engine = name === undefined ? undefined : { name, newStorage: await ENGINES[name]!() };
  const failure = await runSeed({
    seed,
    isShared,
    engine,
    only,
    counts,
    print,
    reopens: true,
    shrinks: only === undefined,
    onFirstFailure: (text) => void (only ?? process.stdout.write(`Shrinking: ${text}\n`)),
  });
  if (failure !== undefined) expect.unreachable(failure.report);
}

async function cover(
  entries: readonly string[],
  from: number,
  counts: Counts,
  engine?: string,
  isShared?: boolean,
): Promise<void> {
  const missing = (): string[] => entries.filter((entry) => !counts.has(entry));
  for (let seed = from; missing().length > 0 && seed <= from + COVERING_MAX; seed++)
    await check(seed, counts, engine, isShared);
  expect(missing()).toEqual([]);
}

describe('every reader agrees with the model of a room', () => {
  const counts: Counts = new Map();
  const engines = Object.keys(ENGINES);
  /** A quarter of the seeds has no faults of the stores. */
  const engineOf = (seed: number): string | undefined =>
    process.env['TEST_ENGINE'] ?? (only ? undefined : engines[seed % (engines.length + 1)]);

  const next = Array.from({ length: only ? 1 : rounds }, (_, round) => first! + round * STRIDE);
  it.each([...next, ...failed])('with seed %i', (seed) => check(seed, counts, engineOf(seed)));
  if (only !== undefined) return;

  it('until servers that share the partitions have had each trouble', async () => {
    const entries = [...SHARED_ENTRIES, 'lost right'];
    await cover(entries, FIRST_SHARED, IS_SHARED ? counts : new Map(), undefined, true);
    if (IS_SHARED) report({ runs: rounds, operations: counts.get('operations')! });
  });
  if (IS_SHARED) return;

  it('until each entry of the tables has run', async () => {
    await cover(ENTRIES, FIRST_COVERING, counts);
    report({ runs: rounds, operations: counts.get('operations')! });
  });

  it.each(engines)('until the engine "%s" has had each fault', (engine) =>
    cover(STORE_ENTRIES, WITH_ALL_FAULTS, new Map(), engine),
  );
});

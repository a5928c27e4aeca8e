/**
 * Compares writes across restores with their model (docs/internals/testing.md), which must also find the bugs of
 * packages/simulator/src/known-bugs/restores.ts. One bundle serves both, because it costs more than the runs.
 */
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { RESTORE_BUGS, loadWithKnownBugs } from '../../../../scripts/known-bugs.mjs';
import { storedData, type StoredFiles } from '../../../compatibility/stored-data.ts';
import { campaign } from '../../../support/campaign.ts';
import type { EarlierClient } from '../releases/device.ts';
import { DELETION_ENTRIES } from './deletions.ts';
import { RETRY_ENTRIES } from './retries.ts';
import { REUSE_ENTRIES } from './reuses.ts';
import type * as run from './run.ts';

const { seeds, rounds, report } = campaign('restore-model', 1);
const [first, ...failed] = seeds;
const STRIDE = 100_003;
const SEEDS_MAX = 60;
const SEARCH_MS = 600_000;

const counts: Record<string, number> = {};
let model: typeof run;
let earlier: EarlierClient;
/** The seeds that have passed without a bug. */
const sound = new Set<number>();

async function runEach(options: run.RunOptions): Promise<void> {
  await model.runSeed(options);
  await model.runSeed({ ...options, hasCancels: true });
  await model.runSeed({ ...options, hasDeletions: true });
}

async function runWithoutBug(seed: number): Promise<void> {
  if (!sound.has(seed)) await runEach({ seed, earlier, counts });
  sound.add(seed);
}

beforeAll(async () => {
  const files = await storedData<StoredFiles>('rooms-client-2050c415');
  earlier = (await import(`data:text/javascript;base64,${files['client.mjs']}`)) as EarlierClient;
  const names = RESTORE_BUGS.map(({ name }) => name);
  [model] = await loadWithKnownBugs<[typeof run]>(['test/rooms/model/restores/run.ts'], names);
});
afterEach(() => void vi.unstubAllGlobals());

describe('writes keep their promises across restores', () => {
  const next = Array.from({ length: rounds }, (_, round) => first! + round * STRIDE);
  const ofBugs = new Set(RESTORE_BUGS.map(({ seed }) => seed));
  it.each([...next, ...failed, ...ofBugs])('with seed %i', runWithoutBug);
  it.each([...next, ...failed])('if the state topic stays, with seed %i', (seed) =>
    model.runSeed({ seed, earlier, isTopicAlone: true }),
  );
  it.each([...next, ...failed])('if users resend and cancel too late, with seed %i', (seed) =>
    model.runSeed({ seed, earlier, counts, hasRetries: true }),
  );

  it.each([...next, ...failed])('if a user reuses keys, with seed %i', (seed) =>
    model.runSeed({ seed, earlier, counts, hasReuses: true }),
  );

  it('until each kind of page has written on a row whose key was reused', async () => {
    const missing = (): string[] => REUSE_ENTRIES.filter((name) => !counts[name]);
    for (let seed = 1; seed <= SEEDS_MAX && missing().length > 0; seed++)
      await model.runSeed({ seed, earlier, counts, hasReuses: true });
    expect(missing()).toEqual([]);
  });

  it('until a restore has brought back a deleted note that is hidden', async () => {
    const missing = (): string[] => DELETION_ENTRIES.filter((name) => !counts[name]);
    for (let seed = 1; seed <= SEEDS_MAX && missing().length > 0; seed++)
      await model.runSeed({ seed, earlier, counts, hasDeletions: true });
    expect(missing()).toEqual([]);
  });

  it('until users have resent and cancelled in each way', async () => {
    const missing = (): string[] => RETRY_ENTRIES.filter((name) => !counts[name]);
    for (let seed = 1; seed <= SEEDS_MAX && missing().length > 0; seed++)
      await model.runSeed({ seed, earlier, counts, hasRetries: true });
    expect(missing()).toEqual([]);
  });

  it('until each operation has run, and each kind of page has had secrets stored and refused', async () => {
    const missing = (): string[] => model.ENTRIES.filter((name) => !counts[name]);
    for (let seed = 1; seed <= SEEDS_MAX && missing().length > 0; seed++) await runWithoutBug(seed);
    expect(missing()).toEqual([]);
    report(counts);
  });
});

it.each(RESTORE_BUGS)(
  'the model finds $name',
  { timeout: SEARCH_MS },
  async ({ name, seed: firstSeed }) => {
    const passes = (seed: number): Promise<boolean> =>
      runEach({ seed, earlier }).then(
        () => true,
        () => false,
      );
    vi.stubGlobal('plantedBug', name);
    let seed = firstSeed;
    while (seed < firstSeed + SEEDS_MAX && (await passes(seed))) seed++;
    expect(seed).toBeLessThan(firstSeed + SEEDS_MAX);
    if (seed > firstSeed) process.stdout.write(`To save time, give ${name} the seed ${seed}.\n`);
    vi.unstubAllGlobals();
    await runWithoutBug(seed);
  },
);

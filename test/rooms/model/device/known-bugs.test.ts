/** Checks that generated operations find the bugs of packages/simulator/src/known-bugs/devices.ts. */
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { DEVICE_BUGS, loadWithKnownBugs } from '../../../../scripts/known-bugs.mjs';
import type * as run from './run.ts';

const SEEDS_MAX = 500;
const SEARCH_MS = 900_000;

describe('the comparison with the history of the rows', () => {
  let runSeed: typeof run.runSeed;
  const passes = (seed: number): Promise<boolean> =>
    runSeed(seed).then(
      () => true,
      () => false,
    );

  beforeAll(async () => {
    const names = DEVICE_BUGS.map(({ name }) => name);
    [{ runSeed }] = await loadWithKnownBugs<[typeof run]>(
      ['test/rooms/model/device/run.ts'],
      names,
    );
  });
  afterEach(() => void vi.unstubAllGlobals());

  it.each(DEVICE_BUGS)('finds $name', { timeout: SEARCH_MS }, async ({ name, seed: first }) => {
    vi.stubGlobal('plantedBug', name);
    let seed = first;
    while (seed < first + SEEDS_MAX && (await passes(seed))) seed++;
    expect(seed).toBeLessThan(first + SEEDS_MAX);
    if (seed > first) process.stdout.write(`To save time, give ${name} the seed ${seed}.\n`);
    vi.unstubAllGlobals();
    await runSeed(seed);
  });
});

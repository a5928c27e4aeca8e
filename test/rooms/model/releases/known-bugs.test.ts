/** Checks that generated releases find the bugs of packages/simulator/src/known-bugs/releases.ts. */
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { RELEASE_BUGS, loadWithKnownBugs } from '../../../../scripts/known-bugs.mjs';
import type * as run from './run.ts';

const SEEDS_MAX = 60;
const SEARCH_MS = 600_000;

describe('the comparison with the model of releases', () => {
  let runSeed: typeof run.runSeed;
  const passes = (seed: number): Promise<boolean> =>
    runSeed({ seed }).then(
      () => true,
      () => false,
    );
  /** The seeds that have passed without a bug. */
  const sound = new Set<number>();

  beforeAll(async () => {
    const names = RELEASE_BUGS.map(({ name }) => name);
    [{ runSeed }] = await loadWithKnownBugs<[typeof run]>(
      ['test/rooms/model/releases/run.ts'],
      names,
    );
  });
  afterEach(() => void vi.unstubAllGlobals());

  it.each(RELEASE_BUGS)('finds $name', { timeout: SEARCH_MS }, async ({ name, seed: first }) => {
    vi.stubGlobal('plantedBug', name);
    let seed = first;
    while (seed < first + SEEDS_MAX && (await passes(seed))) seed++;
    expect(seed).toBeLessThan(first + SEEDS_MAX);
    if (seed > first) process.stdout.write(`To save time, give ${name} the seed ${seed}.\n`);
    vi.unstubAllGlobals();
    if (!sound.has(seed)) await runSeed({ seed });
    sound.add(seed);
  });
});

/** Checks that each bug of packages/simulator/src/known-bugs/files.ts breaks the promise that its name has. */
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { FILE_BUGS, loadWithKnownBugs } from '../../../../scripts/known-bugs.mjs';
import { PROMISES } from './checks.ts';
import type * as run from './run.ts';

const SEEDS_MAX = 60;
const SEARCH_MS = 600_000;

describe('the comparison with the model of files', () => {
  let runSeed: typeof run.runSeed;

  beforeAll(async () => {
    const names = FILE_BUGS.map(({ name }) => name);
    [{ runSeed }] = await loadWithKnownBugs<[typeof run]>(['test/rooms/model/files/run.ts'], names);
  });
  afterEach(() => void vi.unstubAllGlobals());

  it.each(FILE_BUGS)('finds $name', { timeout: SEARCH_MS }, async ({ name, seed: first }) => {
    const promise = PROMISES[name.split('.')[1] as keyof typeof PROMISES];
    let steps = 0;
    const finds = (seed: number): Promise<boolean> => {
      steps = 0;
      return runSeed({ seed, goesOn: () => ++steps > 0 }).then(
        () => false,
        (error: Error) => error.message.includes(`Broken: ${promise}`),
      );
    };
    vi.stubGlobal('plantedBug', name);
    let seed = first;
    while (seed < first + SEEDS_MAX && !(await finds(seed))) seed++;
    expect(seed).toBeLessThan(first + SEEDS_MAX);
    if (seed > first) process.stdout.write(`To save time, give ${name} the seed ${seed}.\n`);
    vi.unstubAllGlobals();
    // The same steps must pass without the bug.
    await runSeed({ seed, goesOn: () => steps-- > 0 });
  });
});

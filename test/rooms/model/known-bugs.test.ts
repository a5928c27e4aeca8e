/** Checks that generated operations find the bugs of packages/simulator/src/known-bugs/rooms.ts. */
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { ROOM_BUGS, loadWithKnownBugs } from '../../../scripts/known-bugs.mjs';
import type * as run from './run.ts';

/** Without its recorded seed, the rarest bug can take more than a hundred. */
const SEEDS_MAX = 500;
const SEARCH_MS = 900_000;

describe('the comparison with the model of a room', () => {
  let runSeed: typeof run.runSeed;
  beforeAll(async () => {
    const names = ROOM_BUGS.map(({ name }) => name);
    [{ runSeed }] = await loadWithKnownBugs<[typeof run]>(['test/rooms/model/run.ts'], names);
  });
  afterEach(() => void vi.unstubAllGlobals());

  it.each(ROOM_BUGS)(
    'finds $name',
    { timeout: SEARCH_MS },
    async ({ name, seed: first, needsStoreFaults, isShared = false }) => {
      const engine = needsStoreFaults && { name: 'memory' };
      vi.stubGlobal('plantedBug', name);
      for (let seed = first; seed < first + SEEDS_MAX; seed++) {
        const failure = await runSeed({ seed, engine, isShared, shrinks: false });
        if (failure === undefined) continue;
        if (seed > first) process.stdout.write(`To save time, give ${name} the seed ${seed}.\n`);
        vi.unstubAllGlobals();
        const withoutBug = await runSeed({
          seed,
          engine,
          isShared,
          shrinks: false,
          only: failure.steps,
        });
        return expect(withoutBug?.report).toBeUndefined();
      }
      expect.unreachable(`none of ${SEEDS_MAX} seeds finds it`);
    },
  );

  it('shrinks a failure to a few operations, which fail again by themselves', async () => {
    const { name, seed } = ROOM_BUGS.find((bug) => bug.name === 'rooms.idByOffset')!;
    vi.stubGlobal('plantedBug', name);
    let failure: run.Failure | undefined;
    for (let next = seed; failure === undefined && next < seed + SEEDS_MAX; next++)
      failure = await runSeed({ seed: next, shrinks: true });
    const { steps, report } = failure!;
    expect(steps.length).toBeLessThanOrEqual(4);
    expect(report).toMatch(/restore: .*has two ids.*TEST_STEPS=/s);
    expect(await runSeed({ seed: failure!.seed, shrinks: false, only: steps })).toEqual(failure);
  });
});

/**
 * Runs the simulation of rooms under faults. Two of three runs have mutations, and one of these also changes the app's version.
 * With TEST_TRACE=1 it prints what happens.
 */
import { LAYOUTS, simulateRooms } from '@odradek/simulator/rooms';
import { hostJobs } from '@odradek/simulator/testing';
import { describe, expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';

const SECONDS = 40;
const { seeds, rounds, report } = campaign('rooms', 3);

const print =
  process.env['TEST_TRACE'] === '1'
    ? ({ atMs, source, text }: { atMs: number; source: string; text: string }) =>
        void process.stdout.write(`${atMs.toFixed(1)} ${source}: ${text}\n`)
    : undefined;

/** The seeds after the first have failed before, each by itself. */
const [first, ...failed] = seeds;

const layouts = Object.keys(LAYOUTS) as (keyof typeof LAYOUTS)[];

describe.each(layouts)('rooms under faults, in %s', (layout) => {
  it.each([...Array.from({ length: rounds }, (_, round) => first! + round), ...failed])(
    'keep every rule with seed %i',
    async (seed) => {
      const hasDeploys = !failed.includes(seed) && (seed - first!) % 3 === 2;
      const hasMutations = !failed.includes(seed) && (seed - first!) % 3 > 0;
      const { violation, counts } = await simulateRooms({
        seed,
        layout,
        hasDeploys,
        hasMutations,
        seconds: SECONDS,
        jobs: hostJobs(),
        print,
      });
      expect(violation).toBeUndefined();
      expect(counts.written).toBeGreaterThan(0);
      expect(counts.replaced > 0).toBe(hasDeploys);
      expect(counts.drawn > 0).toBe(hasMutations);
      expect(counts.directTerms > 0).toBe(layout !== 'gateways');
      report({ runs: 1, ...counts });
    },
  );
});

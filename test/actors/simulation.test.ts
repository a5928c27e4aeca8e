/** Moves money between durable actors in the simulator, under faults. With TEST_TRACE=1 it prints what happens. */
import type { TraceLine } from '@odradek/simulator';
import * as actors from '@odradek/simulator/actors';
import { hostJobs } from '@odradek/simulator/testing';
import { describe, expect, it } from 'vitest';
import { loadWithKnownBugs } from '../../scripts/known-bugs.mjs';
import { campaign } from '../support/campaign.ts';

const { seeds, rounds, report } = campaign('actors', 1);
const isCampaign = rounds > 1;
const SECONDS = isCampaign ? 40 : 10;
/** The search begins with a seed that has found the bugs, so it is usually short. */
const [FIRST_SEED, LAST_SEED] = [3, 40];

const print =
  process.env['TEST_TRACE'] === '1'
    ? ({ atMs, source, text }: TraceLine) =>
        void process.stdout.write(`${atMs.toFixed(1)} ${source}: ${text}\n`)
    : undefined;

describe.each(seeds)('a thousand accounts under faults, from seed %i', (first) => {
  it.each(Array.from({ length: rounds }, (_, round) => first + round))(
    'pass the audit with seed %i',
    async (seed) => {
      const { violation, counts } = await actors.simulateActors({
        seed,
        seconds: SECONDS,
        ballastBytes: isCampaign && seed % 5 === 0 ? 16_000 : 0,
        jobs: hostJobs(),
        print,
      });
      expect(violation).toBeUndefined();
      expect(counts.transfers).toBeGreaterThan(0);
      report({ runs: 1, ...counts });
    },
  );
});

describe('the audit', () => {
  it.each<readonly [string, RegExp]>([
    ['actors.noFencing', /the sum has grown|was \w+ \d times/],
    ['actors.noTransaction', /the sum has grown|was \w+ \d times|was never credited/],
    ...(isCampaign
      ? ([
          ['actors.earlyEffect', /a step that was not stored/],
          ['actors.noKeys', /was taken \d times/],
          ['actors.noWaiting', /was never (taken|credited)|steps that its account does not have/],
        ] as const)
      : []),
  ])('fails with %s', async (bug, finding) => {
    const [{ simulateActors }] = await loadWithKnownBugs<[typeof actors]>(
      ['packages/simulator/src/actors/index.ts'],
      [bug],
    );
    const violations: (string | undefined)[] = [];
    for (let seed = FIRST_SEED; seed <= LAST_SEED && !finding.test(violations.join()); seed++)
      violations.push((await simulateActors({ seed, seconds: 4, jobs: hostJobs() })).violation);
    expect(violations.join()).toMatch(finding);
  });
});

/** Compares each render of a device's queries with the history of their rows (docs/internals/testing.md). */
import { describe, expect, it } from 'vitest';
import { campaign } from '../../../support/campaign.ts';
import { FEATURES } from '../refinements.ts';
import { RICH_OPERATIONS } from './operations.ts';
import { runSeed } from './run.ts';
import { FIRST_RICH_SEED } from './site.ts';

const { seeds, rounds, report } = campaign('device-model', 3);
const [first, ...failed] = seeds;
const STRIDE = 100_003;

const counts: Record<string, number> = {};

async function run(seed: number): Promise<void> {
  for (const [name, count] of Object.entries(await runSeed(seed)))
    counts[name] = (counts[name] ?? 0) + count;
}

describe('the queries of a device are right, and never go back', () => {
  const next = Array.from({ length: rounds }, (_, round) => first! + round * STRIDE);
  it.each([...next, ...failed])('with seed %i', (seed) => run(seed));

  it('until each operation and each check has run', async () => {
    const missing = (): string[] =>
      [...Object.keys(RICH_OPERATIONS), ...FEATURES, 'exact answers', 'stored rows found'].filter(
        (name) => !counts[name],
      );
    for (let seed = 1; seed <= 20 && missing().length > 0; seed++)
      await run(FIRST_RICH_SEED + seed);
    expect(missing()).toEqual([]);
    report(counts);
  });
});

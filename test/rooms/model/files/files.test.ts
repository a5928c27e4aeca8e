/** Compares the rights and the life cycle of files with their model (docs/internals/testing.md). */
import { describe, expect, it } from 'vitest';
import { campaign } from '../../../support/campaign.ts';
import { ENTRIES, runSeed } from './run.ts';

const { seeds, rounds, report } = campaign('file-model', 2);
const [first, ...failed] = seeds;
const STRIDE = 100_003;
const SEEDS_MAX = 30;

const counts: Record<string, number> = {};

describe('files agree with their model', () => {
  const next = Array.from({ length: rounds }, (_, round) => first! + round * STRIDE);
  it.each([...next, ...failed])('with seed %i', (seed) => runSeed({ seed, counts }));

  it('until each operation and each comparison has run', async () => {
    const missing = (): string[] => ENTRIES.filter((name) => !counts[name]);
    for (let seed = 1; seed <= SEEDS_MAX && missing().length > 0; seed++)
      await runSeed({ seed, counts });
    expect(missing()).toEqual([]);
    report(counts);
  });
});

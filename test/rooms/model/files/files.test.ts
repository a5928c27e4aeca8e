/** Compares the rights and the life cycle of files with their model (docs/internals/testing.md). */
import { describe, expect, it } from 'vitest';
import { campaign } from '../../../support/campaign.ts';
import { ENTRIES, runSeed } from './run.ts';

const { seeds, rounds, report } = campaign('file-model', 1);
const [first, ...failed] = seeds;
const STRIDE = 100_003;
/** Together these have run everything. The others are for a changed generator. */
const BROAD_SEEDS = [1002, 1008, 1012, 1013, 1019, 1020];
const SPARE_SEEDS = Array.from({ length: 30 }, (_, at) => at + 1);
const SEARCH_MS = 600_000;

const counts: Record<string, number> = {};

describe('files agree with their model', () => {
  const next = Array.from({ length: rounds }, (_, round) => first! + round * STRIDE);
  it.each([...next, ...failed])('with seed %i', (seed) => runSeed({ seed, counts }));

  it('until each operation and each comparison has run', { timeout: SEARCH_MS }, async () => {
    const missing = (): string[] => ENTRIES.filter((name) => !counts[name]);
    for (const seed of [...BROAD_SEEDS, ...SPARE_SEEDS])
      if (missing().length > 0) await runSeed({ seed, counts });
    expect(missing()).toEqual([]);
    report(counts);
  });
});

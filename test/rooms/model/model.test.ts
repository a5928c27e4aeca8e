/** Compares the product with the model of a room (docs/internals/testing.md). With TEST_TRACE=1 it prints the servers' logs. */
import type { TraceLine } from '@odradek/simulator';
import { describe, expect, it } from 'vitest';
import { campaign } from '../../support/campaign.ts';
import { ENTRIES, runSeed } from './run.ts';

const { seeds, rounds, report } = campaign('room-model', 1);
const only = process.env['TEST_STEPS']?.split(',').map(Number);
/** The seeds after the first have failed before, each by itself. */
const [first, ...failed] = seeds;
/** The first five of these seeds reach all entries. After a change of the tables it takes more. */
const [FIRST_COVERING, LAST_COVERING] = [1120, 1320];

/** The turns of a campaign have consecutive seeds, and must not share their rounds. */
const STRIDE = 100_003;

const print =
  process.env['TEST_TRACE'] === '1'
    ? ({ atMs, source, text }: TraceLine) =>
        void process.stdout.write(`${atMs.toFixed(1)} ${source}: ${text}\n`)
    : undefined;

describe('every reader agrees with the model of a room', () => {
  const counts = new Map<string, number>();
  async function check(seed: number): Promise<void> {
    const failure = await runSeed({ seed, only, counts, print, shrinks: only === undefined });
    if (failure !== undefined) expect.unreachable(failure.report);
  }

  const next = Array.from({ length: only ? 1 : rounds }, (_, round) => first! + round * STRIDE);
  it.each([...next, ...failed])('with seed %i', check);

  if (only === undefined)
    it('until each entry of the tables has run', async () => {
      const missing = (): string[] => ENTRIES.filter((entry) => !counts.has(entry));
      for (let seed = FIRST_COVERING; missing().length > 0 && seed <= LAST_COVERING; seed++)
        await check(seed);
      expect(missing()).toEqual([]);
      report({ runs: rounds, operations: counts.get('operations')! });
    });
});

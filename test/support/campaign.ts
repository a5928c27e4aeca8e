/**
 * Chooses the seeds and the number of rounds for a randomized test. A suite uses one fixed seed, plus all
 * seeds that have made the test fail before (test/failed-seeds.json). It runs a few rounds with
 * each seed. `npm run campaign` repeats the test with new seeds, for as long as you choose (docs/internals/testing.md).
 */
import { appendFileSync } from 'node:fs';
import failedSeeds from '../failed-seeds.json' with { type: 'json' };

export interface Campaign {
  readonly seeds: readonly number[];
  readonly rounds: number;
  /** Reports numbers about this run, such as the number of kills. The campaign adds up the numbers of all its runs. */
  report(figures: Readonly<Record<string, number>>): void;
}

/** `rounds` is the number of rounds that a suite runs with each seed. */
export const campaign = (name: string, rounds: number): Campaign => ({
  seeds: seedsOf(name),
  rounds: Number(process.env['TEST_ROUNDS'] ?? rounds),
  report(figures) {
    process.stdout.write(`${name}: ${JSON.stringify(figures)}\n`);
    const file = process.env['TEST_FIGURES'];
    if (file !== undefined) appendFileSync(file, `${JSON.stringify(figures)}\n`);
  },
});

const seedsOf = (name: string): readonly number[] => {
  const given = process.env['TEST_SEED'];
  if (given !== undefined) return [Number(given)];
  const failed: Readonly<Record<string, readonly number[]>> = failedSeeds;
  return [...new Set([Number(process.env['FIXED_SEED']), ...(failed[name] ?? [])])];
};

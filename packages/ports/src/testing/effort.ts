/**
 * Decides how many random cases a unit test tries, and with which seeds. By default a test tries only a few cases.
 * Environment variables control the choice (docs/internals/testing.md):
 *
 * - FIXED_SEED is the default seed.
 * - TEST_SEED overrides that seed, to repeat the cases of an earlier run.
 * - TEST_ROUNDS raises the number of cases. `npm run campaign` sets it.
 */
const env = (): Readonly<Record<string, string | undefined>> =>
  typeof process === 'undefined' ? {} : process.env;
const firstSeed = (): number => Number(env()['TEST_SEED'] ?? env()['FIXED_SEED'] ?? 1);

/**
 * Returns `few` consecutive seeds, or TEST_ROUNDS of them if that is set. Adds the seeds that have failed before
 * (FAILED_SEEDS), unless TEST_SEED is set.
 */
export const seeds = (few: number): readonly number[] => {
  const { TEST_SEED, TEST_ROUNDS, FAILED_SEEDS = '' } = env();
  const next = Array.from({ length: Number(TEST_ROUNDS ?? few) }, (_, at) => firstSeed() + at);
  if (TEST_SEED !== undefined || FAILED_SEEDS === '') return next;
  return [...new Set([...next, ...FAILED_SEEDS.split(',').map(Number)])];
};

/** How many cases to try if they are cheap: `few`, or TEST_ROUNDS if that is more. */
export const runs = (few: number): number => Math.max(few, Number(env()['TEST_ROUNDS'] ?? 0));

/** Which cases of a list to try: every `step`-th, beginning at the index `first`. All cases if TEST_ROUNDS is set. */
export function everyNth(step: number): { readonly first: number; readonly step: number } {
  return env()['TEST_ROUNDS'] === undefined
    ? { first: firstSeed() % step, step }
    : { first: 0, step: 1 };
}

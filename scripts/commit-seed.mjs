// Derives the random seed of a test run from the hash of the current git commit, so that the same commit is tested with
// the same seed on every machine. Tests use this seed unless the environment variable TEST_SEED gives another.
import { spawnSync } from 'node:child_process';
import { root } from './tree.mjs';

/** Used outside of a git checkout. */
const SEED_WITHOUT_COMMIT = 1;
const HEX_DIGITS = 7;

export function commitSeed() {
  const { stdout } = spawnSync('git', ['rev-parse', 'HEAD'], { cwd: root, encoding: 'utf8' });
  const seed = Number.parseInt((stdout ?? '').slice(0, HEX_DIGITS), 16);
  return Number.isNaN(seed) ? SEED_WITHOUT_COMMIT : seed;
}

/**
 * Chooses `count` of the test cases for `npm test`. The choice depends on the commit. In a campaign, which sets
 * TEST_ROUNDS, all test cases are chosen.
 */
export function chosenByCommit(cases, count, seed = Number(process.env.COMMIT_SEED)) {
  if (process.env.TEST_ROUNDS !== undefined || count >= cases.length) return cases;
  const step = Math.floor(cases.length / count);
  return Array.from({ length: count }, (_, at) => cases[(seed + at * step) % cases.length]);
}

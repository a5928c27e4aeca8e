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

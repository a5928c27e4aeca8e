/**
 * Tests that the simulation of the metadata quorum finds known bugs. Each test loads the source code with one bug
 * added, and runs simulations until a simulation violates an invariant. The source files on disk do not change.
 */
import { describe, expect, it } from 'vitest';
import { KNOWN_BUGS, loadWithKnownBugs } from '../../../../scripts/known-bugs.mjs';
import type * as Checker from '../testing/invariant-checker.ts';
import type * as Simulation from '../testing/simulation-run.ts';

const SEEDS_MAX = Number(process.env['TEST_ROUNDS'] ?? 80);

/** For each bug, a seed that finds it. If a change makes that seed miss the bug, the test tries the following seeds. */
const FIRST_SEEDS: Readonly<Record<string, number>> =
  process.env['TEST_ROUNDS'] === undefined
    ? {
        'quorum.lostVote': 74,
        'quorum.forgottenDirectoryId': 43,
        'quorum.ackBeforeFlush': 3,
        'quorum.truncateToHighWatermark': 14,
        'quorum.leaderWithoutCheckQuorum': 4,
        'quorum.unconfirmedReadIndex': 7,
      }
    : {};

/** The first seed that finds the bug, and the rule that it breaks. */
async function search(bug: string): Promise<string | undefined> {
  const [{ runSimulation }, { Violation }] = await loadWithKnownBugs<
    [typeof Simulation, typeof Checker]
  >(
    [
      'packages/quorum/src/testing/simulation-run.ts',
      'packages/quorum/src/testing/invariant-checker.ts',
    ],
    [bug],
  );
  const first = FIRST_SEEDS[bug] ?? 1;
  for (let seed = first; seed < first + SEEDS_MAX; seed++) {
    try {
      await runSimulation({ seed });
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      return error.message;
    }
  }
  return undefined;
}

describe('the simulation of a quorum finds the known bug', () => {
  const bugs = KNOWN_BUGS.map(({ name }) => name).filter((name) => name.startsWith('quorum.'));
  it.each(bugs)(
    '%s',
    async (bug) => {
      const found = await search(bug);
      if (process.env['TEST_TRACE']) process.stdout.write(`${bug}: ${found}\n`);
      expect(found).toBeDefined();
    },
    600_000,
  );
});

import { describe, expect, it } from 'vitest';
import { loadWithKnownBugs } from '../../../scripts/known-bugs.mjs';
import type * as Simulator from './index.ts';
import { KNOWN_BUGS } from './known-bugs/index.ts';
import { hostJobs } from './testing/host-jobs.ts';

/** A search that would be long begins with a seed that has found the bug. */
const FIRST_SEEDS: Readonly<Record<string, number>> = {
  forgetProducerStateOnRestart: 18,
  'replication.startWithinBatch': 3,
};

describe('a simulation', () => {
  // These faults show each bug within seconds. The campaign `known-bugs` searches for all known bugs, with all kinds of
  // faults.
  const bugs = [
    ['acknowledgeBeforeFlush', 'each', ['powerCut']],
    ['forgetProducerStateOnRestart', 'each', ['kill']],
    ['truncateTornTailTooFar', 'each', ['powerCut']],
    ['highWatermarkAheadOfFlush', 'each', ['powerCut']],
    ['replication.truncateToHighWatermark', 'one', ['kill', 'powerCut']],
    ['replication.startWithinBatch', 'one', ['emptyDisk']],
    ['share.finishedMessagesForgotten', 'each', ['kill']],
    // This one shows without faults.
    ['coordinator.partitionNotReleased', 'each', ['clientKill']],
  ] as const;
  it.each(bugs)('finds the known bug %s', async (bug, shape, faults) => {
    const [{ formatFailure, simulate }] = await loadWithKnownBugs<[typeof Simulator]>(
      ['packages/simulator/src/index.ts'],
      [bug],
    );
    const { queues, groupProtocol } = KNOWN_BUGS.find(({ name }) => name === bug)!;
    const first = FIRST_SEEDS[bug] ?? 1;
    for (let seed = first; seed < first + 20; seed += 1) {
      const { violation, ...result } = await simulate({
        seed,
        queues,
        groupProtocol,
        jobs: hostJobs(),
        shape,
        brokers: shape === 'one' ? 3 : 2,
        faults,
        seconds: 10,
      });
      if (violation === undefined) continue;
      const text = formatFailure({ violation, ...result });
      expect(text).toContain(`seed ${seed} breaks ${violation.rule}`);
      expect(text).toContain('timeline:');
      if (faults[0] !== 'clientKill') expect(text).toMatch(/b\d +(is killed|loses power)/);
      return;
    }
    expect.unreachable(`${bug} was not found`);
  });
});

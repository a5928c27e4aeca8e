/**
 * Tests how logs, replicas, fetchers and the controller work together in a small simulated cluster with random faults.
 * To show that the cluster's invariant checks can find bugs, some tests add a known bug to the code and expect a check
 * to fail.
 */
import { describe, expect, it } from 'vitest';
import { loadWithKnownBugs } from '../../../../../../scripts/known-bugs.mjs';
import type * as SmallClusterModule from '../../../testing/small-cluster/small-cluster.ts';
import {
  SmallCluster,
  type SmallClusterOptions,
} from '../../../testing/small-cluster/small-cluster.ts';

const FAULTS_MS = 6_000;
/** For busy machines. */
const TIMEOUT_MS = 60_000;

/**
 * With even seeds, each append is flushed before it is acknowledged. With odd seeds, nothing is flushed, and only the
 * copies on other brokers protect the records.
 */
const runCluster = async (
  seed: number,
  over: Partial<SmallClusterOptions> = {},
  Cluster = SmallCluster,
): Promise<SmallCluster> => {
  const cluster = new Cluster({ seed, isFlushed: seed % 2 === 0, ...over });
  await cluster.begin();
  await cluster.injectFaults(FAULTS_MS);
  await cluster.recover();
  return cluster;
};

describe('three brokers', () => {
  it(
    'lose no acknowledged record, and are in sync again at the end',
    async () => {
      for (let seed = 100; seed < 104; seed++) {
        const cluster = await runCluster(seed);
        expect(cluster.acknowledged).toBeGreaterThan(0);
      }
    },
    TIMEOUT_MS,
  );

  it(
    'have the same history again with the same seed',
    async () => {
      const [one, two] = [await runCluster(4), await runCluster(4)];
      expect(one.history.length).toBeGreaterThan(100);
      expect(two.history).toEqual(one.history);
    },
    TIMEOUT_MS,
  );

  /**
   * `seeds`: one of these runs must find the bug. A bug that needs a lost log end shows only in runs without flushes.
   */
  const KNOWN_BUGS: readonly (readonly [
    string,
    readonly number[],
    Partial<SmallClusterOptions>?,
  ])[] = [
    ['lastReplicaStanding', [5, 7]],
    ['truncateToHighWatermark', [0, 1, 2]],
    ['zombieLeader', [34, 35, 36]],
    ['isrGrownTooEarly', [0, 4, 5, 6]],
    ['ackBeforeFlush', [6]],
    ['highWatermarkFromSmallerIsr', [0, 1, 2]],
    ['uncleanRestartElected', [5, 7]],
  ];

  for (const [bug, seeds, over] of KNOWN_BUGS)
    it(
      `violate an invariant with the known bug ${bug}`,
      async () => {
        const [module] = await loadWithKnownBugs<[typeof SmallClusterModule]>(
          ['packages/broker/src/testing/small-cluster/small-cluster.ts'],
          [`replication.${bug}`],
        );
        const found: unknown[] = [];
        for (const seed of seeds) {
          if (found.length > 0) break;
          await runCluster(seed, over, module.SmallCluster).catch((error: unknown) =>
            found.push(error),
          );
        }
        expect(found[0]).toBeInstanceOf(module.Violation);
      },
      TIMEOUT_MS,
    );
});

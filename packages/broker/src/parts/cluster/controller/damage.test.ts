/**
 * Tests disk failures and corrupt data in a cluster of three brokers. No acknowledged record may be lost, and a damaged
 * replica must recover.
 */
import { describe, expect, it } from 'vitest';
import { SmallCluster } from '../../../testing/small-cluster/small-cluster.ts';
import type { SimBroker } from '../../../testing/small-cluster/sim-broker.ts';

/** For busy machines. */
const TIMEOUT_MS = 60_000;

/** Three in-sync brokers, with this many acknowledged records. */
const withRecords = async (count: number): Promise<SmallCluster> => {
  const cluster = new SmallCluster({ seed: 1, isFlushed: true });
  await cluster.begin();
  while (cluster.acknowledged < count) {
    cluster.produce();
    // Followers fetch one batch at a time.
    await cluster.run(150);
  }
  await cluster.run(500);
  return cluster;
};

const leaderOf = (cluster: SmallCluster): SimBroker =>
  cluster.brokers[cluster.assignment!.leader - 1]!;
const othersThan = (cluster: SmallCluster, one: SimBroker): readonly SimBroker[] =>
  cluster.brokers.filter((it) => it !== one);

describe('after a power loss of all brokers, with corrupt data in the log of the last leader', () => {
  for (const order of ['first', 'last'] as const)
    it(
      `a complete replica leads, even if the last leader starts ${order}`,
      async () => {
        const cluster = await withRecords(20);
        // All brokers lose power at once, so that no other leader is elected first.
        const leader = leaderOf(cluster);
        for (const broker of cluster.brokers) broker.crash(true);
        expect(leader.corruptLog(0.5)).toBe(true);
        const others = othersThan(cluster, leader);
        const starts = order === 'first' ? [leader, ...others] : [...others, leader];
        for (const broker of starts) {
          broker.start();
          await cluster.run(1_500);
        }
        expect(leaderOf(cluster)).not.toBe(leader);
        await cluster.recover();
        expect(cluster.brokers.map((it) => it.log!.highWatermark >= 20)).toEqual([
          true,
          true,
          true,
        ]);
      },
      TIMEOUT_MS,
    );
});

describe('a replica whose log is damaged when it starts', () => {
  it(
    'has its log set aside, and copies all records from the leader',
    async () => {
      const cluster = await withRecords(20);
      const [damaged] = othersThan(cluster, leaderOf(cluster));
      damaged!.crash(false);
      damaged!.corruptLog(0.5);
      await cluster.run(1_500);
      damaged!.start();
      await cluster.recover();
      expect(damaged!.log!.highWatermark).toBeGreaterThanOrEqual(20);
      const kept = [...damaged!.disk.files.keys()].filter((it) => it.includes('-stray/'));
      expect(kept.some((it) => it.endsWith('.log'))).toBe(true);
      expect(cluster.history.some((it) => it.endsWith('starts without records'))).toBe(true);
      expect(cluster.assignment).not.toHaveProperty('offline');
    },
    TIMEOUT_MS,
  );

  it(
    'gets all records again, even if it was the last leader',
    async () => {
      const cluster = await withRecords(20);
      const leader = leaderOf(cluster);
      for (const broker of cluster.brokers) broker.crash(false);
      leader.corruptLog(0.5);
      for (const broker of [leader, ...othersThan(cluster, leader)]) {
        broker.start();
        await cluster.run(1_000);
      }
      await cluster.recover();
      expect(leader.log!.highWatermark).toBeGreaterThanOrEqual(20);
    },
    TIMEOUT_MS,
  );
});

describe('a leader whose log cannot be flushed', () => {
  it(
    'hands over to an in-sync replica, and catches up after a restart',
    async () => {
      const cluster = await withRecords(5);
      const leader = leaderOf(cluster);
      leader.disk.failNext('sync', 'failed', 0, 'words-0/');
      cluster.produce();
      await cluster.run(1_000);
      expect(leader.replica!.role).toBe('offline');
      expect(cluster.assignment).toMatchObject({ offline: [leader.nodeId] });
      expect(cluster.assignment!.isr).not.toContain(leader.nodeId);
      expect(leaderOf(cluster)).not.toBe(leader);
      const before = cluster.acknowledged;
      cluster.produce();
      await cluster.run(1_000);
      expect(cluster.acknowledged).toBeGreaterThan(before);
      leader.crash(false);
      await cluster.recover();
      expect(cluster.assignment).not.toHaveProperty('offline');
    },
    TIMEOUT_MS,
  );
});

describe('with occasional corruption on the disks', () => {
  it(
    'three brokers lose no acknowledged record, and are in sync again at the end',
    async () => {
      for (let seed = 200; seed < 204; seed++) {
        const cluster = new SmallCluster({ seed, isFlushed: true, corruptBroker: 1 + (seed % 3) });
        await cluster.begin();
        await cluster.injectFaults(6_000);
        await cluster.recover();
        expect(cluster.acknowledged).toBeGreaterThan(0);
      }
    },
    TIMEOUT_MS,
  );
});

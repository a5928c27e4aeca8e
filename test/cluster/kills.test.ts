/**
 * Kills brokers of a cluster (kill -9) while a producer writes with acks=all. Afterwards, each partition must have
 * every acknowledged record exactly once and in the original order. When one of the three brokers is killed, the
 * producer must continue within two seconds in 95% of the cases.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Admin } from '@odradek/client';
import { seeded } from '@odradek/protocol/testing';
import { describe, expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { VerifiableProducer } from '../support/verifiable-producer.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { expectWithin } from '../support/timing.ts';

const { seeds, rounds: KILLS, report } = campaign('kills', 4);
const KILLS_OF_ALL = Math.ceil(KILLS / 5);
/** The clusters run at the same time, because each of them often waits for an election. */
const CLUSTERS = 2;
const PARTITIONS = 3;
/** The minimum number of records that each partition acknowledges between two kills. */
const PROGRESS = 20;
const CONTINUES_WITHIN_MS = 2_000;

describe.each(seeds)('a cluster of three brokers (seed %d)', (seed) => {
  it(
    `loses no acknowledged record after ${KILLS} kills of one broker and ${KILLS_OF_ALL} kills of all brokers`,
    { timeout: 1_800_000 },
    async () => {
      const clusters = await Promise.all(
        Array.from({ length: CLUSTERS }, (_, i) =>
          killRepeatedly(seed + i, Math.ceil(KILLS / CLUSTERS), Math.ceil(KILLS_OF_ALL / CLUSTERS)),
        ),
      );
      const gapsMs = clusters.flatMap((it) => it.gapsMs).sort((a, b) => a - b);
      const records = clusters.reduce((sum, it) => sum + it.records, 0);
      const at = (part: number): number =>
        Math.round(gapsMs[Math.min(gapsMs.length - 1, Math.floor(gapsMs.length * part))] ?? 0);
      report({ kills: KILLS, killsOfAll: KILLS_OF_ALL, records, longestGapMsMax: at(1) });
      expectWithin(
        'time until all partitions continue after a kill, p95',
        at(0.95),
        CONTINUES_WITHIN_MS,
      );
    },
  );
});

/** Runs one cluster. Returns how long each kill interrupted the producer, and how many records were acknowledged. */
const killRepeatedly = async (
  clusterSeed: number,
  kills: number,
  killsOfAll: number,
): Promise<{ gapsMs: readonly number[]; records: number }> => {
  await using folder = await temporaryFolder();
  await using brokers = await ClusterProcesses.start({
    folder: folder.path,
    config: { 'min.insync.replicas': '2' },
  });
  const randomness = seeded(clusterSeed);
  const cluster = brokers.connect({ retry: { timeoutMs: 120_000 } });
  const admin = new Admin(cluster);
  await admin.createTopic({ name: 'numbers', partitions: PARTITIONS, replicationFactor: 3 });
  await brokers.whenInSync(admin, 'numbers');
  await using producer = new VerifiableProducer(cluster, 'numbers', PARTITIONS);
  const gapsMs: number[] = [];
  for (let kill = 1; kill <= kills; kill++) {
    const victim = randomness.pick(brokers.nodeIds);
    await producer.progress(PROGRESS);
    await brokers.kill(victim);
    const killedAt = performance.now();
    // Each partition acknowledges more records than can be in flight. So it has acknowledged a record that was sent
    // after the kill.
    await producer.progress(2 * PROGRESS);
    gapsMs.push(performance.now() - killedAt);
    await brokers.start(victim);
    await brokers.whenInSync(admin, 'numbers');
  }
  for (let kill = 1; kill <= killsOfAll; kill++) {
    await producer.progress(PROGRESS);
    await brokers.killAll();
    await brokers.startAll();
    // There is no need to wait until all replicas are in sync. The next round kills all brokers, so it does not matter
    // which replicas the ISR contains.
  }
  await producer.progress(PROGRESS);
  await producer.stop();
  const reader = brokers.connect();
  await producer.check(reader);
  reader.close();
  // All replicas have the same bytes, up to the end of the shortest one.
  await brokers.whenInSync(admin, 'numbers');
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const copies = brokers.nodeIds.map((it) =>
      readFileSync(join(brokers.folderOf(it), `numbers-${partition}`, `${'0'.repeat(20)}.log`)),
    );
    const shortest = Math.min(...copies.map((it) => it.length));
    for (const copy of copies)
      expect(copy.subarray(0, shortest).equals(copies[0]!.subarray(0, shortest))).toBe(true);
  }
  cluster.close();
  return { gapsMs, records: producer.counts.reduce((sum, it) => sum + it, 0) };
};

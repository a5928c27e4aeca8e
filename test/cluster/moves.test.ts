/**
 * Tests the reassignment of replicas to a new broker while clients write. Also tests that a follower catches up after a
 * long downtime, during which it missed many records, several leader changes and the deletion of a topic.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Admin, Producer, type Cluster } from '@odradek/client';
import {
  alterPartitionReassignmentsRequest,
  alterPartitionReassignmentsResponse,
} from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { expectSameBytes, expectSamePrefix, replicaBytes } from '../support/replica-files.ts';
import { VerifiableProducer } from '../support/verifiable-producer.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { expectWithin, isMeasured } from '../support/timing.ts';
import { until } from '../support/until.ts';
import { WireClient } from '../support/wire-client.ts';
import { writeToEach } from '../support/write-to-each.ts';

const REASSIGN = {
  request: alterPartitionReassignmentsRequest,
  response: alterPartitionReassignmentsResponse,
};
const PARTITIONS = 3;
/** How long the test measures latencies: once before the moves, and again during each move. */
const WATCHED_MS = isMeasured ? 4_000 : 0;
/**
 * While partitions move, the p99 latency of produce requests may be this many times higher than before. If there are
 * several moves, their median counts.
 */
const SLOWER_MAX = 3;
const MOVES = isMeasured ? 3 : 1;
/** The limit for the slowest produce request. */
const SLOWEST_MS_MAX = 2_000;
const RATE = 1024 ** 2;
const config = { 'min.insync.replicas': '2', 'replica.lag.time.max.ms': '3000' };

/** Resolves when each partition has its target replicas and all of them are in sync. */
const reassign = async (
  brokers: ClusterProcesses,
  admin: Admin,
  targets: readonly (readonly number[])[],
): Promise<void> => {
  const client = await WireClient.connect(brokers.broker(2).kafka);
  const answer = await client.request(REASSIGN, 1, {
    timeoutMs: 30_000,
    topics: [
      {
        name: 'numbers',
        partitions: targets.map((replicas, partitionIndex) => ({ partitionIndex, replicas })),
      },
    ],
  });
  expect(answer.errorCode).toBe(0);
  expect(answer.responses[0]!.partitions.map((it) => it.errorCode)).toEqual(targets.map(() => 0));
  client.close();
  await until(async () => {
    const { partitions } = await admin.describeTopic('numbers');
    return partitions.every(
      (it) =>
        String([...it.replicaNodes].sort()) === String([...targets[it.partitionIndex]!].sort()) &&
        it.isrNodes.length === 3,
    );
  });
};

describe('a new broker', () => {
  it(
    'takes over partitions by reassignment under load, and hands over its leaderships before it stops',
    { timeout: 300_000 },
    async () => {
      await using folder = await temporaryFolder();
      await using brokers = await ClusterProcesses.start({ folder: folder.path, config });
      const cluster = brokers.connect({ retry: { timeoutMs: 60_000 } });
      const admin = new Admin(cluster);
      await admin.createTopic({ name: 'numbers', partitions: PARTITIONS, replicationFactor: 3 });
      await brokers.whenInSync(admin, 'numbers');
      await using producer = new VerifiableProducer(cluster, 'numbers', PARTITIONS, { pauseMs: 2 });
      await producer.progress(100);
      const { partitions } = await admin.describeTopic('numbers');
      const original = partitions.map((it) => it.replicaNodes);
      // Broker 4 is the preferred leader of the first two partitions. It becomes their leader when the move ends, or
      // later.
      const targets = [
        [4, 2, 3],
        [4, 1, 2],
        [1, 4, 3],
      ];
      const measured = async (work: () => Promise<void>): Promise<number> => {
        const sinceMs = performance.now();
        await work();
        await until(() => performance.now() - sinceMs > WATCHED_MS);
        return producer.p99Ms(sinceMs);
      };
      const before = await measured(async () => {});
      const startedMs = performance.now();
      const during: number[] = [];
      for (let move = 0; move < MOVES; move++)
        during.push(
          await measured(async () => {
            if (move === 0) await brokers.add(4);
            await reassign(brokers, admin, move % 2 === 0 ? targets : original);
            await producer.progress(50);
          }),
        );
      const slowest = producer.slowestMs(startedMs);
      process.stdout.write(
        `p99 of a produce: ${Math.round(before)} ms before, ${during.map(Math.round).join(', ')} ms while a broker joined and partitions moved; maximum ${Math.round(slowest)} ms\n`,
      );
      const median = during.sort((a, b) => a - b)[MOVES >> 1]!;
      expectWithin('a produce while partitions move, p99', median, SLOWER_MAX * before);
      expectWithin('the slowest produce while partitions move', slowest, SLOWEST_MS_MAX);
      // A broker removes the files of a replica that was moved to another broker.
      const oldReplicas = [1, 3, 2].map((it, partition) =>
        join(brokers.folderOf(it), `numbers-${partition}`),
      );
      await until(() => oldReplicas.every((it) => !existsSync(it)));
      // Broker 4 becomes the leader where it is the preferred one.
      await admin.electLeaders('preferred', null);
      await until(
        async () =>
          (await admin.describeTopic('numbers')).partitions.filter((it) => it.leaderId === 4)
            .length === 2,
        30_000,
      );
      await producer.progress(20);
      const stopped = brokers.kill(4, 'SIGTERM');
      await stopped;
      const leaders = (await admin.describeTopic('numbers')).partitions.map((it) => it.leaderId);
      expect(leaders).not.toContain(4);
      expect(leaders).not.toContain(-1);
      await producer.progress(20);
      await producer.stop();
      const reader = brokers.connect();
      await producer.check(reader);
      reader.close();
      targets.forEach((replicas, partition) =>
        expectSamePrefix(
          replicas.map((it) => brokers.folderOf(it)),
          'numbers',
          partition,
        ),
      );
      cluster.close();
    },
  );
});

describe('a throttled reassignment', () => {
  it('stays below the rate of the leader and of the follower until the throttle is removed', async () => {
    await using folder = await temporaryFolder();
    await using brokers = await ClusterProcesses.start({ folder: folder.path, config });
    const cluster = brokers.connect({ retry: { timeoutMs: 60_000 } });
    const admin = new Admin(cluster);
    for (const topic of ['by-leader', 'by-follower'])
      await admin.createTopic({ name: topic, assignments: [[1, 2]] });
    const producer = new Producer(cluster);
    const value = new Uint8Array(64 * 1024).fill(0x61);
    const sizeBytes = 8 * RATE;
    await Promise.all(
      ['by-leader', 'by-follower'].flatMap((topic) =>
        Array.from({ length: sizeBytes / value.length }, () =>
          producer.send(topic, { value, partition: 0 }),
        ),
      ),
    );
    await producer.close();
    // The leader limits the rate for one topic, and the follower limits it for the other topic.
    await admin.alterConfig(
      { topic: 'by-leader' },
      { 'leader.replication.throttled.replicas': '0:1' },
    );
    await admin.alterConfig(
      { topic: 'by-follower' },
      { 'follower.replication.throttled.replicas': '*' },
    );
    await admin.alterConfig({ broker: 1 }, { 'leader.replication.throttled.rate': String(RATE) });
    await admin.alterConfig({ broker: 3 }, { 'follower.replication.throttled.rate': String(RATE) });
    const startedMs = performance.now();
    await admin.alterReassignments(
      ['by-leader', 'by-follower'].map((topic) => ({ topic, partition: 0, replicas: [1, 2, 3] })),
    );
    const copiedBytes = (topic: string): number =>
      replicaBytes(brokers.folderOf(3), topic, 0).length;
    await until(() => copiedBytes('by-leader') > RATE && copiedBytes('by-follower') > RATE);
    const seconds = (performance.now() - startedMs) / 1000;
    for (const topic of ['by-leader', 'by-follower']) {
      // The quota allows a burst of one second. After that, one more response may exceed it.
      expect(copiedBytes(topic)).toBeLessThan((seconds + 1) * RATE + 1.5 * RATE);
      expect(copiedBytes(topic)).toBeLessThan(sizeBytes);
    }
    await admin.alterConfig({ broker: 1 }, { 'leader.replication.throttled.rate': null });
    await admin.alterConfig({ broker: 3 }, { 'follower.replication.throttled.rate': null });
    for (const topic of ['by-leader', 'by-follower']) {
      await brokers.whenInSync(admin, topic);
      await expectSameBytes(
        brokers.nodeIds.map((it) => brokers.folderOf(it)),
        topic,
        1,
      );
    }
    cluster.close();
  });
});

describe('a follower that was down', () => {
  it(
    'has the same log as the others after thousands of records, several leaders and a deleted topic',
    { timeout: 300_000 },
    async () => {
      await using folder = await temporaryFolder();
      await using brokers = await ClusterProcesses.start({
        folder: folder.path,
        config: { ...config, 'min.insync.replicas': '1' },
      });
      const cluster = brokers.connect({ retry: { timeoutMs: 60_000 } });
      const admin = new Admin(cluster);
      await admin.createTopic({ name: 'numbers', partitions: PARTITIONS, replicationFactor: 3 });
      await admin.createTopic({ name: 'deleted', partitions: PARTITIONS, replicationFactor: 3 });
      await brokers.whenInSync(admin, 'numbers');
      await brokers.whenInSync(admin, 'deleted');
      await using producer = new VerifiableProducer(cluster, 'numbers', PARTITIONS);
      await producer.progress(100);
      await writeToEach(cluster, 'deleted', PARTITIONS);
      await until(() => hasFilesOf(brokers.folderOf(3), 'deleted'));
      await brokers.kill(3);
      await producer.progress(1_000);
      await admin.deleteTopic('deleted');
      await untilGone(cluster, 'deleted');
      expect(hasFilesOf(brokers.folderOf(3), 'deleted')).toBe(true);
      for (const other of [1, 2]) {
        await producer.progress(500);
        // `other` can hand over its leaderships only if the remaining broker is in sync. The metadata quorum still has
        // a majority at this time: it loses the majority only when `other` has stopped.
        await brokers.whenInSyncExcept(admin, 'numbers', 3);
        await brokers.kill(other, 'SIGTERM');
        await brokers.start(other);
      }
      await producer.progress(500);
      await brokers.start(3);
      await brokers.whenInSync(admin, 'numbers');
      await producer.stop();
      const reader = brokers.connect();
      await producer.check(reader);
      reader.close();
      await expectSameBytes(
        brokers.nodeIds.map((it) => brokers.folderOf(it)),
        'numbers',
        PARTITIONS,
      );
      for (const id of brokers.nodeIds)
        await until(() => !hasFilesOf(brokers.folderOf(id), 'deleted'));
      // A new topic can use the name of the deleted one.
      await admin.createTopic({ name: 'deleted', partitions: 1, replicationFactor: 3 });
      await brokers.whenInSync(admin, 'deleted');
      cluster.close();
    },
  );
});

const hasFilesOf = (folder: string, topic: string): boolean =>
  readdirSync(folder).some((it) => it.startsWith(`${topic}-`));

const untilGone = (cluster: Cluster, topic: string): Promise<void> =>
  until(async () => {
    const topics = await new Admin(cluster).listTopics();
    return topics.every((it) => it.name !== topic);
  });

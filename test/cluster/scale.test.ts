/**
 * Measures a cluster of three brokers with a thousand partitions. Each partition has a replica on every broker. The
 * first test measures how much memory each partition needs. The second test kills a broker, and measures how soon its
 * partitions have new leaders.
 */
import { Admin, type Cluster } from '@odradek/client';
import { describeActors } from '@odradek/client/actors';
import { metadataRequest, metadataResponse } from '@odradek/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { INSPECTOR_FLAGS, memoryAfterGc, type MemoryUsage } from '../support/memory-after-gc.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { expectWithin } from '../support/timing.ts';
import { until } from '../support/until.ts';
import { WireClient } from '../support/wire-client.ts';

const METADATA = { request: metadataRequest, response: metadataResponse };
const PARTITIONS = 1_000;
const TOPICS = 10;
const BYTES_A_PARTITION_MAX = 16 * 1024;
const MOVED_WITHIN_MS = 2_000;

let folder: Awaited<ReturnType<typeof temporaryFolder>>;
let brokers: ClusterProcesses;
let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  folder = await temporaryFolder();
  brokers = await ClusterProcesses.start({ folder: folder.path, nodeFlags: INSPECTOR_FLAGS });
  cluster = brokers.connect();
  admin = new Admin(cluster);
});

afterAll(async () => {
  cluster?.close();
  await brokers?.[Symbol.asyncDispose]();
  await folder?.[Symbol.asyncDispose]();
});

/** How many partitions each broker leads, according to the metadata of one broker. */
const leadersBy = async (nodeId: number): Promise<ReadonlyMap<number, number>> => {
  const client = await WireClient.connect(brokers.broker(nodeId).kafka);
  const answer = await client.request(METADATA, 9, { topics: null });
  client.close();
  const found = new Map<number, number>();
  for (const { partitions } of answer.topics)
    for (const { leaderId } of partitions) found.set(leaderId, (found.get(leaderId) ?? 0) + 1);
  return found;
};

const allInSync = async (): Promise<boolean> => {
  const { topics } = await metadataOfAllTopics();
  return topics.every(({ partitions }) =>
    partitions.every((it) => it.isrNodes.length === 3 && it.leaderId >= 0),
  );
};

const metadataOfAllTopics = async () => {
  const client = await WireClient.connect(brokers.broker(1).kafka);
  const answer = await client.request(METADATA, 9, { topics: null });
  client.close();
  return answer;
};

/** Whether the broker has this many replicas, and has opened the log of the last one. */
const hasOpened = async (nodeId: number, replicas: number): Promise<boolean> => {
  const kind = 'partitionReplica';
  const name = `many-${TOPICS - 1}-${PARTITIONS / TOPICS - 1}`;
  const { counts } = await describeActors(cluster, nodeId, { kind });
  const [last] = (await describeActors(cluster, nodeId, { kind, name })).actors;
  return counts.get(kind) === replicas && last?.state !== 'loading';
};

const memoryUsage = (): Promise<readonly MemoryUsage[]> =>
  Promise.all(brokers.nodeIds.map((it) => memoryAfterGc(brokers.broker(it))));

describe(`three brokers with ${PARTITIONS} partitions of three replicas`, () => {
  it(`use less than ${BYTES_A_PARTITION_MAX / 1024} KiB of memory for each partition`, async () => {
    await admin.createTopic({ name: 'few', partitions: 10, replicationFactor: 3 });
    await until(allInSync);
    const before = await memoryUsage();
    await admin.createTopics(
      Array.from({ length: TOPICS }, (_, i) => ({
        name: `many-${i}`,
        partitions: PARTITIONS / TOPICS,
        replicationFactor: 3,
      })),
    );
    // New replicas are in the ISR from the start, possibly before they exist.
    for (const it of brokers.nodeIds) await until(() => hasOpened(it, PARTITIONS + 10));
    await until(allInSync);
    const after = await memoryUsage();
    const bytesEach = after.map(
      (it, i) =>
        (it.heapUsed + it.external - before[i]!.heapUsed - before[i]!.external) / PARTITIONS,
    );
    const rssEach = after.map((it, i) => (it.rss - before[i]!.rss) / PARTITIONS);
    process.stdout.write(
      `memory of a partition on the three brokers: ${bytesEach.map(Math.round).join(', ')} bytes (resident: ${rssEach.map(Math.round).join(', ')})\n`,
    );
    expect(Math.max(...bytesEach)).toBeLessThan(BYTES_A_PARTITION_MAX);
  });

  it('have new leaders for all partitions soon after one broker is killed', async () => {
    const controllerId = (await admin.describeQuorum())!.leaderId;
    const victim = brokers.nodeIds.find((it) => it !== controllerId)!;
    const other = brokers.nodeIds.find((it) => it !== controllerId && it !== victim)!;
    const led = (await leadersBy(other)).get(victim)!;
    expect(led).toBeGreaterThan(PARTITIONS / 4);
    await brokers.kill(victim);
    const killedAt = performance.now();
    await until(async () => ((await leadersBy(other)).get(victim) ?? 0) === 0);
    const seenMs = Math.round(performance.now() - killedAt);
    expect((await leadersBy(other)).get(-1)).toBeUndefined();
    // On a busy machine the other broker can become the controller.
    const fenced = () =>
      [controllerId, other]
        .flatMap((it) => brokers.broker(it).log)
        .find(
          (it) => it.msg === 'a broker sent no heartbeats and is fenced' && it['nodeId'] === victim,
        );
    // The other broker may receive the change before the controller has logged it.
    await until(() => fenced() !== undefined);
    const tookMs = Number(fenced()!['tookMs']);
    process.stdout.write(
      `the controller moved ${led} leaders in ${tookMs} ms; clients saw the change ${seenMs} ms after the kill\n`,
    );
    expectWithin('time to move a third of 1,000 leaders', tookMs, MOVED_WITHIN_MS);
    // After the killed broker returns, its replicas are in sync again.
    await brokers.start(victim);
    await until(allInSync);
  });
});

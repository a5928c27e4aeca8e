/** Tests that the leader epochs of a cluster leap when all its members were restored. */
import { ErrorCode, epochBeforeLeap } from '@odradek/protocol';
import { MemoryDisk } from '@odradek/storage/memory';
import { expect, it } from 'vitest';
import { OPS_PER_PROPOSAL_MAX, splitIntoProposals } from '../../controller/broker-changes.ts';
import { decideLeapAfterRestore } from '../../controller/leap-after-restore.ts';
import { api } from '../../testing/api.ts';
import { WORDS, applyOps, imageOf } from '../../testing/image-of.ts';
import { fetchFrom, produce } from '../../testing/stories.ts';
import { seededRandom, type TestClient } from '../../testing/test-broker.ts';
import { NODE_IDS, ThreeBrokers } from '../../testing/three-brokers.ts';

const TOPIC = { name: 't', numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] };

async function copyOf(disk: MemoryDisk): Promise<MemoryDisk> {
  const copy = new MemoryDisk({ random: seededRandom(1) });
  const [from, to] = [disk.mount(), copy.mount()];
  for (const { name } of await from.list('')) await to.replace(name, (await from.readSmall(name))!);
  await Promise.all([from.close(), to.close()]);
  return copy;
}

it('leaps once at each restore of a cluster, and its followers go on', async () => {
  const cluster = new ThreeBrokers();
  const assignment = () => cluster.member(1).broker.image.partition('t', 0);
  async function atLeader<T>(ask: (client: TestClient) => Promise<T>): Promise<T> {
    expect(await cluster.advanceUntil(() => assignment()?.isr.length === 3)).toBe(true);
    await cluster.advanceUntil(() => false, 200);
    return cluster.finish(ask(cluster.member(assignment()!.leader).connect()));
  }
  const write = async (value: string): Promise<void> =>
    expect((await atLeader((it) => produce(it, 't', [value]))).errorCode).toBe(ErrorCode.NONE);
  await cluster.start();
  const creation = { topics: [TOPIC], timeoutMs: 5_000, validateOnly: false };
  await cluster.finish(cluster.member(1).connect().request(api.createTopics, 7, creation));
  await write('kept');
  await cluster.stop();
  const backups = await Promise.all(NODE_IDS.map((id) => copyOf(cluster.member(id).disk)));
  await cluster.startAllAgain(() => ({}));
  await write('lost');

  for (const value of ['first', 'second']) {
    const lostEpoch = assignment()!.leaderEpoch;
    await cluster.stop();
    await cluster.advanceUntil(() => false, 20_000);
    const disks = await Promise.all(backups.map(copyOf));
    const lastMs = cluster.wallTimeMs;
    const noteOf = (id: number) => ({ restoredMs: lastMs - 1000 * id });
    await cluster.startAllAgain((id) => ({ disk: disks[id - 1]!, ...noteOf(id) }));
    await write(value);
    const beforeLeap = epochBeforeLeap(assignment()!.leaderEpoch);
    expect(beforeLeap).toBeDefined();
    const partitions = [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: lostEpoch }];
    const question = { replicaId: -1, topics: [{ topic: 't', partitions }] };
    const { topics } = await atLeader((it) => it.request(api.offsetForLeaderEpoch, 4, question));
    expect(topics[0]!.partitions[0]!.endOffset).toBe(1);

    // Other members take over as the controller and as the leader.
    for (const id of NODE_IDS) {
      await cluster.stopOne(id);
      await cluster.startAgain(id, noteOf(id));
      expect((await atLeader((it) => fetchFrom(it, 't', 1))).values).toEqual([value]);
    }
    expect(epochBeforeLeap(assignment()!.leaderEpoch)).toBe(beforeLeap);
  }
  await cluster.stop();
}, 60_000);

it('repeats a leap that has ended between two proposals', () => {
  const image = imageOf(Array.from({ length: OPS_PER_PROPOSAL_MAX + 1 }, () => ({})));
  const proposals = () => splitIntoProposals(decideLeapAfterRestore(1000, 2000, image));
  applyOps(image, proposals()[0]!);
  for (const ops of proposals()) applyOps(image, ops);
  const { partitions } = image.topics.get(WORDS)!;
  expect(partitions.filter((it) => epochBeforeLeap(it.leaderEpoch) === undefined)).toEqual([]);
  expect(proposals()).toEqual([]);
});

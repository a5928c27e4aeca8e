/** Tests that a replica that went offline because of a full disk rejoins the ISR once it has recovered. */
import { describeQuorumRequest, describeQuorumResponse } from '@odradek/protocol';
import { offlineOf } from '@odradek/replication';
import { MemoryDisk } from '@odradek/storage/memory';
import { expect, it } from 'vitest';
import { api } from '../../testing/api.ts';
import { produce } from '../../testing/stories.ts';
import { seededRandom } from '../../testing/test-broker.ts';
import { NODE_IDS, ThreeBrokers } from '../../testing/three-brokers.ts';

it('a replica rejoins the ISR if it recovers before its broker sees the offline report in the metadata', async () => {
  /** A broker's writes to its metadata log wait for this promise. */
  const metadataDelays = new Map<number, Promise<void>>();
  const cluster = new ThreeBrokers((id) => ({
    disk: new MemoryDisk({
      random: seededRandom(id),
      pace: (_, name) =>
        name.startsWith('__cluster_metadata-') ? metadataDelays.get(id) : undefined,
    }),
  }));
  await cluster.start();
  const admin = cluster.member(1).connect();
  const quorum = await cluster.finish(
    admin.request({ request: describeQuorumRequest, response: describeQuorumResponse }, 0, {
      topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
    }),
  );
  const leaderId = quorum.topics[0]!.partitions[0]!.leaderId;
  const others = NODE_IDS.filter((id) => id !== leaderId);
  const [leader, follower] = [cluster.member(leaderId), cluster.member(others[0]!)];
  const assignments = [{ partitionIndex: 0, brokerIds: [leaderId, ...others] }];
  await cluster.finish(
    admin.request(api.createTopics, 7, {
      topics: [
        { name: 'words', numPartitions: -1, replicationFactor: -1, assignments, configs: [] },
      ],
      timeoutMs: 5_000,
      validateOnly: false,
    }),
  );
  await cluster.finish(produce(leader.connect(), 'words', ['first']));
  const partition = () => leader.broker.image.partition('words', 0)!;

  let resume = (): void => {};
  metadataDelays.set(others[0]!, new Promise((resolve) => (resume = resolve)));
  follower.disk.failNext('append', 'full', 0, 'words-0/');
  await cluster.finish(produce(leader.connect(), 'words', ['second']));
  expect(offlineOf(partition())).toEqual([others[0]]);
  // The follower opens its log again. Its metadata still says that the replica was never offline.
  await cluster.advanceUntil(() => false, 2_000);
  expect(follower.broker.problems()).toEqual([]);
  expect(offlineOf(follower.broker.image.partition('words', 0)!)).toEqual([]);
  resume();

  await cluster.advanceUntil(() => partition().isr.length === 3);
  expect(partition().isr.toSorted()).toEqual(NODE_IDS);
  await cluster.stop();
});

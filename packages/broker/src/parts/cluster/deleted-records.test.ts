/** Tests that a cluster confirms a deletion of records only when it outlasts a crash of each replica. */
import { ErrorCode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { api } from '../../testing/api.ts';
import { produce } from '../../testing/stories.ts';
import { ThreeBrokers } from '../../testing/three-brokers.ts';

const CHECKPOINT_INTERVAL_MS = 60_000;

it('confirms no deletion while a follower cannot store it, and goes on replicating', async () => {
  const cluster = new ThreeBrokers();
  await cluster.start();
  const client = cluster.member(1).connect();
  const assignments = [{ partitionIndex: 0, brokerIds: [1, 2, 3] }];
  const configs = [{ name: 'min.insync.replicas', value: '3' }];
  await cluster.finish(
    client.request(api.createTopics, 7, {
      topics: [{ name: 'words', numPartitions: -1, replicationFactor: -1, assignments, configs }],
      timeoutMs: 5_000,
      validateOnly: false,
    }),
  );
  const write = async () => (await cluster.finish(produce(client, 'words', ['a', 'b']))).errorCode;
  async function deleteBefore(offset: number) {
    const { topics } = await cluster.finish(
      client.request(api.deleteRecords, 2, {
        topics: [{ name: 'words', partitions: [{ partitionIndex: 0, offset }] }],
        timeoutMs: 3_000,
      }),
    );
    return topics[0]!.partitions[0]!.errorCode;
  }
  expect(await write()).toBe(ErrorCode.NONE);

  for (const offset of [1, 2]) {
    cluster.member(2).disk.failNext('replace', 'failed', 0, 'log-start-offset-checkpoint');
    expect(await deleteBefore(offset)).toBe(ErrorCode.REQUEST_TIMED_OUT);
    expect(await write()).toBe(ErrorCode.NONE);
  }

  await cluster.advanceUntil(() => false, CHECKPOINT_INTERVAL_MS);
  expect(await deleteBefore(2)).toBe(ErrorCode.NONE);
  await cluster.stop();
});

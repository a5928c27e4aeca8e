/** Tests an erasure whose leader has versions that compaction had removed from the replica that the store has read. */
import { partitionOfRoom } from '@odradek/rooms/records';
import { expect, it } from 'vitest';
import { startTestWorld, tasks } from '../testing/test-app.ts';

it("finds an author's versions that the store has never seen", async () => {
  const { world, bus } = await startTestWorld({
    brokers: 3,
    servers: 1,
    settings: { 'log.cleaner.backoff.ms': '500' },
  });
  const node = world.servers[0]!;
  const put = (key: string, author: string): Promise<unknown> =>
    world.result(node.server!.room('news').publish(tasks, { key, value: {}, author }));
  const setLags = (min: number, max: number): Promise<unknown> =>
    world.result(
      bus.admin.alterConfig(
        { topic: 'tasks' },
        { 'min.compaction.lag.ms': `${min}`, 'max.compaction.lag.ms': `${max}` },
      ),
    );
  const survey = (author: string) =>
    world.result(node.server!.eraseAuthor(author, { dryRun: true }));
  await put('shared', 'ann');
  await put('shared', 'bob');
  await world.wait(2000);
  const { partitions } = await world.result(bus.admin.describeTopic('tasks'));
  const { leaderId } = partitions[partitionOfRoom('news', partitions.length)]!;
  const uncompacted = world.brokers[leaderId - 1]!;
  uncompacted.kill();
  await world.wait(15_000);
  await setLags(0, 500);
  for (const key of ['a', 'b', 'c']) {
    await put(key, 'eve');
    await world.wait(2000);
  }
  await setLags(1e9, 1e9);
  node.kill();
  node.store.lose();
  node.start();
  await world.until(() => node.isReady);
  expect((await survey('ann')).records).toBe(0);

  uncompacted.start();
  await world.wait(10_000);
  await world.result(bus.admin.electLeaders('preferred', null));
  await world.wait(2000);
  for (const author of ['bob', 'ann'])
    expect((await survey(author)).rows).toMatchObject([{ doubt: 'shared', action: 'unclear' }]);
});

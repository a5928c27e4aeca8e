import { expect, it, vi } from 'vitest';
import { api } from '../testing/api.ts';
import { MirrorWorld, servicesOf } from '../testing/mirror-world.ts';

const logOf = ({ device }: MirrorWorld) => servicesOf(device).replicas.get('list', 0)!.log!;

it('a new mirror copies a log that starts within a batch, and hides the deleted records', async () => {
  const world = await MirrorWorld.start();
  await world.createTopic('list');
  await world.write('list', 'a=1 b=1', 'c=1 d=1 e=1');
  await world.deleteRecords(world.server, 'list', 3);
  world.follow();
  await world.untilCurrent('list');
  expect(logOf(world)).toMatchObject({ logStartOffset: 3, highWatermark: 5 });
  await world.restartDevice();
  world.follow();
  await world.write('list', 'f=1');
  await world.until(() => logOf(world).highWatermark === 6);
  expect([logOf(world).logStartOffset, world.notices]).toEqual([3, []]);
});

it('a mirror that was away goes on within a batch', async () => {
  const world = await MirrorWorld.start();
  await world.createTopic('list');
  await world.write('list', 'a=1');
  world.follow();
  await world.untilCurrent('list');
  world.goOffline();
  await world.write('list', 'b=1 c=1 d=1', 'e=1');
  await world.deleteRecords(world.server, 'list', 3);
  world.goOnline();
  await world.until(() => logOf(world).highWatermark === 5);
  expect([logOf(world).logStartOffset, world.notices]).toEqual([3, ['retentionOvertook']]);
});

it('a mirror that makes no progress says so, until it goes on', async () => {
  const world = await MirrorWorld.start();
  await world.createTopic('list');
  world.follow();
  await world.untilCurrent('list');
  const replica = servicesOf(world.device).replicas.get('list', 0)!;
  const refusing = vi
    .spyOn(replica, 'appendFetched')
    .mockReturnValue({ status: 'refused', errorCode: 2, message: 'a bad batch' });
  const stalled = () =>
    world.device.broker.metrics().find(({ name }) => name === 'kafka_partitions_stalled')?.samples;
  await world.write('list', 'a=1');
  await world.until(() => world.mirror.getSnapshot().topics[0]!.reason !== undefined);
  expect(world.mirror.getSnapshot().topics[0]!.reason).toMatch(/no progress.*a bad batch/);
  expect(stalled()).toMatchObject([{ value: 1 }]);
  const { stalledReplicas } = await world.device.connect().request(api.describeCluster, 2, {
    includeClusterAuthorizedOperations: false,
    includeFencedBrokers: false,
    wantsStalls: true,
  });
  expect(stalledReplicas).toMatchObject([{ topic: 'list', partition: 0 }]);
  refusing.mockRestore();
  await world.untilCurrent('list');
  expect(stalled()).toMatchObject([{ value: 0 }]);
});

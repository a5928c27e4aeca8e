/** Tests mirrors of a server whose folder was replaced by an older copy, so that offsets and leader epochs repeat. */
import { Cluster, Consumer, NoOffset } from '@odradek/client';
import { describe, expect, it, vi } from 'vitest';
import { COMPACTED, MirrorWorld, servicesOf } from '../testing/mirror-world.ts';
import type { Backup } from '../testing/mirror-world.ts';

vi.setConfig({ testTimeout: 60_000 });

/** The device has copied `kept`, which is in the backup, and `lost`. It is offline. */
const copied = async (
  kept: readonly string[],
  lost: readonly string[],
  config = {},
): Promise<{ world: MirrorWorld; backup: Backup }> => {
  const world = await MirrorWorld.start();
  await world.createTopic('list', config);
  await world.write('list', ...kept);
  const backup = await world.backUp();
  await world.write('list', ...lost);
  world.follow();
  await world.untilCurrent('list');
  world.goOffline();
  await world.until(() => world.mirror.getSnapshot().state === 'away');
  return { world, backup };
};

const returns = (world: MirrorWorld): Promise<void> => {
  world.goOnline();
  return world.untilCurrent('list');
};

describe('a mirror of a restored server', () => {
  it.each([
    ['shorter', ['x=1']],
    ['equally long', ['x=1', 'y=1']],
    ['longer', ['x=1', 'y=1', 'z=1']],
  ])('starts again under a new topic id if the log is %s', async (_, written) => {
    const { world, backup } = await copied(['a=1'], ['b=1', 'c=1']);
    const before = world.idOf('list');
    await world.restore(backup, () => world.write('list', ...written));
    await returns(world);
    expect(await world.rows('list')).toEqual(['a=1', ...written]);
    expect(world.idOf('list')).not.toBe(before);
    expect(world.mirror.getSnapshot().notices).toEqual([
      { kind: 'historyChanged', topic: 'list', partition: 0, heldUpTo: 3, goesOnAt: 0 },
    ]);
  });

  it('keeps the lost records if it is a standby, until somebody deletes it', async () => {
    const { world, backup } = await copied(['a=1'], ['b=1']);
    await world.restore(backup, () => world.write('list', 'x=1', 'y=1'));
    await world.restartDevice();
    world.follow({ copiesProducerSettings: true });
    world.goOnline();
    await world.until(() => world.mirror.getSnapshot().topics[0]?.state === 'refused');
    expect(world.mirror.getSnapshot().topics[0]!.reason).toMatch(/^the source has lost records/);
    expect(await world.rows('list')).toEqual(['a=1', 'b=1']);
    const { controller, image } = servicesOf(world.device);
    const deleted = controller.deleteTopic(image.topics.get('list')!);
    await world.until(() => !image.topics.has('list'));
    expect(await deleted).toMatchObject({ ok: true });
    await world.untilCurrent('list');
    expect(await world.rows('list')).toEqual(['a=1', 'x=1', 'y=1']);
  });

  it('notices it at its start', async () => {
    const { world, backup } = await copied(['a=1'], ['b=1']);
    await world.restartDevice();
    await world.restore(backup, () => world.write('list', 'x=1'));
    world.follow();
    await returns(world);
    expect(await world.rows('list')).toEqual(['a=1', 'x=1']);
  });

  it('notices it although no request has failed', async () => {
    const world = await MirrorWorld.start({ 'max.incremental.fetch.session.cache.slots': '0' });
    await world.createTopic('list');
    const backup = await world.backUp();
    await world.write('list', 'a=1');
    world.follow();
    await world.untilCurrent('list');
    // Like a frozen page, the fetcher sends no request for a while.
    const replica = servicesOf(world.device).replicas.get('list', 0)!;
    let thaw = (): void => {};
    vi.spyOn(replica, 'whenFetchable').mockReturnValueOnce(new Promise((it) => (thaw = it)));
    await world.write('list', 'b=1');
    await world.until(() => replica.log!.highWatermark === 2);
    await world.restore(backup, () => world.write('list', 'x=1', 'y=1', 'z=1'));
    thaw();
    await world.until(async () => (await world.rows('list')).includes('z=1'));
    expect(await world.rows('list')).toEqual(['x=1', 'y=1', 'z=1']);
  });

  it('is kept if the backup has all its records', async () => {
    const { world, backup } = await copied(['a=1', 'b=1'], []);
    const before = world.idOf('list');
    await world.restore(backup, () => world.write('list', 'x=1'));
    await returns(world);
    expect(await world.rows('list')).toEqual(['a=1', 'b=1', 'x=1']);
    expect([world.idOf('list'), world.notices]).toEqual([before, []]);
  });

  it('notices it when compaction has removed the batches that differ', async () => {
    const { world, backup } = await copied(['a=1'], ['a', 'b=1'], COMPACTED);
    await world.restore(backup, async () => {
      await world.write('list', 'x=1', 'x=2', 'x=3', 'y=1');
      await world.compact('list');
    });
    expect(await world.records(world.server, 'list')).toEqual(['a=1', 'x=3', 'y=1']);
    await returns(world);
    expect(await world.rows('list')).toEqual(['a=1', 'x=3', 'y=1']);
    expect(world.notices).toHaveLength(1);
  });

  it('gets back the records that were deleted after the backup', async () => {
    const { world, backup } = await copied(['a=1'], ['b=1']);
    await world.deleteRecords(world.server, 'list', 2);
    await returns(world);
    await world.until(async () => (await world.rows('list')).length === 0);
    await world.restore(backup, () => world.write('list', 'x=1', 'y=1'));
    await world.until(async () => (await world.rows('list')).includes('y=1'));
    expect(await world.rows('list')).toEqual(['a=1', 'x=1', 'y=1']);
    expect(world.notices).toEqual(['olderRecordsMissed']);
  });

  it('loses the partitions that the backup does not have, and reports a topic that it does not have', async () => {
    const { world, backup } = await copied(['a=1'], []);
    await servicesOf(world.server).controller.createPartitions('list', 3, null, false);
    await world.createTopic('later');
    await returns(world);
    await world.untilCurrent('later');
    const partitions = (): number | undefined =>
      world.device.broker.image.topics.get('list')?.partitions.length;
    expect(partitions()).toBe(3);
    await world.restore(backup, () => world.pass(1_000));
    await world.untilCurrent('list');
    expect([partitions(), world.notices]).toEqual([1, ['historyChanged']]);
    expect(world.mirror.getSnapshot().topics[0]).toEqual({ topic: 'later', state: 'missing' });
  });

  it('recognises a large last batch without downloading it', async () => {
    const large = (key: string): string => `${key}=${'x'.repeat(200_000)}`;
    const { world, backup } = await copied(['a=1'], [large('b')]);
    world.link.downloadedBytes = 0;
    await returns(world);
    expect(world.link.downloadedBytes).toBeLessThan(20_000);
    await world.restore(backup, () => world.write('list', large('x')));
    await world.untilCurrent('list');
    expect((await world.rows('list')).map((it) => it[0])).toEqual(['a', 'x']);
  });
});

describe('a mirror of a server that was not restored', () => {
  it.each([
    ['a part of its last batch', ['b=2', 'z=1']],
    ['its last batch', ['b=2 c=2', 'z=1']],
  ])('is kept when compaction has removed %s', async (_, written) => {
    const { world } = await copied(['a=1', 'a=2'], ['b=1 c=1'], COMPACTED);
    await world.until(async () => !(await world.records(world.device, 'list')).includes('a=1'));
    await world.write('list', ...written);
    await world.compact('list');
    await returns(world);
    expect(await world.rows('list')).toContain('b=2');
    expect(world.notices).toEqual([]);
  });

  it.each([1, 2])('is kept when the server has deleted %i of its 2 records', async (count) => {
    const { world } = await copied(['a=1'], ['b=1']);
    await world.write('list', 'c=1');
    await world.deleteRecords(world.server, 'list', count);
    await returns(world);
    expect(await world.rows('list')).toEqual(['a=1', 'b=1', 'c=1'].slice(count));
    expect(world.notices).toEqual([]);
  });

  it('does not copy records again that a client has deleted from it', async () => {
    const { world } = await copied(['a=1'], ['b=1']);
    await world.deleteRecords(world.device, 'list', 1);
    await returns(world);
    expect([await world.rows('list'), world.notices]).toEqual([['b=1'], []]);
  });
});

it('a consumer gives up its position when a restored server stays in an older leader epoch', async () => {
  const world = await MirrorWorld.start();
  await world.createTopic('list');
  const backup = await world.backUp();
  const epoch = { topic: 'list', partition: 0, atLeast: 5 };
  await servicesOf(world.server).controller.beginEpochs([epoch]);
  await world.write('list', 'a=1');
  const bootstrap = [{ host: 'broker', port: 9092 }];
  const cluster = new Cluster(world.host, { bootstrap, retry: { timeoutMs: 5_000 } });
  const consumer = new Consumer(cluster, { from: 'none' });
  await consumer.assign([epoch]);
  consumer.seek(epoch, 'earliest');
  await consumer.poll();
  await world.restore(backup, async () => {});
  await expect(consumer.poll(undefined, { waitMs: 60_000 })).rejects.toThrow(NoOffset);
  cluster.close();
});

it('a mirror gets back a row that it has compacted away for one that an election has lost', async () => {
  const { world, backup } = await copied(['a=1', 'b=1'], ['a=2', 'c=1'], COMPACTED);
  await world.until(async () => !(await world.records(world.device, 'list')).includes('a=1'));
  await world.restore(backup, async () => {
    const epoch = { topic: 'list', partition: 0, atLeast: 5 };
    await servicesOf(world.server).controller.beginEpochs([epoch]);
    await world.write('list', 'x=1');
  });
  await returns(world);
  expect(await world.rows('list')).toEqual(['a=1', 'b=1', 'x=1']);
});

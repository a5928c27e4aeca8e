/** Tests that a mirror shows what a new one would show, after any absence and with any clock. */
import { Cluster } from '@odradek/client';
import { ClusterSource } from '@odradek/client/mirror-source';
import { Transactions } from '@odradek/client/transactions';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { connectionPair } from '../testing/connection-pair.ts';
import { COMPACTED, MirrorWorld, servicesOf } from '../testing/mirror-world.ts';

vi.setConfig({ testTimeout: 60_000 });

const DAY_MS = 86_400_000;
const SHORT_TOMBSTONES = { ...COMPACTED, 'delete.retention.ms': '1000' };

const following = async (config: Record<string, string>): Promise<MirrorWorld> => {
  const world = await MirrorWorld.start();
  await world.createTopic('list', config);
  await world.write('list', 'secret=1', 'keep=1');
  world.follow();
  await world.untilCurrent('list');
  return world;
};

/** Writes the batches, and compacts until their tombstones are gone. */
const expire = async (world: MirrorWorld, ...batches: readonly string[]): Promise<void> => {
  await world.write('list', ...batches, 'other=1');
  await world.compact('list');
  await world.pass(1_100);
  await world.write('list', 'other=2', 'other=3');
  await world.compact('list');
};

describe('a mirror that has missed a tombstone', () => {
  it.each([0, -40 * DAY_MS, 40 * DAY_MS])(
    'starts again, also if its clock has moved by %i ms',
    async (skewMs) => {
      const world = await following(SHORT_TOMBSTONES);
      const before = world.idOf('list');
      await world.restartDevice();
      await expire(world, 'secret');
      world.deviceSkewMs = skewMs;
      world.follow();
      await world.untilCurrent('list');
      expect(await world.rows('list')).toEqual(['keep=1', 'other=3']);
      expect(world.notices).toEqual(['deletionsMissed']);
      expect(world.idOf('list')).not.toBe(before);
    },
  );

  it('starts again after a short outage if the time for tombstones was shortened meanwhile', async () => {
    const world = await following(COMPACTED);
    world.goOffline();
    await world.configure(world.server, 'list', SHORT_TOMBSTONES);
    await expire(world, 'secret');
    expect(await world.rows('list')).toEqual(['keep=1', 'secret=1']);
    world.goOnline();
    await world.untilCurrent('list');
    expect(await world.rows('list')).toEqual(['keep=1', 'other=3']);
  });

  it('remembers its doubt when it stops before the comparison', async () => {
    const world = await following(SHORT_TOMBSTONES);
    await world.restartDevice();
    await expire(world, 'secret');
    const { log } = servicesOf(world.device).replicas.get('list', 0)!;
    // The audit begins with a flush.
    const audit = vi.spyOn(log!, 'flush').mockReturnValueOnce(new Promise(() => {}));
    world.follow();
    await world.until(() => audit.mock.calls.length > 0);
    expect(await world.rows('list')).toEqual(['keep=1', 'other=3', 'secret=1']);
    expect(world.mirror.getSnapshot().topics).toEqual([{ topic: 'list', state: 'mirrored' }]);
    await world.restartDevice();
    world.follow();
    await world.untilCurrent('list');
    expect(await world.rows('list')).toEqual(['keep=1', 'other=3']);
  });

  it('is repaired if an earlier version has made it', async () => {
    const world = await following(SHORT_TOMBSTONES);
    await world.restartDevice();
    await expire(world, 'secret');
    // That version copied across the gap, and stored only the ids of the source.
    const { replicas, controller, image } = servicesOf(world.device);
    const theirs = servicesOf(world.server).replicas.get('list', 0)!.log!;
    const own = replicas.get('list', 0)!.log!;
    while (own.logEndOffset < theirs.logEndOffset) {
      const options = { maxBytes: 1, atLeastOneBatch: true, below: theirs.logEndOffset };
      const read = await theirs.read(own.logEndOffset, options);
      if (read.status === 'ok') own.appendAsFollower(read.records[0]!);
    }
    const unknown = { isComplete: undefined, inherited: undefined } as object;
    await controller.changeMirror(image.topics.get('list')!, () => unknown);
    await world.configure(world.device, 'list', { 'retention.ms': String(7 * DAY_MS) });
    await world.restartDevice();
    world.follow();
    await world.untilCurrent('list');
    expect(await world.rows('list')).toEqual(['keep=1', 'other=3']);
    expect(world.device.broker.image.topicConfigs.get('list')!['retention.ms']).toBe('-1');
  });
});

describe('a mirror of a compacted topic', () => {
  it('is kept after a long absence in which none of its rows was deleted', async () => {
    const world = await following(SHORT_TOMBSTONES);
    await world.restartDevice();
    await expire(world, 'secret=2', 'brief=1', 'brief');
    world.follow();
    await world.untilCurrent('list');
    expect(await world.rows('list')).toEqual(['keep=1', 'other=3', 'secret=2']);
    expect(world.notices).toEqual([]);
  });

  it('downloads the topic only once at first', async () => {
    const world = await MirrorWorld.start();
    await world.createTopic('list', COMPACTED);
    await world.write('list', 'a=1', 'a=2', `b=${'x'.repeat(100_000)}`, 'c=1');
    await world.compact('list');
    world.follow();
    await world.untilCurrent('list');
    expect(world.link.downloadedBytes).toBeLessThan(130_000);
  });

  it('shows the right rows if the source does not tell its settings', async () => {
    const world = await MirrorWorld.start();
    const config = vi.spyOn(ClusterSource.prototype, 'topicConfig').mockResolvedValue(new Map());
    onTestFinished(() => config.mockRestore());
    await world.createTopic('list', SHORT_TOMBSTONES);
    await world.write('list', 'secret=1', 'keep=1');
    world.follow();
    await world.untilCurrent('list');
    world.goOffline();
    await expire(world, 'secret');
    world.goOnline();
    await world.untilCurrent('list');
    expect(await world.rows('list')).toEqual(['keep=1', 'other=3']);
    expect(world.notices).toEqual(['deletionsMissed']);
  });

  it('keeps tombstones for readers that return later', async () => {
    const world = await following(SHORT_TOMBSTONES);
    await world.write('list', 'secret', 'other=1');
    await world.pass(3_000);
    await world.write('list', 'other=2', 'other=3');
    await world.until(async () => !(await world.records(world.device, 'list')).includes('other=1'));
    const records = await world.records(world.device, 'list');
    expect(records.filter((it) => it.startsWith('secret'))).toEqual(['secret']);
  });

  it('starts again when most of it is expired tombstones', async () => {
    const world = await following(SHORT_TOMBSTONES);
    const tombstones = ['a', 'b', 'c'].map((it) => it.repeat(400_000));
    await world.write('list', ...tombstones, 'other=0');
    await world.pass(2_000);
    world.goOffline();
    await expire(world);
    world.goOnline();
    await world.until(() => world.notices.length > 0);
    await world.untilCurrent('list');
    const records = await world.records(world.device, 'list');
    expect(records.filter((it) => !it.includes('='))).toHaveLength(0);
    expect(world.notices).toEqual(['tombstonesExpired']);
  });

  it('has all rows in spite of a window', async () => {
    const world = await MirrorWorld.start();
    await world.createTopic('list', COMPACTED);
    await world.write('list', 'old=1');
    await world.pass(2_000);
    world.follow({ windowMs: 1_000 });
    await world.untilCurrent('list');
    expect(await world.rows('list')).toEqual(['old=1']);
  });
});

describe('a mirror of a compacted topic with transactions', () => {
  const withOpenTransaction = async () => {
    const world = await following(SHORT_TOMBSTONES);
    const host = world.hostOf(async () => {
      const { ends } = connectionPair();
      world.acceptAtServer(ends[1]);
      return ends[0];
    });
    const cluster = new Cluster(host, { bootstrap: [{ host: 'broker', port: 9092 }] });
    onTestFinished(() => cluster.close());
    const transaction = await new Transactions(cluster, { id: 'till' }).begin();
    await transaction.send('list', { key: 'keep', value: 2 });
    await world.until(async () => (await world.rows('list')).includes('keep=2'));
    return { world, transaction };
  };

  it('is kept although it has aborted records that the source has removed', async () => {
    const { world, transaction } = await withOpenTransaction();
    await transaction.abort();
    await world.pass(1_000);
    await world.restartDevice();
    await expire(world);
    world.follow();
    await world.untilCurrent('list');
    expect(world.notices).toEqual([]);
  });

  it('starts again if it has missed the marker, which would stop its readers for ever', async () => {
    const { world, transaction } = await withOpenTransaction();
    await world.restartDevice();
    await transaction.abort();
    await expire(world);
    await expire(world);
    world.follow();
    await world.untilCurrent('list');
    const log = servicesOf(world.device).replicas.get('list', 0)!.log!;
    expect(log.lastStableOffset).toBe(log.highWatermark);
    expect(await world.rows('list')).toEqual(['keep=1', 'other=3', 'secret=1']);
  });
});

describe('the settings of a mirror', () => {
  it('follow those of the source, unless they were changed in the mirror', async () => {
    const world = await following({});
    await world.configure(world.device, 'list', { 'retention.ms': String(DAY_MS) });
    await world.configure(world.server, 'list', { 'cleanup.policy': 'compact' });
    const config = () => world.device.broker.image.topicConfigs.get('list')!;
    await world.until(() => config()['cleanup.policy'] === 'compact');
    expect(config()['retention.ms']).toBe(String(DAY_MS));
  });
});

describe('a device with a wrong clock', () => {
  it('keeps the records that the server has', async () => {
    const world = await following({});
    world.deviceSkewMs = 40 * DAY_MS;
    await world.pass(3_000);
    expect(await world.rows('list')).toEqual(['keep=1', 'secret=1']);
  });

  it.each([-DAY_MS, DAY_MS])('has the window of the server’s clock (%i ms)', async (skewMs) => {
    const world = await MirrorWorld.start();
    world.deviceSkewMs = skewMs;
    await world.createTopic('list');
    await world.write('list', 'old=1');
    await world.pass(11_000);
    await world.write('list', 'new=1');
    world.follow({ windowMs: 10_000 });
    await world.untilCurrent('list');
    await world.pass(3_000);
    expect(await world.rows('list')).toEqual(['new=1']);
    await world.until(async () => (await world.rows('list')).length === 0);
  });
});

it.each(['selection', 'setting'])(
  'a mirror gets the older records once when a %s widens its window',
  async (by) => {
    const world = await MirrorWorld.start();
    await world.createTopic('list');
    await world.write('list', 'old=1');
    await world.pass(11_000);
    await world.write('list', 'new=1');
    world.follow({ windowMs: 10_000 });
    await world.untilCurrent('list');
    if (by === 'selection')
      world.mirror.select({ topics: ['list'], isWanted: () => true, windowMs: DAY_MS });
    else {
      await world.configure(world.device, 'list', { 'retention.ms': '-1' });
      await world.restartDevice();
      world.follow({ windowMs: 10_000 });
    }
    await world.untilCurrent('list');
    expect(await world.rows('list')).toEqual(['new=1', 'old=1']);
    expect(world.notices).toEqual(['olderRecordsMissed']);
  },
);

/** Tests a mirror and a producer on a slow link, and on a dead one. */
import { Cluster, Producer } from '@odradek/client';
import { describe, expect, it, vi } from 'vitest';
import { MirrorWorld } from '../testing/mirror-world.ts';

vi.setConfig({ testTimeout: 60_000 });

const rowOf = (key: string, sizeBytes: number): string => `${key}=${'x'.repeat(sizeBytes)}`;

const slowWorld = async (...batches: readonly string[]): Promise<MirrorWorld> => {
  const world = await MirrorWorld.start();
  await world.createTopic('list');
  await world.write('list', ...batches);
  world.link.bytesPerSecond = 20_000;
  return world;
};

describe('a mirror at 20 kB/s', () => {
  it('loads a batch of 1 MB once, although its other requests wait behind the batch', async () => {
    const world = await slowWorld(rowOf('a', 1_000_000));
    world.follow();
    await world.untilCurrent('list');
    expect(world.link.downloadedBytes).toBeLessThan(1_050_000);
    expect(world.reports.map(({ state }) => state)).not.toContain('away');
  });

  it('does not load it again when a topic is added meanwhile', async () => {
    const world = await slowWorld('a=1');
    await world.createTopic('other');
    world.follow({ isWanted: (topic) => topic === 'other' });
    await world.untilCurrent('other');
    world.mirror.select({ topics: null, isWanted: () => true });
    await world.untilCurrent('list');
    world.mirror.select({ topics: null, isWanted: (topic) => topic === 'list' });
    await world.pass(2_000);
    await world.write('list', rowOf('b', 1_000_000));
    await world.pass(2_000);
    world.mirror.select({ topics: null, isWanted: () => true });
    await world.until(async () => (await world.rows('list')).length === 2);
    expect(world.link.downloadedBytes).toBeLessThan(1_050_000);
  });

  it('loads it from a server that sends it as one message', async () => {
    const world = await slowWorld(rowOf('a', 500_000));
    world.link.pieceBytes = Infinity;
    world.follow();
    await world.untilCurrent('list');
    expect(await world.rows('list')).toHaveLength(1);
  });

  it('shows the first rows of a large topic after a few seconds', async () => {
    const world = await slowWorld(...Array.from({ length: 60 }, (_, at) => rowOf(`k${at}`, 8_000)));
    world.follow();
    await world.pass(8_000);
    expect((await world.rows('list')).length).toBeGreaterThan(5);
  });
});

describe('a mirror', () => {
  it('notices a silent connection after its timeout', async () => {
    const world = await slowWorld('a=1');
    world.follow();
    await world.untilCurrent('list');
    world.mute();
    world.goOffline();
    await world.pass(11_000);
    expect(world.mirror.getSnapshot().state).toBe('away');
  });

  it('is away while small responses get through and records do not', async () => {
    const world = await slowWorld(rowOf('a', 10_000));
    world.link.writeBytesMax = 5_000;
    world.follow();
    await world.pass(12_000);
    world.reports.length = 0;
    await world.pass(20_000);
    expect(new Set(world.reports.map(({ state }) => state))).toEqual(new Set(['away']));
    world.link.writeBytesMax = Infinity;
    await world.untilCurrent('list');
  });
});

describe('a producer at 20 kB/s', () => {
  const send = async (sizes: readonly number[], deliveryTimeoutMs: number): Promise<number> => {
    const world = await slowWorld();
    const bootstrap = [{ host: 'broker', port: 9092 }];
    const cluster = new Cluster(world.host, { bootstrap, requestTimeoutMs: 5_000 });
    const producer = new Producer(cluster, { deliveryTimeoutMs, batchBytes: 16_000 });
    const key = Uint8Array.of(65);
    await Promise.all(sizes.map((it) => producer.send('list', { key, value: new Uint8Array(it) })));
    cluster.close();
    return (await world.records(world.server, 'list')).length;
  };

  it('delivers a backlog that takes longer than the delivery timeout', async () => {
    const sizes = Array.from({ length: 30 }, () => 15_000);
    expect(await send(sizes, 8_000)).toBe(30);
  });

  it('delivers a record that takes longer than the request timeout, without seeing progress', async () => {
    expect(await send([200_000], 120_000)).toBe(1);
  });
});

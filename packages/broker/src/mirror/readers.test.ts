/** Tests consumers of a topic that is replaced while they read it. */
import { Bus, Cluster, Consumer, NoOffset } from '@odradek/client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connectionPair } from '../testing/connection-pair.ts';
import { MirrorWorld } from '../testing/mirror-world.ts';
import { createTopic, produce } from '../testing/stories.ts';

vi.setConfig({ testTimeout: 60_000 });

const clientOfDevice = (world: MirrorWorld): Cluster => {
  const host = world.hostOf(async () => {
    const { ends } = connectionPair();
    world.device.broker.accept(ends[1], 'PLAINTEXT');
    return ends[0];
  });
  const cluster = new Cluster(host, { bootstrap: [{ host: 'broker', port: 9092 }] });
  onTestFinished(() => cluster.close());
  return cluster;
};

it.each([{}, { group: 'readers' }, { group: 'readers', protocol: 'classic' } as const])(
  'a consumer of an unused topic goes on with all partitions of the mirror that replaces it: %o',
  async (options) => {
    const world = await MirrorWorld.start();
    await world.createTopic('list', {}, 3);
    for (const partition of [0, 1, 2])
      await produce(world.server.connect(), 'list', [String(partition)], { partition });
    await createTopic(world.device.connect(), 'list');
    const bus = new Bus(clientOfDevice(world));
    const partitions: number[] = [];
    const reading = (async () => {
      for await (const { partition } of bus.consume('list', { ...options, from: 'earliest' }))
        if (partitions.push(partition) === 3) break;
    })();
    await world.pass(5_000);
    world.follow();
    await Promise.race([reading, world.pass(30_000)]);
    expect(partitions.toSorted((a, b) => a - b)).toEqual([0, 1, 2]);
  },
);

it('a consumer without automatic resets fails at once when its mirror starts again, even without records', async () => {
  const world = await MirrorWorld.start();
  await world.createTopic('list');
  const backup = await world.backUp();
  await world.write('list', 'a=1');
  world.follow();
  await world.untilCurrent('list');
  const consumer = new Consumer(clientOfDevice(world), { from: 'none' });
  const partition = { topic: 'list', partition: 0 };
  await consumer.assign([partition]);
  consumer.seek(partition, 'earliest');
  await consumer.poll();
  await world.restore(backup, async () => {});
  await expect(consumer.poll(undefined, { waitMs: 10_000 })).rejects.toThrow(NoOffset);
});

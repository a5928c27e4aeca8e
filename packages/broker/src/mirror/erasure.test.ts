/** Tests what happens to a mirror when its source erases records. */
import { buildBatch, crc32cJs, utf8Encode } from '@odradek/protocol';
import { expect, it, vi } from 'vitest';
import { api } from '../testing/api.ts';
import { MirrorWorld } from '../testing/mirror-world.ts';

vi.setConfig({ testTimeout: 60_000 });

const ERASING = { 'odradek.erase.request': '1' };

async function markDeleted(world: MirrorWorld, key: string): Promise<void> {
  const headers = [{ key: 'odradek.mark', value: utf8Encode('deleted') }];
  const timestampMs = world.clock.wallTimeMs();
  const records = [{ timestampMs, key: utf8Encode(key), value: null, headers }];
  const partitionData = [{ index: 0, records: buildBatch({ records, crc32c: crc32cJs }) }];
  const topicData = [{ name: 'chat', partitionData }];
  const body = { transactionalId: null, acks: -1, timeoutMs: 5_000, topicData };
  await world.server.connect().request(api.produce, 9, body);
  await world.until(async () => {
    const left = await world.records(world.server, 'chat');
    return left.includes(key) && !left.some((it) => it.startsWith(`${key[0]}=`));
  });
}

it('a mirror copies a log with erased records, and erases its own as the source does', async () => {
  const world = await MirrorWorld.start();
  await world.createTopic('chat', ERASING);
  await world.write('chat', 'a=1', 'a=2', 'b=1 a=3', 'c=1');
  await markDeleted(world, 'a|');
  world.follow();
  await world.untilCurrent('chat');
  const copy = (): Promise<readonly string[]> => world.records(world.device, 'chat');
  expect(await copy()).toEqual(['b=1', 'c=1', 'a|']);

  await markDeleted(world, 'b|');
  await world.until(async () => !(await copy()).includes('b=1'));
  await world.restartDevice();
  await world.write('chat', 'c=2');
  world.follow();
  await world.untilCurrent('chat');
  expect(await copy()).toEqual(['c=1', 'a|', 'b|', 'c=2']);
  expect(world.device.broker.image.topicConfigs.get('chat')).toMatchObject(ERASING);
  expect(world.notices).toEqual([]);
});

it('a mirror erases what it has copied before its source began to erase', async () => {
  const world = await MirrorWorld.start();
  await world.createTopic('chat');
  await world.write('chat', 'a=1', 'b=1');
  world.follow();
  await world.untilCurrent('chat');
  await world.configure(world.server, 'chat', ERASING);
  await markDeleted(world, 'a|');
  await world.pass(70_000);
  await world.until(async () => !(await world.records(world.device, 'chat')).includes('a=1'));
  expect(await world.records(world.device, 'chat')).toEqual(['b=1', 'a|']);
});

/** Counts the requests of a mirror whose source has no news. */
import { expect, it, vi } from 'vitest';
import { metricOf } from '../testing/metrics.ts';
import { MirrorWorld } from '../testing/mirror-world.ts';

vi.setConfig({ testTimeout: 60_000 });

async function idleWorld(): Promise<MirrorWorld> {
  const world = await MirrorWorld.start();
  await world.createTopic('list');
  await world.write('list', 'a=1', 'b=2');
  world.follow();
  await world.untilCurrent('list');
  await world.pass(12_000);
  return world;
}

const requestsOf = ({ server }: MirrorWorld, api: string): number =>
  metricOf(server.broker, 'kafka_requests_total', api);

it('fetches once in five seconds, and does not ask for the list of all topics', async () => {
  const world = await idleWorld();
  const [fetches, lists] = [requestsOf(world, 'Fetch'), requestsOf(world, 'Metadata')];
  await world.pass(30_000);
  expect(requestsOf(world, 'Fetch') - fetches).toBeGreaterThan(4);
  expect(requestsOf(world, 'Fetch') - fetches).toBeLessThan(8);
  expect(requestsOf(world, 'Metadata') - lists).toBe(0);
});

it('gets a new record at once', async () => {
  const world = await idleWorld();
  await world.write('list', 'c=3');
  await world.pass(1_000);
  expect(await world.rows('list')).toHaveLength(3);
});

it('gets a new topic and a deletion at its next check', async () => {
  const world = await idleWorld();
  await world.deleteRecords(world.server, 'list', 1);
  await world.createTopic('other');
  await world.write('other', 'c=3');
  await world.pass(7_000);
  expect([await world.rows('list'), await world.rows('other')]).toEqual([['b=2'], ['c=3']]);
});

it('notices a silent connection as soon as a busy mirror does', async () => {
  const world = await idleWorld();
  world.mute();
  world.goOffline();
  await world.pass(11_000);
  expect(world.mirror.getSnapshot().state).toBe('away');
});

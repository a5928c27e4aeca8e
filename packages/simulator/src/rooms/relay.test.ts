/** Pages on servers that share the partitions. */
import { topic } from '@odradek/client';
import { defineApp, type LimitOptions } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { messages, numbers, startTestWorld } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';

const ROOMS = numbers(6).map((it) => `team/${it}`);

/** The page has its socket at the first server, which owns `near`. The second owns `far`. */
async function start(limits: LimitOptions = {}) {
  const { world, rules } = await startTestWorld({ servers: 2, sharesPartitions: true, limits });
  const { scheduler, servers } = world;
  await world.wait(20_000);
  const freeze = (at: number): void => scheduler.pause(servers[at]!.process!);
  const thaw = (at: number): void => scheduler.resume(servers[at]!.process!);
  const scout = await WirePage.open(world, 'scout');
  freeze(1);
  for (const room of ROOMS) {
    scout.send({ type: 'join', room });
    await world.wait(30);
    scout.send({ type: 'leave', room });
  }
  const own = scout.all('joined').map(({ room }) => room);
  thaw(1);
  scout.connection.close();
  const [near, far] = [own[0]!, ROOMS.find((room) => !own.includes(room))!];
  expect([near, far]).not.toContain(undefined);
  const page = await WirePage.open(world, 'ann', { writer: 'outbox' });
  const stored = async (room: string): Promise<unknown[]> => {
    const reader = await WirePage.open(world, 'reader');
    return reader.values(await reader.follow(room, 'messages'));
  };
  return { world, rules, page, near, far, freeze, thaw, stored };
}

describe('writes', () => {
  it.each(['dies', 'leaves', 'freezes'])('land once and in order if the owner %s', async (how) => {
    const { world, page, near, far, freeze, thaw, stored } = await start();
    const [nearId, farId] = [
      await page.follow(near, 'messages'),
      await page.follow(far, 'messages'),
    ];
    let last = 0;
    for (const value of numbers(60)) {
      last = page.write(far, 'messages', value);
      await world.wait(1);
      if (value !== 30) continue;
      if (how === 'dies') world.servers[1]!.kill();
      else if (how === 'leaves') void world.servers[1]!.stop();
      else freeze(1);
    }
    page.write(near, 'messages', 'meanwhile');
    await world.until(() => page.values(nearId).length === 1, 500);
    await page.answer(last);
    if (how === 'freezes') thaw(1);
    await world.wait(20_000);
    expect(await stored(far)).toEqual(numbers(60));
    expect(page.all('written')).toHaveLength(61);
    expect(page.all('failed')).toContainEqual(
      expect.objectContaining({ id: farId, isMoved: true }),
    );
    expect(page.isClosed).toBe(false);
  });

  it('are not doubled by an entrance that wakes after the page has gone elsewhere', async () => {
    const { world, page, far, freeze, thaw, stored } = await start();
    freeze(0);
    const sequence = page.write(far, 'messages', 'once');
    const again = await WirePage.open(world, 'ann', { writer: 'outbox', server: 1 });
    await again.answer(again.write(far, 'messages', 'once', { sequence, isRepeated: true }));
    thaw(0);
    await page.answer(sequence);
    expect(await stored(far)).toEqual(['once']);
  });

  it('say why they wait for a dead owner, and can be withdrawn', async () => {
    const { world, page, far } = await start();
    for (const node of [world.brokers[0]!, world.servers[1]!]) node.kill();
    const sequence = page.write(far, 'messages', 1);
    await world.until(() => page.all('delayed').length > 0);
    expect(page.all('delayed')[0]).toMatchObject({ sequence, errorName: 'ClusterUnavailable' });
    page.send({ type: 'withdraw', sequence });
    expect(await page.answer(sequence)).toMatchObject({ errorName: 'Cancelled' });
  });
});

describe('rights', () => {
  it('last at all owners for as long as the page renews its token', async () => {
    const app = defineApp({
      topics: [messages],
      authenticate: () => ({ id: 'ann' }),
      rooms: { 'team/:id': { read: () => true } },
    });
    const { world, bus } = await startTestWorld({ app, servers: 2, sharesPartitions: true });
    for (const node of world.servers) node.expiryOf = Number;
    await world.wait(20_000);
    const token = (): string => `${bus.cluster.host.clock.wallTimeMs() + 20_000}`;
    const page = await WirePage.open(world, token());
    page.onFrame = ({ type }) => type === 'renew' && page.send({ type: 'token', token: token() });
    for (const room of ROOMS) await page.follow(room, 'messages');
    await world.wait(65_000);
    expect(page.all('renew')).toHaveLength(6);
    expect([...page.all('bye'), ...page.all('failed')]).toEqual([]);
    page.onFrame = () => {};
    await world.until(() => page.isClosed);
    expect(page.all('bye')).toMatchObject([{ errorName: 'Unauthenticated' }]);
  });

  it.each([
    ['dies', true],
    ['leaves', true],
    ['dies', false],
  ])('over stored copies are checked if an owner %s (views: %s)', async (how, hasView) => {
    const notes = topic('notes', { keep: 'latest', partitions: 2 });
    const app = defineApp({
      topics: [notes],
      authenticate: () => ({ id: 'ann' }),
      rooms: { 'team/:id': { read: () => true, ...(hasView && { view: { notes: () => true } }) } },
    });
    const { world } = await startTestWorld({ app, servers: 2, sharesPartitions: true });
    await world.wait(20_000);
    const page = await WirePage.open(world, 'ann');
    for (const room of ROOMS) page.send({ type: 'join', room });
    await world.wait(10_000);
    expect([page.all('joined').length, page.all('hidden')]).toEqual([ROOMS.length, []]);
    if (how === 'dies') world.servers[1]!.kill();
    else void world.servers[1]!.stop();
    await world.wait(30_000);
    expect([page.all('hidden').length > 0, page.isClosed]).toEqual([hasView, false]);
  });

  it.each([0, 1])('end with a recheck while server %i is frozen', async (frozen) => {
    const { world, rules, page, far, freeze, thaw } = await start();
    const id = await page.follow(far, 'messages');
    const bob = await WirePage.open(world, 'bob', { server: 1 - frozen });
    freeze(frozen);
    rules.banned.add(`ann ${far}`);
    await world.result(world.servers[1 - frozen]!.server!.recheck({ user: 'ann' }));
    await bob.answer(bob.write(far, 'messages', 'secret'));
    thaw(frozen);
    await world.wait(10_000);
    expect(page.all('denied')[0]).toMatchObject({ room: far, errorName: 'NotAllowed' });
    expect(page.values(id)).toEqual([]);
  });
});

describe('limits', () => {
  it('count for all owners together', async () => {
    const { world, page, near, far } = await start({
      connection: { rooms: 1, recordsPerSecond: 2 },
    });
    for (const room of [far, near]) page.send({ type: 'join', room });
    const sequences = numbers(40).map((it) => page.write(it % 2 ? far : near, 'messages', it));
    await world.wait(400);
    expect(page.all('denied')).toMatchObject([{ room: near, errorName: 'TooManyRooms' }]);
    expect(page.all('written')).toHaveLength(20);
    expect(await page.answer(sequences.at(-1)!)).toMatchObject({ type: 'written' });
  });

  it.each(['near', 'far'] as const)(
    'end a page whose write to a %s room is no record',
    async (which) => {
      const { world, page, ...rooms } = await start();
      page.send({ type: 'write', sequence: 1, room: rooms[which], topic: 'messages' });
      await world.until(() => page.isClosed);
      expect(page.all('bye')).toMatchObject([{ errorName: 'InvalidMessage' }]);
    },
  );

  it.each(['near', 'far'] as const)(
    'keep little for a page that does not read a %s room',
    async (which) => {
      const { world, rules, page, ...rooms } = await start();
      const room = rooms[which];
      const [bob, cid] = [await WirePage.open(world, 'bob'), await WirePage.open(world, 'cid')];
      const [ofAnn, ofCid] = [
        await page.follow(room, 'messages'),
        await cid.follow(room, 'messages'),
      ];
      for (const slow of [page, cid]) slow.connection.pause();
      for (const _ of numbers(60))
        await bob.answer(bob.write(room, 'messages', 'x'.repeat(100_000)));
      // Now Ann gets only what is in some buffer.
      rules.banned.add(`ann ${room}`);
      await world.result(world.servers[0]!.server!.recheck({ user: 'ann' }));
      for (const slow of [page, cid]) slow.connection.resume();
      await world.until(() => page.all('denied').length > 0 && cid.records(ofCid).length === 60);
      expect(page.records(ofAnn).length).toBeLessThan(30);
    },
  );
});

it('presence and signals reach other entrances, hide a silent page, and outlive the owner', async () => {
  const { world, page, far: room } = await start();
  const watchers = [
    await WirePage.open(world, 'bob'),
    await WirePage.open(world, 'cid', { server: 1 }),
  ];
  for (const each of watchers) {
    each.send({ type: 'join', room });
    each.send({ type: 'watch', room, isOn: true });
  }
  await world.wait(100);
  page.send({ type: 'join', room });
  page.send({ type: 'presence', room, state: '1' });
  page.send({ type: 'signal', room, name: 'wave', data: '2' });
  await world.wait(90_000);
  for (const each of watchers) {
    expect(each.members(room)).toEqual({ ann: 1 });
    expect(each.all('signal')).toMatchObject([{ member: page.all('welcome')[0]!.member }]);
  }
  page.connection.pause();
  await world.wait(12_000);
  expect(watchers[0]!.members(room)).toEqual({});
  page.connection.resume();
  page.send({ type: 'presence', room, state: '3' });
  await world.wait(100);
  page.send({ type: 'presence', room, state: '4' });
  await world.wait(3000);
  expect(world.servers[0]!.server!.room(room).members()).toMatchObject([{ state: 4 }]);
  world.servers[1]!.kill();
  await world.wait(30_000);
  expect(watchers[0]!.members(room)).toEqual({ ann: 4 });
});

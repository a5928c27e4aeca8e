/** Tests that a user has one account, and is charged with what the server holds and does for them. */
import { listOffsets } from '@odradek/client';
import { describe, expect, it } from 'vitest';
import { numbers } from '../testing/test-app.ts';
import { ROOM, startUserWorld, verdictOn } from '../testing/user-world.ts';
import type { WirePage } from '../testing/wire-page.ts';

describe('the rate of a user', () => {
  const limits = { user: { recordsPerSecond: 1 } };

  it('is used up over HTTP for pages, too', async () => {
    const { world, open, stream } = await startUserWorld({ limits });
    await world.result(stream('eve').append([...numbers(9), 'x'.repeat(260_000)]));
    const [eve, ann] = [await open('eve'), await open('ann')];
    const startMs = world.scheduler.nowMs;
    for (const page of [ann, eve]) await page.answer(page.write(ROOM, 'events', 1));
    expect([ann, eve].map((page) => page.all('delayed')[0]?.errorName)).toEqual([
      undefined,
      'RateLimited',
    ]);
    expect(world.scheduler.nowMs - startMs).toBeGreaterThan(15_000);
  });

  it('is used up by a page for HTTP, also after the page has gone', async () => {
    const { world, open, post } = await startUserWorld({ limits });
    const page = await open('eve');
    await page.answer(page.write(ROOM, 'events', 'x'.repeat(250_000)));
    page.connection.close();
    await world.wait(1000);
    expect([await post('eve', '1'), await post('ann', '1')]).toEqual(['RateLimited', 'ok']);
    await world.wait(10_000);
    expect(await post('eve', '1')).toBe('ok');
  });

  it.each([true, false])(
    'pays for the row that a small update changes (allowed: %s)',
    async (isAllowed) => {
      const { world, rules, open } = await startUserWorld();
      const room = world.servers[0]!.server!.room(ROOM);
      const wide = Object.fromEntries(numbers(15_000).map((at) => [`f${at}`, 0]));
      await world.result(room.publish('tasks', { key: 'wide', value: wide }));
      await world.result(room.publish('tasks', { key: 'small', value: { f0: 0 } }));
      rules.write = () => isAllowed;
      async function timeOfUpdates(key: string): Promise<number> {
        const page = await open(key);
        const startMs = world.scheduler.nowMs;
        const all = numbers(10).map((f0) =>
          page.write(ROOM, 'tasks', { f0 }, { key, removed: [] }),
        );
        for (const each of all)
          expect(await verdictOn(page, each)).toBe(isAllowed ? 'ok' : 'NotAllowed');
        return world.scheduler.nowMs - startMs;
      }
      expect(await timeOfUpdates('small')).toBeLessThan(2000);
      expect(await timeOfUpdates('wide')).toBeGreaterThan(10_000);
    },
  );
});

describe('the memory of a user', () => {
  const limits = { user: { memoryBytes: 200_000 } };

  it('limits the rooms, subscriptions and presence of all their pages, and of nobody else', async () => {
    const { world, open } = await startUserWorld({ limits });
    const [first, second, ann] = [await open('eve'), await open('eve'), await open('ann')];
    for (const page of [first, second, ann]) await page.follow(ROOM, 'events');
    for (const _ of numbers(100)) first.request({ type: 'follow', room: ROOM, topic: 'events' });
    for (const at of numbers(10)) {
      first.send({ type: 'join', room: `team/more${at}` });
      await world.wait(100);
    }
    await world.wait(1000);
    for (const page of [second, ann]) {
      page.send({ type: 'join', room: 'team/2' });
      page.request({ type: 'count', room: ROOM, topic: 'events' });
      page.send({ type: 'watch', room: ROOM, isOn: true });
      page.send({ type: 'presence', room: ROOM, state: JSON.stringify('x'.repeat(2000)) });
    }
    await world.wait(1000);
    const errorsOf = (page: WirePage) =>
      page.messages.flatMap((it) => ('errorName' in it ? it.errorName : []));
    expect(errorsOf(second)).toEqual(['TooManyRooms', 'TooManyRequests', 'TooLarge', 'TooLarge']);
    expect(errorsOf(ann)).toEqual([]);
  });

  it.each(['closes', 'leaves', 'loses its right'])(
    'is all free again when a page %s',
    async (how) => {
      const { world, rules, open } = await startUserWorld({ limits });
      await world.result(world.servers[0]!.server!.room(ROOM).publish('events', { value: 1 }));
      // It keeps the account alive.
      const measuring = await open('eve');
      async function freeRooms(): Promise<number> {
        const before = measuring.all('joined').length;
        const rooms = numbers(200).map((at) => `team/free${at}`);
        for (const room of rooms) {
          const count = measuring.messages.length;
          measuring.send({ type: 'join', room });
          await world.until(() => measuring.messages.length > count);
        }
        for (const room of rooms) measuring.send({ type: 'leave', room });
        await world.wait(2000);
        return measuring.all('joined').length - before;
      }
      const free = await freeRooms();
      expect(free).toBeLessThan(200);

      const page = await open('eve');
      const request = { room: ROOM, topic: 'events' };
      await page.follow(ROOM, 'events');
      page.send({ type: 'read', id: page.request({ type: 'count', ...request }), offset: 0 });
      page.request({ type: 'older', ...request, before: 5, count: 5 });
      page.request({ type: 'verify', ...request, receipts: [[1, 0, 0]] });
      page.send({ type: 'watch', room: ROOM, isOn: true });
      for (const length of [3000, 2000]) {
        const json = JSON.stringify('x'.repeat(length));
        page.send({ type: 'presence', room: ROOM, state: json });
        page.send({ type: 'signal', room: ROOM, name: 'a', data: json });
      }
      expect(await freeRooms()).toBeLessThan(free - 5);
      if (how === 'loses its right') {
        rules.banned.add(`eve ${ROOM}`);
        await world.result(world.servers[0]!.server!.recheck());
      }
      if (how === 'closes') {
        const { read } = rules;
        rules.read = (user, room) => (room === 'team/2' ? new Promise(() => {}) : read(user, room));
        page.request({ type: 'verify', room: 'team/2', topic: 'events', receipts: [] });
        page.send({ type: 'join', room: 'team/2' });
        page.request({ type: 'verify', room: 'team/2', topic: 'events', receipts: [] });
        page.send({
          type: 'signal',
          room: 'team/2',
          name: 'a',
          data: JSON.stringify('x'.repeat(2000)),
        });
        await world.wait(100);
        page.connection.close();
      } else page.send({ type: 'leave', room: ROOM });
      await world.wait(6000);
      expect(await freeRooms()).toBe(free);
    },
  );
});

describe('a read marker', () => {
  async function markAll(hasEvents: boolean) {
    const { world, bus, open } = await startUserWorld({
      limits: { user: { recordsPerSecond: 1 } },
    });
    const rooms = numbers(30).map((at) => `team/${at}`);
    const server = world.servers[0]!.server!;
    for (const room of numbers(30).map((at) => `team/${hasEvents ? '' : 'other'}${at}`))
      await world.result(server.room(room).publish('events', { value: 1 }));
    const stored = async () =>
      (await world.result(listOffsets(bus.cluster, 'odradek.rooms.app.state', [0], -1))).get(0)!;
    const before = await stored();
    const page = await open('eve');
    for (const room of rooms) {
      page.send({ type: 'join', room });
      page.send({
        type: 'read',
        id: page.request({ type: 'count', room, topic: 'events' }),
        offset: 5,
      });
    }
    return async (waitMs: number) => (
      await world.wait(waitMs),
      Number(await stored()) - Number(before)
    );
  }

  it('is not stored for a room without events', async () => {
    expect(await (await markAll(false))(60_000)).toBe(0);
  });

  it('counts as a record', async () => {
    const storedAfter = await markAll(true);
    expect(await storedAfter(3000)).toBeLessThan(15);
    expect(await storedAfter(30_000)).toBe(30);
  });
});

/** Tests how rights end and return, and the limits of a user. */
import { describe, expect, it } from 'vitest';
import { messages, numbers, startTestWorld } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';

const ROOM = 'team/1';

describe('a recheck', () => {
  it.each(['runs', 'is frozen', 'gets the recheck late'])(
    'keeps later records from a user whose server %s',
    async (how) => {
      const { world, rules, bus } = await startTestWorld({ brokers: 3, servers: 2 });
      const leaderOf = (topic: string) =>
        world.result(bus.cluster.topic(topic)).then(({ partitions }) => partitions);
      const [control] = await leaderOf('odradek.rooms.app.control');
      const others = [1, 2, 3].filter((id) => id !== control!.leaderId);
      const replicas = [...others, control!.leaderId];
      await world.result(
        bus.admin.alterReassignments(
          [0, 1].map((partition) => ({ topic: 'messages', partition, replicas })),
        ),
      );
      await world.wait(2000);
      await world.result(bus.admin.electLeaders('preferred', null));
      const [ann, bob] = [
        await WirePage.open(world, 'ann', { server: 1 }),
        await WirePage.open(world, 'bob', { server: 1 }),
      ];
      const [annId, bobId] = [
        await ann.follow(ROOM, 'messages'),
        await bob.follow(ROOM, 'messages'),
      ];
      const [near, far] = world.servers;
      const room = near!.server!.room(ROOM);
      await world.result(room.publish(messages, { value: 'before' }));
      await world.until(() => ann.records(annId).length === 1);

      if (how === 'is frozen') world.scheduler.pause(far!.process!);
      const mend = world.network.cut(
        how === 'gets the recheck late' ? [[`b${control!.leaderId}`, 's2']] : [],
      );
      rules.banned.add(`ann ${ROOM}`);
      await world.result(near!.server!.recheck({ user: 'ann' }));
      await world.result(room.publish(messages, { value: 'after' }));
      await world.wait(3000);
      mend();
      world.scheduler.resume(far!.process!);
      await world.until(() => bob.records(bobId).length === 2);
      await world.wait(1000);
      expect(ann.values(annId)).toEqual(['before']);
      expect(ann.all('denied')).toEqual([
        { type: 'denied', room: ROOM, errorName: 'NotAllowed', reason: 'not a member' },
      ]);
    },
  );

  it('holds records back while the rule fails, and loses none if the right stays', async () => {
    const { world, rules } = await startTestWorld();
    const server = world.servers[0]!.server!;
    const page = await WirePage.open(world, 'ann');
    const id = await page.follow(ROOM, 'messages');
    rules.read = () => Promise.reject(new Error('the database is down'));
    await world.result(server.recheck({ room: ROOM }));
    for (const value of numbers(3))
      await world.result(server.room(ROOM).publish(messages, { value }));
    await world.wait(60_000);
    expect([page.values(id), page.all('denied')]).toEqual([[], []]);
    rules.read = () => true;
    await world.until(() => page.records(id).length >= 3);
    expect(page.values(id)).toEqual([0, 1, 2]);
  });

  it('overrules an answer that was on its way', async () => {
    const { world, rules } = await startTestWorld();
    const page = await WirePage.open(world, 'ann');
    rules.read = () => world.scheduler.sleep(2000).then(() => true);
    page.send({ type: 'join', room: ROOM });
    await world.wait(100);
    rules.read = () => false;
    await world.result(world.servers[0]!.server!.recheck({ user: 'ann', room: ROOM }));
    await world.until(() => page.all('denied').length > 0);
    expect(page.all('joined')).toEqual([]);
  });

  it('lets a denied page in when the right returns, and ends the connection of a user who has signed out', async () => {
    const { world, rules } = await startTestWorld();
    const server = world.servers[0]!.server!;
    rules.banned.add(`ann ${ROOM}`);
    const page = await WirePage.open(world, 'ann');
    page.send({ type: 'join', room: ROOM });
    await world.until(() => page.all('denied').length > 0);
    rules.banned.clear();
    await world.result(server.recheck({ room: ROOM }));
    expect(page.all('joined')).toHaveLength(1);
    rules.banned.add('ann');
    await world.result(server.recheck({ user: 'ann' }));
    expect([page.all('bye'), page.isClosed]).toMatchObject([
      [{ errorName: 'Unauthenticated' }],
      true,
    ]);
  });

  it('happens by itself after some time', async () => {
    const { world, rules } = await startTestWorld({ limits: { recheckIntervalMs: 20_000 } });
    const page = await WirePage.open(world, 'ann');
    await page.follow(ROOM, 'messages');
    rules.banned.add(`ann ${ROOM}`);
    await world.wait(20_100);
    expect(page.all('denied')).toHaveLength(1);
  });

  it('rejects a selection that would match nobody', async () => {
    const { world } = await startTestWorld();
    for (const selection of [{ user: 17 }, { userId: 'ann' }, 'ann'])
      await expect(world.servers[0]!.server!.recheck(selection as never)).rejects.toThrow(
        RangeError,
      );
  });
});

describe('a user', () => {
  it('is told the limits of rooms and connections', async () => {
    const { world } = await startTestWorld({
      limits: { connection: { rooms: 2 }, user: { rooms: 3, connections: 2 } },
    });
    const pages = [await WirePage.open(world, 'ann'), await WirePage.open(world, 'ann')];
    for (const page of pages) {
      for (const n of numbers(3)) page.send({ type: 'join', room: `team/${n}` });
      await world.wait(100);
    }
    expect(pages.map((page) => page.all('joined').length)).toEqual([2, 1]);
    expect(pages[0]!.all('denied')).toMatchObject([{ errorName: 'TooManyRooms' }]);
    expect((await WirePage.open(world, 'ann')).all('bye')).toMatchObject([
      { errorName: 'TooManyConnections' },
    ]);
    pages[0]!.connection.close();
    await world.wait(100);
    pages[1]!.send({ type: 'join', room: 'team/9' });
    await world.until(() => pages[1]!.all('joined').length === 2);
  });

  it('is read more slowly above the rate of requests', async () => {
    const { world } = await startTestWorld({ limits: { connection: { requestsPerSecond: 10 } } });
    const page = await WirePage.open(world, 'ann');
    numbers(300).forEach(() => page.send({ type: 'ping' }));
    await world.wait(5050);
    expect(page.all('pong')).toHaveLength(100 + 50);
    await world.until(() => page.all('pong').length === 300);
  });
});

/** Tests for whom a recheck asks `authenticate`. */
import { topic } from '@odradek/client';
import { defineApp } from '@odradek/rooms/app';
import { expect, it } from 'vitest';
import { hostJobs } from '../testing/host-jobs.ts';
import { WirePage } from '../testing/wire-page.ts';
import { RoomsWorld } from './rooms-world.ts';

const ROOM = 'team/1';

async function start(servers: number) {
  const state = { members: new Set(['ann', 'bob']), asked: [] as string[], delayMs: 0 };
  const app = defineApp({
    topics: [topic('messages', { keep: 'forever' })],
    async authenticate(_, { token }) {
      state.asked.push(token!);
      const user = { id: token!, isMember: state.members.has(token!) };
      await world.scheduler.sleep(state.delayMs);
      return user;
    },
    rooms: { 'team/:id': { read: (user) => user.isMember } },
  });
  // With peers, a user would be asked for at both the entrance and the owner.
  const world: RoomsWorld = new RoomsWorld({
    seed: 1,
    app,
    jobs: hostJobs(),
    brokers: 1,
    servers,
    sharesPartitions: false,
  });
  await world.start();
  return { world, state, server: world.servers[0]!.server! };
}

it('asks for a named user on every server, and for nobody if only a room is named', async () => {
  const { world, state, server } = await start(2);
  const ann = await WirePage.open(world, 'ann', { server: 1 });
  const bob = await WirePage.open(world, 'bob');
  for (const page of [ann, bob]) await page.follow(ROOM, 'messages');
  state.members.clear();
  state.asked.length = 0;
  await world.result(server.recheck({ room: ROOM }));
  expect(state.asked).toEqual([]);
  await world.result(server.recheck({ user: 'ann', room: ROOM }));
  await world.until(() => ann.all('denied').length > 0);
  expect([state.asked, bob.all('denied')]).toEqual([['ann'], []]);
});

it.each([
  ['ann', ['ann', 'ann']],
  ['bob', ['ann']],
])('asks again during a sign-in only if it is that of the named user: %s', async (user, asked) => {
  const { world, state, server } = await start(1);
  state.delayMs = 2000;
  void world.scheduler.sleep(500).then(() => server.recheck({ user, room: ROOM }));
  await WirePage.open(world, 'ann');
  expect(state.asked).toEqual(asked);
});

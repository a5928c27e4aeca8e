/** Tests a call in a database whose user loses the room before a bridge has brought its rows, in virtual time. */
import type { Mutation } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import type { GuardedOutsideCall } from '@odradek/rooms/bridges';
import { expect, it } from 'vitest';
import { ClientPage } from '../testing/client-page.ts';
import { add, cards, startBoard } from '../testing/test-board.ts';

const ROOM = 'team/1';
const RETRIES_MS = 30_000;

it.each([
  ['committed', 'recheck', { state: 'sent' }],
  ['committed', 'reconnect', { state: 'sent' }],
  ['not committed', 'recheck', { state: 'refused', errorName: 'NotAllowed' }],
  ['not committed', 'reconnect', { state: 'refused', errorName: 'NotAllowed' }],
])('a call that has %s gets its true outcome after a %s', async (state, how, expected) => {
  let mayRead = true;
  let first: GuardedOutsideCall<unknown> | undefined;
  let runs = 0;
  const outside: Mutation = {
    ...add,
    async runOutside(call: GuardedOutsideCall<unknown>) {
      first ??= call;
      if (state === 'committed') return {};
      if (mayRead) throw Object.assign(new Error('the database is down'), { retriable: true });
      return call.guarded!(async () => (runs++, {}));
    },
  };
  const world = await startBoard(
    defineApp({
      topics: [cards],
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: { 'team/:id': { read: () => mayRead, mutations: [outside] } },
    }),
  );
  const server = world.servers[0]!.server!;
  const page = new ClientPage(world, 'ann');
  const room = page.front().room(ROOM);
  room.onRefused(() => {});
  await page.lead();
  const made = await world.result(room.mutate(add, 'key'));
  await world.until(() => first !== undefined);
  page.setOffline(how === 'reconnect');
  mayRead = false;
  await world.result(server.recheck({ user: 'ann' }));
  page.setOffline(false);
  await world.wait(RETRIES_MS);
  if (state === 'committed') {
    const change = {
      ...{ position: 1, transaction: '1', key: null, value: null, version: 1, author: 'ann' },
      ...{ isOfTable: false, hasMore: false, call: { ...first!, result: undefined } },
    };
    await world.result(server.bridgePort().logOf('db').write(ROOM, 'cards', [change]));
  }
  expect([await world.result(made.settled()), runs]).toMatchObject([expected, 0]);
});

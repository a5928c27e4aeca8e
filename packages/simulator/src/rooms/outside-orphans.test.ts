/** Tests that a mutation in a database learns of orphans in the rooms of all peers. */
import { topic } from '@odradek/client';
import { childOf, defineApp, mutation, table } from '@odradek/rooms/strict';
import type { GuardedOutsideCall, OutsideFunction } from '@odradek/rooms/bridges';
import { expect, it } from 'vitest';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

const issues = topic('issues', { keep: 'latest', partitions: 4 });
const notes = table<{ issue: string }>(issues, 'notes', { indexes: { byIssue: ['issue'] } });

it('asks the server that has the room of a created row', async () => {
  const rooms = numbers(8).map((number) => `team/${number}`);
  const refused: string[] = [];
  const runOutside: OutsideFunction<unknown> = async (call: GuardedOutsideCall<unknown>) => {
    for (const room of rooms)
      for (const key of ['deleted', 'new']) {
        const created = { room, topic: 'issues', keys: [key], written: [], coming: [] };
        if (await call.orphans!.refusalOf(created)) refused.push(`${room} ${key}`);
      }
    return { relayed: { result: undefined } };
  };
  const create = { ...mutation('create', { topic: issues, run() {} }), runOutside };
  const app = defineApp({
    topics: { issues, notes },
    authenticate: () => undefined,
    rooms: {
      'team/:id': {
        read: () => true,
        mutations: [create],
        view: { notes: childOf(issues, 'issue') },
      },
    },
  });
  const world = await startBoard(app, { servers: 2, sharesPartitions: { standbys: 0 } });
  await world.until(() => world.servers.every(({ isReady }) => isReady));
  const server = world.servers[0]!.server!;
  for (const room of rooms)
    await world.result(server.room(room).publish(notes, { key: 'n', value: { issue: 'deleted' } }));
  await world.result(server.room('team/0').mutate(create, undefined, { user: { id: 'bob' } }));
  expect(refused).toEqual(rooms.map((room) => `${room} deleted`));
});

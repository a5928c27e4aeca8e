/** Server code that calls while the leader of a partition has just died. */
import { defineApp } from '@odradek/rooms/app';
import type { RoomServer } from '@odradek/rooms/server';
import { topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { startBoard } from '../testing/test-board.ts';

const ROOM = 'team/1';
const notes = topic<string>('notes', { partitions: 3 });
const cards = topic<string>('cards', { keep: 'latest', partitions: 3 });
const app = defineApp({
  topics: { notes, cards },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: { 'team/:id': { read: () => true } },
});

async function start(brokers = 3) {
  const world = await startBoard(app, { brokers, servers: 1 });
  const server = world.servers[0]!.server!;
  const room = server.room(ROOM);
  for (const value of ['first', 'second']) {
    await world.result(room.publish(notes, { value, author: 'ann' }));
    await world.result(room.publish(cards, { key: 'a', value, author: 'ann' }));
  }
  await world.wait(3000);
  return { world, server };
}

const CALLS: Record<string, [(server: RoomServer) => Promise<unknown>, object]> = {
  'read of events': [(it) => it.room(ROOM).read(notes), [{ value: 'first' }, { value: 'second' }]],
  'read of rows': [(it) => it.room(ROOM).read(cards), [{ value: 'second' }]],
  get: [(it) => it.room(ROOM).get(cards, 'a'), { value: 'second' }],
  listRooms: [(it) => it.listRooms('cards'), { rooms: { length: 1 } }],
  delete: [(it) => it.room(ROOM).delete(), {}],
  eraseAuthor: [(it) => it.eraseAuthor('ann'), { records: 4 }],
};

describe.each(Object.entries(CALLS))('%s', (_, [call, expected]) => {
  it.each([0, 1, 2])('waits for the successor of broker %i', async (index) => {
    const { world, server } = await start();
    world.brokers[index]!.kill();
    expect(await world.result(call(server))).toMatchObject(expected);
  });
});

it.each([5, 10, 20, 30, 45, 60, 80, 110, 150])(
  'eraseAuthor outlasts a broker that dies %i ms into it',
  async (delayMs) => {
    for (const index of [0, 1, 2]) {
      const { world, server } = await start();
      const killed = world.wait(delayMs).then(() => world.brokers[index]!.kill());
      const erasure = server.eraseAuthor('ann').catch((error: unknown) => error);
      await killed;
      expect(await world.result(erasure)).toMatchObject({ records: 4 });
      expect(await world.result(server.room(ROOM).read(notes))).toEqual([]);
    }
  },
);

it.each([
  [1, 0, 1000],
  [3, 25_000, 35_000],
])('a read rejects if all %i brokers stay down', async (brokers, minMs, maxMs) => {
  const { world, server } = await start(brokers);
  for (const broker of world.brokers) broker.kill();
  const startMs = world.scheduler.nowMs;
  await expect(world.result(server.room(ROOM).read(notes))).rejects.toMatchObject({
    retriable: true,
  });
  expect(world.scheduler.nowMs - startMs).toBeGreaterThanOrEqual(minMs);
  expect(world.scheduler.nowMs - startMs).toBeLessThan(maxMs);
});

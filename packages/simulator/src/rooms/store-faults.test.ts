/** Tests a server whose store cannot be read. */
import { DamagedStore } from '@odradek/rooms/store';
import { expect, it, vi } from 'vitest';
import { numbers, startTestWorld, tasks } from '../testing/test-app.ts';

it.each([
  [new Error('too many open files'), 0],
  [new DamagedStore('a wrong checksum'), 1],
])('loses no row to %s, and builds the store again %i times', async (error, rebuilds) => {
  const { world } = await startTestWorld();
  const node = world.servers[0]!;
  const room = node.server!.room('news');
  const put = (key: number): Promise<unknown> =>
    world.result(room.publish(tasks, { key: `${key}`, value: {} }));
  for (const key of numbers(30)) await put(key);
  const tables = [...node.store.tables].filter(([name]) => name.startsWith('tasks-'));
  const clears = tables.map(([, table]) => {
    vi.spyOn(table, 'get').mockImplementationOnce(() => {
      throw error;
    });
    return vi.spyOn(table, 'clear');
  });
  await put(30);
  expect((await world.result(room.read(tasks))).map(({ key }) => Number(key))).toEqual(numbers(31));
  expect(world.trace.lastLines('s1').some(({ text }) => text.includes(error.message))).toBe(true);
  expect(clears.flatMap(({ mock }) => mock.calls)).toHaveLength(rebuilds);
});

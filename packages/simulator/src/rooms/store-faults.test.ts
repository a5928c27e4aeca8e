/** Tests a server whose store cannot be read, or has lost its topic. */
import { DamagedStore } from '@odradek/rooms/store';
import { expect, it, vi } from 'vitest';
import { numbers, startTestWorld, tasks } from '../testing/test-app.ts';

async function start() {
  const { world, bus } = await startTestWorld({ stores: { memoryBytes: 4096 } });
  const node = world.servers[0]!;
  const room = node.server!.room('news');
  const put = (key: number): Promise<unknown> =>
    world.result(room.publish(tasks, { key: `${key}`, value: {} }));
  for (const key of numbers(30)) await put(key);
  const tables = [...node.store.tables].flatMap(([name, it]) =>
    name.startsWith('tasks-') ? it : [],
  );
  return { world, bus, room, put, tables };
}

it.each([
  [new Error('too many open files'), 0],
  [new DamagedStore('a wrong checksum'), 1],
])('loses no row to %s, and builds the store again %i times', async (error, rebuilds) => {
  const { world, room, put, tables } = await start();
  const clears = tables.map((table) => {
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

it('answers server code that meets the damage, once the store is built again', async () => {
  const { world, room, tables } = await start();
  const damage = new DamagedStore('its file is missing');
  for (const table of tables)
    vi.spyOn(table, 'scan').mockImplementationOnce(() => {
      throw damage;
    });
  expect(await world.result(room.read(tasks))).toHaveLength(30);
  for (const table of tables) vi.spyOn(table, 'erase').mockRejectedValueOnce(damage);
  expect(await world.result(room.delete())).toEqual({ isErased: true });
  await expect(room.read(tasks, { before: NaN })).rejects.toThrow('`before` must be');
});

it('drops the rows of a topic that has been missing for a minute', async () => {
  const { world, bus, tables } = await start();
  const entries = (): unknown[] =>
    tables.flatMap((it) => it.scan({ from: 'A', to: 'z', count: 1 }));
  await world.result(bus.admin.deleteTopic('tasks'));
  await world.wait(30_000);
  expect(entries()).not.toEqual([]);
  await world.wait(60_000);
  expect(entries()).toEqual([]);
});

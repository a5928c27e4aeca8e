/** Compares counts and sums by group with plain loops, under a view, offline and after restarts. */
import { defineApp, query, topic, totals } from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { SeededRandom } from '../seeded-random.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

const Task = z.object({
  list: z.string().optional(),
  isOpen: z.boolean(),
  tags: z.array(z.string()).default([]),
  hours: z.number().optional(),
  isSecret: z.boolean().default(false),
  parts: z.array(z.object({ sku: z.string(), count: z.number() })).optional(),
  cents: z.coerce.bigint().optional(),
});
type Task = z.input<typeof Task>;
const tasks = topic('tasks', { keep: 'latest', value: Task, indexes: { byOpen: ['isOpen'] } });
const app = defineApp({
  topics: { tasks },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: {
    team: {
      read: () => true,
      write: { tasks: () => true },
      view: {
        tasks: ({ id }, { value }) => id === 'ann' || (!value.isSecret && { except: ['hours'] }),
      },
    },
  },
});

async function start(user = 'ann', servers = 1) {
  const world = await startBoard(app, { servers });
  const server = () => world.servers[0]!.server!.room('team');
  const page = new ClientPage(world, user);
  await page.lead();
  return { world, server, page, room: page.front().room('team') };
}

const QUESTIONS = [
  {
    options: { index: 'byOpen', where: { isOpen: true }, by: 'list', sum: ['hours'] },
    groupsOf: (it: Task) => (it.isOpen ? [it.list] : []),
  },
  {
    options: { filter: { NOT: { list: 'a' } }, by: 'tags[]', sum: ['hours'] },
    groupsOf: (it: Task) =>
      it.list === 'a' ? [] : it.tags?.length ? [...new Set(it.tags)] : [undefined],
  },
  { options: { sum: ['hours'] }, groupsOf: () => [undefined] },
];

it.each([
  ['ann', 1],
  ['guest', 1],
  ['ann', 2],
  ['guest', 2],
])('gives %s the totals of plain loops, with %d servers', async (user, servers) => {
  const { world, server, page, room } = await start(user, servers);
  const random = new SeededRandom(servers, user);
  const rows = new Map<string, Task>();
  const shown = QUESTIONS.map(({ options }) => watched(totals(room, tasks, options as never)));
  watched(query(room, tasks));
  function expected(at: number) {
    const groups = new Map<unknown, { count: number; sums: { hours: number } }>();
    for (const row of [...rows.values()].filter((it) => user === 'ann' || !it.isSecret))
      for (const value of QUESTIONS[at]!.groupsOf(row)) {
        const { count = 0, sums: { hours = 0 } = {} } = groups.get(value) ?? {};
        const added = user === 'ann' ? (row.hours ?? 0) : 0;
        groups.set(value, { count: count + 1, sums: { hours: hours + added } });
      }
    return groups;
  }
  const maybe = <T>(values: T[]) => (random.happens(0.3) ? undefined : random.pick(values));
  const taskOf = (): Task => ({
    list: maybe(['a', 'b']),
    isOpen: random.happens(0.7),
    tags: maybe([[], ['x'], ['x', 'y', 'x']]),
    hours: maybe([0.5, 2, -1]),
    isSecret: random.happens(0.2),
  });
  for (const step of numbers(40)) {
    const key = `t${random.pick(numbers(6))}`;
    const value = random.happens(0.2) ? null : taskOf();
    const isOffline = user === 'ann' && step > 0 && random.happens(0.3);
    if (value) rows.set(key, value);
    else rows.delete(key);
    if (isOffline) {
      page.setOffline(true);
      await world.wait(100);
      void room.publish(tasks, { key, value });
    } else await world.result(server().publish(tasks, { key, value }));
    await world.wait(2000);
    const before = shown.map((it) => it.all.length);
    for (const [at, it] of shown.entries())
      expect([it().groups, it().isComplete]).toEqual([expected(at), true]);
    page.setOffline(false);
    await world.wait(isOffline ? 10_000 : 0);
    for (const [at, { options }] of QUESTIONS.entries()) {
      for (const it of shown[at]!.all.slice(before[at])) expect(it.groups).toEqual(expected(at));
      const asked = server().totals(tasks, { ...options, user: { id: user } } as never);
      expect(await world.result(asked)).toEqual(expected(at));
    }
  }
});

it('answers offline from the rows that the device has', async () => {
  const { world, server, page, room } = await start();
  for (const key of 'abc')
    await world.result(server().publish(tasks, { key, value: { isOpen: key < 'c', hours: 2 } }));
  watched(query(room, tasks, { index: 'byOpen', where: { isOpen: true } }));
  await world.wait(2000);
  page.setOffline(true);
  const open = watched(
    totals(room, tasks, { index: 'byOpen', where: { isOpen: true }, sum: ['hours'] }),
  );
  const all = watched(totals(room, tasks, { by: 'isOpen' }));
  await world.wait(2000);
  expect([open().groups.get(undefined)!.sums.hours, open().isComplete]).toEqual([4, true]);
  expect([[...all().groups.keys()], all().isComplete]).toEqual([[true], false]);
});

it('names the limit when there are too many groups', async () => {
  const { world, server, room } = await start();
  const shown = watched(totals(room, tasks, { by: 'tags[]' }));
  await world.wait(1000);
  const value = { isOpen: true, tags: numbers(1001).map(String) };
  await world.result(server().publish(tasks, { key: 'a', value }));
  await world.wait(1000);
  expect(shown().error?.message).toContain('may have 1000 groups');
  expect(shown().isComplete).toBe(false);
  const asked = world.result(server().totals(tasks, { by: 'tags[]' }));
  await expect(asked).rejects.toThrow('may have 1000 groups');
});

it.each([
  [{ by: 'lists' }, 'lists is not in the schema'],
  [{ by: 'tags' }, 'name its items as tags[]'],
  [{ sum: ['list'] }, 'list is no number'],
  [{ by: 'parts[].sku', sum: ['parts[].count'] }, 'are in one list'],
  [{ sum: ['cents'] }, 'cents is a bigint'],
  [{ sum: 'hours' }, '`sum` a list'],
])('refuses %j', async (options, message) => {
  const { world, server } = await start();
  await expect(world.result(server().totals(tasks, options as never))).rejects.toThrow(message);
});

/** Tests an offline `update` of a row that no open query of the tab has loaded. */
import { defineApp } from '@odradek/rooms/app';
import { count, query, topic } from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { ROOM, startAttachments } from '../testing/attachment-world.ts';
import { ClientPage, watched } from '../testing/client-page.ts';

const SETTLED_MS = 5000;

const tasks = topic<{ state: string }>('tasks', {
  keep: 'latest',
  partitions: 1,
  indexes: { byState: ['state'] },
});
const app = defineApp({
  topics: { tasks },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: { 'team/:id': { read: () => true, write: { tasks: () => true } } },
});
const inState = (state: string) => ({ index: 'byState', where: { state } }) as const;

async function start(isCached: boolean) {
  const { world, run, server } = await startAttachments(app);
  for (const [key, state] of Object.entries({ a: 'draft', b: 'open' }))
    await run(server().room(ROOM).publish(tasks, { key, value: { state } }));
  const page = new ClientPage(world, 'ann');
  if (isCached) {
    watched(query(page.front().room(ROOM), tasks, inState('draft')));
    await page.lead();
    await world.wait(SETTLED_MS);
    page.crash();
  }
  const room = page.front().room(ROOM);
  const list = watched(query(room, tasks, inState('open')));
  const number = watched(count(room, tasks, inState('open')));
  const byKey = watched(query(room, tasks, { key: 'b' }));
  await page.lead();
  await world.wait(SETTLED_MS);

  async function setOffline(isOffline: boolean): Promise<void> {
    page.setOffline(isOffline);
    await world.wait(SETTLED_MS);
  }

  async function open(key: string): Promise<void> {
    await run(room.update(tasks, key, { state: 'open' }));
    await world.wait(SETTLED_MS);
  }

  const shown = () => [list().rows.map(({ key }) => key), list().isComplete];
  await setOffline(true);
  expect(shown()).toEqual([['b'], true]);
  return { shown, number, byKey, open, setOffline };
}

it('moves a cached row into the list', async () => {
  const { shown, number, open } = await start(true);
  await open('a');
  expect([shown(), number().count]).toEqual([[['a', 'b'], true], 2]);
});

it('makes the list incomplete until the server answers, if the device lacks the row', async () => {
  const { shown, byKey, open, setOffline } = await start(false);
  await open('a');
  expect([shown(), byKey().isComplete]).toEqual([[['b'], false], true]);
  await setOffline(false);
  expect(shown()).toEqual([['a', 'b'], true]);
  await setOffline(true);
  expect(shown()).toEqual([['a', 'b'], true]);
});

it('leaves the list complete if the tab has the row', async () => {
  const { shown, open } = await start(false);
  await open('b');
  expect(shown()).toEqual([['b'], true]);
});

/** A page of 2050c415 keeps the proof of a write under a view, and sends it again after a restore. */
import { defineApp, topic } from '@odradek/rooms/strict';
import { ClientPage, backUp, startBoard } from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import type { EarlierClient } from '../rooms/model/releases/device.ts';
import { storedData, type StoredFiles } from './stored-data.ts';

it('its lost update waits for the lost write that has made the row private', async () => {
  const files = await storedData<StoredFiles>('rooms-client-2050c415');
  const url = `data:text/javascript;base64,${files['client.mjs']}`;
  const earlier = (await import(url)) as EarlierClient;
  const app = defineApp({
    topics: { tasks: topic<{ isPrivate?: boolean }>('tasks', { keep: 'latest' }) },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      firm: {
        read: () => true,
        write: { tasks: () => true },
        view: { tasks: ({ id }, { value }) => !value.isPrivate || id !== 'cat' },
      },
    },
  });
  const world = await startBoard(app, { servers: 1 });
  const server = () => world.servers[0]!.server!.room('firm');
  const stored = async () => (await world.result(server().get('tasks', 'a')))?.value;
  await world.result(server().publish('tasks', { key: 'a', value: {} }));
  const restore = await backUp(world);
  const tasks = earlier.topic('tasks', { keep: 'latest' });

  async function writeAndLeave(user: string, fields: object): Promise<ClientPage> {
    const page = new ClientPage(world, user);
    page.client = earlier;
    const room = page.front().room('firm');
    await page.lead();
    await world.result(room.update(tasks, 'a', fields).then((it) => it.settled()));
    await world.wait(10);
    page.setOffline(true);
    return page;
  }

  const ann = await writeAndLeave('ann', { isPrivate: true });
  const bob = await writeAndLeave('bob', { title: 'secret' });
  await restore();
  bob.setOffline(false);
  await world.wait(5000);
  expect(await stored()).toEqual({});
  ann.setOffline(false);
  await world.wait(5000);
  expect(await stored()).toEqual({ isPrivate: true, title: 'secret' });
  expect([ann.errors, bob.errors]).toMatchObject([[], [{ errorName: 'AwaitsLostWrite' }]]);
});

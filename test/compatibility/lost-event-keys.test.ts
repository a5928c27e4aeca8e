/** A page of 2050c415 keeps the proof of a call that has appended events, and sends it again after a restore. */
import { defineApp, mutation, table, topic } from '@odradek/rooms/strict';
import { ClientPage, backUp, startBoard } from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import type { EarlierClient } from '../rooms/model/releases/device.ts';
import { storedData, type StoredFiles } from './stored-data.ts';

it('its lost call gives an event the former key', async () => {
  const files = await storedData<StoredFiles>('rooms-client-2050c415');
  const url = `data:text/javascript;base64,${files['client.mjs']}`;
  const earlier = (await import(url)) as EarlierClient;
  const book = topic<number>('book', { keep: 'latest' });
  const comments = table<string>(book, 'comments', { events: true });
  const say = mutation('say', { topic: book, run: (tx) => tx.append(comments, 'hello') });
  const app = defineApp({
    topics: { book, comments },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { firm: { read: () => true, mutations: [say] } },
  });
  const world = await startBoard(app, { servers: 1 });
  const server = () => world.servers[0]!.server!.room('firm');
  const keys = async () => (await world.result(server().read(comments))).map(({ key }) => key);
  await world.result(server().publish(book, { key: 'a', value: 1 }));
  const restore = await backUp(world);
  await world.result(server().publish(book, { key: 'a', value: 2 }));

  const page = new ClientPage(world, 'ann');
  page.client = earlier;
  const room = page.front().room('firm');
  await page.lead();
  await world.result(room.mutate(say).then((it) => it.settled()));
  await world.wait(10);
  page.setOffline(true);
  const before = await keys();
  expect(before).toHaveLength(1);

  await restore();
  expect(await keys()).toEqual([]);
  page.setOffline(false);
  await world.wait(5000);
  expect([await keys(), page.errors]).toEqual([before, []]);
});

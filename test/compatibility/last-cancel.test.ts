/** `make-first-data.mjs last-cancel` and `running-notes` say what the data contains. */
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { defineApp, topic } from '../../packages/rooms/src/entry.ts';
import { startSite } from '../page/page.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { storedData } from './stored-data.ts';

const code = `
  import { restoreStorage } from '../compatibility/browser-storage.js';
  import { openBus } from '@odradek/web/bus';
  app.visit = async (storage, rooms) => {
    await restoreStorage(storage);
    const left = await (await navigator.storage.getDirectory()).getFileHandle('left');
    Object.assign(localStorage, JSON.parse(await (await left.getFile()).text()));
    await using bus = await openBus({ name: 'chat', user: 'ada', rooms });
    await bus.flush();
  };
`;

const app = defineApp({
  topics: [topic('notes', { keep: 'forever', partitions: 1 })],
  authenticate: () => ({ id: 'ada' }),
  origins: ['http://127.0.0.1:*'],
  rooms: { chat: { read: () => true, write: { notes: () => true } } },
});

it.each([
  ['a cancellation keeps its write out of the room', 'last-cancel-edfadfc2', ['wanted']],
  ['the notes of a running page are sent in order', 'running-notes-ddfb932c', ['first', 'second']],
])('of what a page has left in localStorage, %s', async (_, data, values) => {
  const { storage } = await storedData<{ storage: string }>(data);
  await using broker = await startBroker({ app, port: 0 });
  await using rooms = await siteOf(broker);
  await using site = await startSite({ code });
  const { page } = await site.open('');
  await page.evaluate(`app.visit(...${JSON.stringify([storage, rooms.url])})`);
  expect(await broker.room('chat').read('notes')).toMatchObject(values.map((value) => ({ value })));
});

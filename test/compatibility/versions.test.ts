/** Opens records and an unsent write with versions, as the commit that first wrote them has left them. */
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { defineApp, topic } from '../../packages/rooms/src/entry.ts';
import { startSite } from '../page/page.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

const code = `
  import { restoreStorage } from '../compatibility/browser-storage.js';
  import { openRooms } from '@odradek/web/app';
  app.visit = async (storage, url) => {
    await restoreStorage(storage);
    await using rooms = await openRooms({ name: 'shop', user: 'ada', url });
    await rooms.flush();
  };
`;

const times = (factor: number) => ({
  convert: { price: (it: number) => it * factor, tax: (it: number) => it * factor },
});
const prices = topic('prices', {
  keep: 'latest',
  version: 3,
  migrate: { 2: times(10), 3: times(2) },
});
const app = defineApp({
  topics: [prices],
  authenticate: () => ({ id: 'ada' }),
  origins: ['http://127.0.0.1:*'],
  rooms: { shop: { read: () => true, write: { prices: () => true } } },
});

it('records and an unsent update are lifted from the versions that format 1 has stored', async () => {
  const { storage, server } = await storedData<{ storage: string; server: StoredFiles }>(
    'versions-7e67740c',
  );
  await using folder = await temporaryFolder();
  await unpack(server, folder.path);
  await using broker = await startBroker({ app, port: 0, dataDir: folder.path });
  await using rooms = await siteOf(broker);
  await using site = await startSite({ code });
  const { page } = await site.open('');
  await page.evaluate(`app.visit(...${JSON.stringify([storage, rooms.url])})`);
  expect(await broker.room('shop').read(prices)).toMatchObject([
    { key: 'second', value: { price: 2, tax: 2 } },
    { key: 'first', value: { price: 20, tax: 10 } },
  ]);
});

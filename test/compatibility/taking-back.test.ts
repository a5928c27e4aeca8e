/** Opens changed events, a handler's progress and an unsent edit, as the commit that first wrote them has left them. */
import { rm } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { startBroker, type EmbeddedBroker } from '../../packages/node/src/entries/broker.ts';
import { defineApp, topic } from '../../packages/rooms/src/entry.ts';
import { startSite } from '../page/page.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

const code = `
  import { restoreStorage } from '../compatibility/browser-storage.js';
  import { openRooms } from '@odradek/web/app';
  app.visit = async (storage, url) => {
    await restoreStorage(storage);
    await using rooms = await openRooms({ name: 'chat', user: 'ada', url });
    await rooms.flush();
  };
`;

it('edits, removals, erasures and handlers go on from what format 1 has stored', async () => {
  const { storage, server } = await storedData<{ storage: string; server: StoredFiles }>(
    'taking-back-4a3339ed',
  );
  const handled: unknown[] = [];
  const app = defineApp({
    topics: [topic('notes', { keep: 'forever' })],
    authenticate: () => ({ id: 'ada' }),
    origins: ['http://127.0.0.1:*'],
    rooms: {
      chat: { read: () => true, write: { notes: () => true }, edit: { notes: () => true } },
    },
    handlers: { mail: { topic: 'notes', handle: ({ value }) => handled.push(value) } },
  });
  await using folder = await temporaryFolder();
  await unpack(server, folder.path);
  const valuesIn = async (broker: EmbeddedBroker): Promise<unknown[]> =>
    (await broker.room('chat').read('notes')).map(({ value }) => value);
  {
    await using broker = await startBroker({ app, port: 0, dataDir: folder.path });
    expect(await valuesIn(broker)).toEqual(['edited', 'failed', 'open']);
    expect(await broker.failures('mail').list()).toMatchObject([
      { room: 'chat', error: 'no mail' },
    ]);
    await using rooms = await siteOf(broker);
    await using site = await startSite({ code });
    const { page } = await site.open('');
    await page.evaluate(`app.visit(...${JSON.stringify([storage, rooms.url])})`);
    await until(() => handled.length === 3);
    expect(handled).toEqual(['open', 'draft', 'final']);
  }
  await rm(`${folder.path}/~derived`, { recursive: true });
  await using rebuilt = await startBroker({ app, port: 0, dataDir: folder.path });
  expect(await valuesIn(rebuilt)).toEqual(['edited', 'failed', 'open', 'final']);
});

/** Commit 13448556 is the first to note reused keys in the store of rooms, 66666746 to note their deletions, 56ba0519 to say how far these notes go, d212a433 to mark a reuse within a mutation, and 350fe45c to list a room's new rows (reused-keys/make.mjs). */
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { fileStorage } from '../../packages/node/src/entries/storage.ts';
import * as product from '../../packages/rooms/src/entry.ts';
import { open } from '../rooms/devices/stage.ts';
import { HandMadePage } from '../rooms/hosting/hand-made-page.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { appOf } from './reused-keys/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

type Data = Record<'server' | 'device', StoredFiles>;

it.each(['13448556', '66666746', '56ba0519', 'd212a433'])(
  "a pending child is refused if a store of %s has noted the reuse of its parent's key",
  async (commit) => {
    const { app, notes } = appOf(product);
    const { server, device } = await storedData<Data>(`reused-keys-${commit}`);
    await using dataDir = await temporaryFolder();
    await using folder = await temporaryFolder();
    await unpack(server, dataDir.path);
    await unpack(device, folder.path);
    await using broker = await startBroker({ app, dataDir: dataDir.path });
    await using site = await siteOf(broker);
    const url = `ws://127.0.0.1:${site.port}/bus`;
    const rooms = await open({
      name: 'tasks',
      user: 'sam',
      url,
      storage: fileStorage(folder.path),
    });
    const reasons: string[] = [];
    rooms.onRefused(({ reason }) => reasons.push(reason));
    await expect.poll(() => reasons).toEqual([expect.stringContaining('a new row has its key')]);
    await rooms.close();
    expect(await broker.room('team').read(notes)).toEqual([]);
  },
);

it('a review finds the reuse of a key in a store of 350fe45c', async () => {
  const { server } = await storedData<Data>('reused-keys-350fe45c');
  await using dataDir = await temporaryFolder();
  await unpack(server, dataDir.path);
  await using broker = await startBroker({ app: appOf(product).app, dataDir: dataDir.path });
  await using site = await siteOf(broker);
  using page = await HandMadePage.signIn(`ws://127.0.0.1:${site.port}/bus`, 'sam');
  const id = page.request({ type: 'review', room: 'team', topic: 'cards', from: 0 });
  expect(await page.next(['reviewed'], { id })).toMatchObject({ position: { offset: 2 } });
});

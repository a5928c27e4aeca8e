/** Commit 5763fda5 is the first to store `highMs` in the checkpoint of a store, and 636b1260 `boundMs` in the head of a copy (high-time/make.mjs). */
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { fileStorage } from '../../packages/node/src/entries/storage.ts';
import * as product from '../../packages/rooms/src/entry.ts';
import { offline, open } from '../rooms/devices/stage.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { appOf } from './high-time/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

type Data = Record<'server' | 'device', StoredFiles> & { preloaded: product.Preloaded };

const { app, jobs } = appOf(product);

async function expectBothRows(store: product.Store<product.RowsSnapshot<unknown>>): Promise<void> {
  const end = store.subscribe(() => {});
  const keys = (): string[] => [...store.getSnapshot().rows.keys()].sort();
  await expect.poll(keys, { interval: 10 }).toEqual(['a', 'b']);
  end();
}

it.each([
  ['device', '5763fda5'],
  ['server', '5763fda5'],
  ['device', '636b1260'],
])(
  'the files of a %s of %s keep a page from taking a wrong clock for a restore',
  async (whose, commit) => {
    const { server, device, preloaded } = await storedData<Data>(`high-time-${commit}`);
    await using dataDir = await temporaryFolder();
    await using folder = await temporaryFolder();
    await unpack(server, dataDir.path);
    await using broker = await startBroker({ app, dataDir: dataDir.path });
    await using site = await siteOf(broker);
    const url = `ws://127.0.0.1:${site.port}/bus`;
    const options = { name: 'jobs', user: 'ann', url, storage: fileStorage(folder.path) };
    if (whose === 'device') await unpack(device, folder.path);
    else {
      const online = await open(options);
      await expectBothRows(online.room('team').rows(jobs));
      await online.close();
    }
    // Without a token, no session connects.
    const rooms = await open({ ...options, credentials: offline });
    await expectBothRows(product.preloadedRows(rooms.room('team'), jobs, preloaded));
    await rooms.close();
  },
);

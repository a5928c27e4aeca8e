/** Commit b19169e5 is the first to store `source` in the head of a copy (answer-source/make.mjs). */
import { expect, it } from 'vitest';
import { fileStorage } from '../../packages/node/src/entries/storage.ts';
import * as product from '../../packages/rooms/src/entry.ts';
import { offline, open } from '../rooms/devices/stage.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { releaseOf } from './answer-source/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

it.each([1, 2] as const)(
  'a page of version %i knows offline whether stored totals have its fields',
  async (version) => {
    const { device, url } = await storedData<{ device: StoredFiles; url: string }>(
      'answer-source-b19169e5',
    );
    await using folder = await temporaryFolder();
    await unpack(device, folder.path);
    // Without a token, no session connects.
    const options = { name: 'shop', user: 'ann', url, credentials: offline, onError() {} };
    const rooms = await open({ ...options, storage: fileStorage(folder.path) });
    const { items } = releaseOf(product, version);
    const totals = product.totals(rooms.room('shop'), items, { sum: ['price'] });
    const end = totals.subscribe(() => {});
    await expect.poll(() => totals.getSnapshot().isReady, { interval: 10 }).toBe(true);
    const { groups, isComplete } = totals.getSnapshot();
    const { outdated } = rooms.getSnapshot();
    expect([groups.size, isComplete, !outdated]).toEqual([1, version === 2, version === 2]);
    end();
    await rooms.close();
  },
);

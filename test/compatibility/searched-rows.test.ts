import * as rooms from 'odradek/rooms';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { appOf, changeAndErase } from './searched-rows/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

it('an erasure goes on where that of an earlier version has ended its search', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData<StoredFiles>('searched-rows-0a8222b4'), folder.path);
  await using broker = await startBroker({ app: appOf(rooms), dataDir: folder.path, port: 0 });
  const erasure = await changeAndErase(broker, 2, 'blank');
  // It also has `compacted` once the stored data is a week old.
  expect(erasure).toMatchObject({ isErased: true, records: 1, remaining: [] });
});

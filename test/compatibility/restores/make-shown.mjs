// A device that keeps an accepted call with its proof, and a backup of its server from before that call.
// restores.test.ts opens them.
import { once } from 'node:events';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { takeFiles } from '../earlier-version.mjs';

const newFolder = () => mkdtemp(join(tmpdir(), 'shown-'));

/** The checkout has a copy of app.ts at `appPath`. */
export async function makeShownProof(writeProgram, appPath) {
  const { appOf, fileStorage, finish, openRooms, startBroker } = await import(
    await writeProgram(`
      export * from '${appPath}';
      export { openRooms } from './packages/node/src/entries/app.ts';
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export { fileStorage } from './packages/node/src/entries/storage.ts';
    `)
  );
  const [dataDir, backup, folder] = [await newFolder(), await newFolder(), await newFolder()];
  const first = await startBroker({ app: appOf({}), port: 0, dataDir });
  await first.room('team').publish('tasks', { key: 'kept', value: 'open' });
  await first.stop();
  await cp(dataDir, backup, { recursive: true });

  function onCall({ writer, sequence }) {
    const change = { transaction: '1', version: 1, author: 'ann', hasMore: false };
    const value = new TextEncoder().encode('"done"');
    const log = broker.bridgePort().logOf('db');
    void log.write('team', 'tasks', [
      { ...change, position: 1, key: 'a', value, isOfTable: true },
      { ...change, position: 2, key: null, value: null, call: { writer, sequence } },
    ]);
  }
  const broker = await startBroker({ app: appOf({ onCall }), port: 0, dataDir });
  const site = createServer();
  const detach = broker.attach(site);
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const url = `ws://127.0.0.1:${site.address().port}/bus`;
  const rooms = await openRooms({ name: 'tasks', user: 'ann', url, storage: fileStorage(folder) });
  await (await rooms.room('team').mutate(finish, 'a')).settled();
  await rooms.close();
  detach();
  site.close();
  await broker.stop();
  await rm(dataDir, { recursive: true });
  return { device: await takeFiles(folder), server: await takeFiles(backup) };
}

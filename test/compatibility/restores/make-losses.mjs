// A server that has noted and mended a loss of its database, and a device with a call that was made on the lost state.
// restores.test.ts opens them.
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { takeFiles } from '../earlier-version.mjs';

const newFolder = () => mkdtemp(join(tmpdir(), 'losses-'));

/** The checkout has a copy of app.ts at `appPath`. */
export async function makeLosses(writeProgram, appPath) {
  const { appOf, fileStorage, finish, openRooms, startBroker } = await import(
    await writeProgram(`
      export * from '${appPath}';
      export { openRooms } from './packages/node/src/entries/app.ts';
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export { fileStorage } from './packages/node/src/entries/storage.ts';
    `)
  );
  const [dataDir, folder] = [await newFolder(), await newFolder()];
  const fromMs = Date.now();
  const broker = await startBroker({ app: appOf({}), port: 0, dataDir });
  const log = broker.bridgePort().logOf('db');
  await log.noteIncarnation('first');
  await broker.room('team').publish('tasks', { key: 'a', value: 'lost' });
  const site = createServer();
  const detach = broker.attach(site);
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const url = `ws://127.0.0.1:${site.address().port}/bus`;
  const rooms = await openRooms({ name: 'tasks', user: 'ann', url, storage: fileStorage(folder) });
  const rows = rooms.room('team').rows('tasks');
  rows.subscribe(() => {});
  while (rows.get('a') === undefined) await pause(50);
  detach();
  site.close();
  await broker.stop();
  await rooms.room('team').mutate(finish, 'a');
  await rooms.close();

  const restarted = await startBroker({ app: appOf({}), port: 0, dataDir });
  const notes = restarted.bridgePort().logOf('db');
  await notes.noteIncarnation('second', async () => ({ topics: ['tasks'], fromMs }));
  await notes.noteMended('second');
  await restarted.stop();
  return { device: await takeFiles(folder), server: await takeFiles(dataDir) };
}

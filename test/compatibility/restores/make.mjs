// A server whose state topic has gone back and whose database has restarted, and a device that keeps a call from before
// that restart. restores.test.ts opens them.
import { once } from 'node:events';
import { cp, mkdtemp, readdir, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

const newFolder = () => mkdtemp(join(tmpdir(), 'restores-'));

export async function makeRestores(writeProgram) {
  const { appOf, fileStorage, finish, openRooms, startBroker } = await import(
    await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { openRooms } from './packages/node/src/entries/app.ts';
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export { fileStorage } from './packages/node/src/entries/storage.ts';
    `)
  );
  const [dataDir, backup, folder] = [await newFolder(), await newFolder(), await newFolder()];
  for (const value of ['first', 'second']) {
    await cp(dataDir, backup, { recursive: true });
    const handled = [];
    const app = appOf({ handle: (change) => handled.push(change) });
    const broker = await startBroker({ app, port: 0, dataDir });
    await broker.room('team').publish('tasks', { key: 'a', value });
    while (handled.length === 0) await pause(50);
    await broker.stop();
  }
  // The rows and the stores stay.
  const isRestored = (name) => name !== 'tasks-0' && !name.startsWith('~');
  for (const name of (await readdir(dataDir)).filter(isRestored))
    await rm(join(dataDir, name), { recursive: true });
  for (const name of (await readdir(backup)).filter(isRestored))
    if (name !== '.kafka_cleanshutdown')
      await cp(join(backup, name), join(dataDir, name), { recursive: true });

  const app = appOf({
    onCall({ writer, sequence }) {
      const change = { position: 1, transaction: '1', key: null, value: null, version: 1 };
      const call = { writer, sequence, result: undefined };
      void log.write('team', 'tasks', [{ ...change, author: 'ann', call }]);
    },
  });
  const broker = await startBroker({ app, port: 0, dataDir });
  const log = broker.bridgePort().logOf('db');
  await log.noteIncarnation('first');
  const site = createServer();
  broker.attach(site);
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const url = `ws://127.0.0.1:${site.address().port}/bus`;
  const rooms = await openRooms({ name: 'tasks', user: 'ann', url, storage: fileStorage(folder) });
  await (await rooms.room('team').mutate(finish, 'a')).settled();
  await rooms.close();
  await log.noteIncarnation('second');
  await broker.stop();
  site.close();
  return { device: await takeFiles(folder), server: await takeFiles(dataDir) };
}

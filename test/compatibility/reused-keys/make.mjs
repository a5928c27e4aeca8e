// The files of a device with a pending child, and of a server on which the parent's key was reused. reused-keys.test.ts opens them.
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

export async function makeReusedKeys(writeProgram, isInOneMutation = false) {
  const { appOf, fileStorage, openRooms, product, startBroker } = await import(
    await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { openRooms } from './packages/node/src/entries/app.ts';
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export { fileStorage } from './packages/node/src/entries/storage.ts';
      export * as product from './packages/rooms/src/entry.ts';
    `)
  );
  const dataDir = await mkdtemp(join(tmpdir(), 'server-'));
  const folder = await mkdtemp(join(tmpdir(), 'device-'));
  const { app, tasks, notes, cards, reopen } = appOf(product);
  const broker = await startBroker({ app, port: 0, dataDir });
  const publish = (value, author) =>
    broker.room('team').publish(tasks, { key: 'a', value, author });
  await publish('first', 'ann');

  const site = createServer();
  broker.attach(site);
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const url = `ws://127.0.0.1:${site.address().port}/bus`;

  async function showTasks(options) {
    const storage = fileStorage(folder);
    const rooms = await openRooms({ name: 'tasks', user: 'sam', url, storage, ...options });
    const rows = rooms.room('team').rows(tasks);
    rows.subscribe(() => {});
    while (rows.getSnapshot().rows.size < 1) await pause(50);
    return rooms;
  }

  await (await showTasks()).close();
  // Without a token, no session connects.
  const rooms = await showTasks({ credentials: () => Promise.reject(new Error('no network')) });
  await rooms.room('team').publish(notes, { key: 'note', value: { of: 'a' } });
  await rooms.close();
  if (isInOneMutation) await broker.room('team').mutate(reopen, undefined, { user: { id: 'cat' } });
  else {
    await publish(null, 'ann');
    await publish('second', 'cat');
  }
  for (const value of ['first', null, 'second'])
    await broker.room('team').publish(cards, { key: 'a', value });
  await broker.stop();
  site.close();
  return { device: await takeFiles(folder), server: await takeFiles(dataDir) };
}

// The files of a server and of a device after a server's clock was ahead, and a preload of that time. high-time.test.ts opens them.
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

const CENTURY_MS = 36_525 * 86_400_000;

export async function makeHighTime(writeProgram) {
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
  const { app, jobs } = appOf(product);
  const broker = await startBroker({ app, port: 0, dataDir });
  const { now } = Date;
  Date.now = () => now() + CENTURY_MS;
  await broker.room('team').publish(jobs, { key: 'a', value: 1 });
  const preloaded = await broker.room('team').preload(jobs, { user: { id: 'ann' } });
  Date.now = now;
  await broker.room('team').publish(jobs, { key: 'b', value: 2 });

  const site = createServer();
  broker.attach(site);
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const url = `ws://127.0.0.1:${site.address().port}/bus`;
  const rooms = await openRooms({ name: 'jobs', user: 'ann', url, storage: fileStorage(folder) });
  const rows = rooms.room('team').rows(jobs);
  rows.subscribe(() => {});
  while (rows.getSnapshot().rows.size < 2) await pause(50);
  await rooms.close();
  await broker.stop();
  site.close();
  return { device: await takeFiles(folder), server: await takeFiles(dataDir), preloaded };
}

// The files of a server with the indexes of app.ts, and those of a device that has the answers to its questions.
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

export async function makePaths(writeProgram) {
  const { QUESTIONS, ROWS, appOf, fileStorage, openRooms, product, startBroker } = await import(
    await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { openRooms } from './packages/node/src/entries/app.ts';
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export { fileStorage } from './packages/node/src/entries/storage.ts';
      export * as product from './packages/rooms/src/entry.ts';
    `)
  );
  const dataDir = await mkdtemp(join(tmpdir(), 'paths-'));
  const folder = await mkdtemp(join(tmpdir(), 'device-'));
  const { app, issues } = appOf(product);
  const broker = await startBroker({ app, port: 0, dataDir });
  for (const [key, value] of Object.entries(ROWS))
    await broker.room('team').publish(issues, { key, value });
  const site = createServer();
  broker.attach(site);
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const url = `ws://127.0.0.1:${site.address().port}/bus`;
  const rooms = await openRooms({ name: 'issues', user: 'ann', url, storage: fileStorage(folder) });
  for (const [options] of Object.values(QUESTIONS)) {
    const store = product.query(rooms.room('team'), issues, options);
    store.subscribe(() => {});
    while (store.getSnapshot().completeAtMs === undefined) await pause(50);
  }
  await rooms.close();
  await broker.stop();
  site.close();
  return { device: await takeFiles(folder), server: await takeFiles(dataDir) };
}

/** The files of a server whose row `long` is older than the indexes, and has more labels than an index has entries for. */
export async function makeLongLists(writeProgram) {
  const { ROWS, appOf, product, startBroker } = await import(
    await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export * as product from './packages/rooms/src/entry.ts';
    `)
  );
  const dataDir = await mkdtemp(join(tmpdir(), 'long-lists-'));
  const labels = [...Array.from({ length: 5000 }, (_, n) => `label ${n}`), 'bug'];
  const topic = (name, options) => product.topic(name, { ...options, indexes: {} });
  const earlier = await startBroker({ app: appOf({ ...product, topic }).app, port: 0, dataDir });
  for (const [key, value] of Object.entries({ ...ROWS, long: { n: 4, labels } }))
    await earlier.room('team').publish('issues', { key, value });
  await earlier.stop();
  const { app, issues } = appOf(product);
  const broker = await startBroker({ app, port: 0, dataDir });
  await broker.room('team').query(issues, { index: 'byLabel', where: { labels: 'bug' } });
  await broker.stop();
  return { server: await takeFiles(dataDir) };
}

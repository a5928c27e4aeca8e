// The files of a server with an app of app.ts, and those of a device that has asked it. issues.test.ts opens them.
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

async function makeIssues(writeProgram, kind) {
  const { ISSUES, SEARCHES, appOf, entry, fileStorage, openRooms, startBroker, words } =
    await import(
      await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { openRooms } from './packages/node/src/entries/app.ts';
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export { fileStorage } from './packages/node/src/entries/storage.ts';
      export * as entry from './packages/rooms/src/entry.ts';
      ${kind === 'words' ? "export { words } from './packages/rooms/src/queries/search/words.ts';" : ''}
    `)
    );
  // The first commit with `words` does not export it yet.
  const product = { words, ...entry };
  const dataDir = await mkdtemp(join(tmpdir(), 'server-'));
  const { app, issues, calls, fill, withRelations, withSieve, withIntegers, search, byOwner } =
    appOf(product, kind);
  const broker = await startBroker({ app, port: 0, dataDir });
  await fill(broker.room('team'));
  if (kind === 'previous') {
    while (calls.length < Object.keys(ISSUES).length) await pause(50);
    await broker.stop();
    return { server: await takeFiles(dataDir) };
  }

  const site = createServer();
  broker.attach(site);
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const url = `ws://127.0.0.1:${site.address().port}/bus`;
  const folder = await mkdtemp(join(tmpdir(), 'device-'));
  const rooms = await openRooms({ name: 'issues', user: 'ann', url, storage: fileStorage(folder) });
  const room = rooms.room('team');
  const query = { relations: withRelations, sieves: withSieve, integers: withIntegers }[kind]?.();
  const stores = {
    words: () => Object.keys(SEARCHES).map((it) => product.query(room, issues, search(it))),
    relations: () => [product.query(room, issues, query)],
    sieves: () => [product.query(room, issues, query)],
    integers: () => [product.query(room, issues, query)],
    totals: () => [product.totals(room, issues, byOwner)],
  }[kind]();
  for (const store of stores) store.subscribe(() => {});
  while (!stores.every((it) => it.getSnapshot().isComplete)) await pause(50);
  const preloaded =
    query && (await broker.room('team').preload(issues, { user: { id: 'ann' }, query }));
  await rooms.close();
  await broker.stop();
  site.close();
  return { device: await takeFiles(folder), server: await takeFiles(dataDir), preloaded };
}

export const issueMakers = (writeProgram) =>
  Object.fromEntries(
    ['words', 'relations', 'sieves', 'integers', 'totals', 'previous'].map((kind) => [
      kind,
      () => makeIssues(writeProgram, kind),
    ]),
  );

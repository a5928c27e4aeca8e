// The files of a device with totals from a server of version 2. answer-source.test.ts opens them.
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

export async function makeAnswerSource(writeProgram) {
  const { fileStorage, openRooms, product, releaseOf, startBroker } = await import(
    await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { openRooms } from './packages/node/src/entries/app.ts';
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export { fileStorage } from './packages/node/src/entries/storage.ts';
      export * as product from './packages/rooms/src/entry.ts';
    `)
  );
  const folder = await mkdtemp(join(tmpdir(), 'device-'));
  const { app, items } = releaseOf(product, 2);
  const broker = await startBroker({ app, port: 0 });
  await broker.room('shop').publish(items, { key: 'a', value: { price: 200 } });
  const site = createServer();
  broker.attach(site);
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const url = `ws://127.0.0.1:${site.address().port}/bus`;
  const rooms = await openRooms({ name: 'shop', user: 'ann', url, storage: fileStorage(folder) });
  const totals = product.totals(rooms.room('shop'), items, { sum: ['price'] });
  totals.subscribe(() => {});
  while (!totals.getSnapshot().isComplete) await pause(50);
  await rooms.close();
  await broker.stop();
  site.close();
  return { device: await takeFiles(folder), url };
}

// The files of a client of rooms in Node after `visit` of stage.ts, and those of its server. stored-answers.test.ts opens them.
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

const here = (path) => JSON.stringify(fileURLToPath(new URL(path, import.meta.url)));

export async function makeStoredAnswers(writeProgram) {
  const { Line, appOf, deviceOf, fileStorage, openRooms, product, startBroker, visit } =
    await import(
      await writeProgram(`
        export * from ${here('device.ts')};
        export * from ${here('stage.ts')};
        export { openRooms } from './packages/node/src/entries/app.ts';
        export { startBroker } from './packages/node/src/entries/broker.ts';
        export { fileStorage } from './packages/node/src/entries/storage.ts';
        export * as product from './packages/rooms/src/entry.ts';
      `)
    );
  const dataDir = await mkdtemp(join(tmpdir(), 'shop-'));
  const folder = await mkdtemp(join(tmpdir(), 'device-'));
  const { app, fillShop, fillOthers } = appOf(product);
  const broker = await startBroker({ app, port: 0, dataDir });
  await fillShop(broker, 'shop');
  await fillOthers(broker);
  const site = createServer();
  broker.attach(site);
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const line = await Line.to(site.address().port);
  const storage = fileStorage(folder);
  const device = deviceOf(product, (options) => openRooms({ ...options, storage }));
  await visit(device, line, 'shop');
  await device.close();
  line[Symbol.dispose]();
  await broker.stop();
  site.close();
  return { device: await takeFiles(folder), server: await takeFiles(dataDir) };
}

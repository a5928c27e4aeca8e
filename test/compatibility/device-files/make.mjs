// The storage of a device with a kept file, an unsent one and a draft. device-files.test.ts opens it.
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { serveSite } from '../../../scripts/first-record/site.mjs';
import { takeFiles } from '../earlier-version.mjs';

export async function makeDeviceFiles(writeProgram) {
  const product = await import(
    await writeProgram(`
      export { defineApp, openRooms, topic } from './packages/node/src/entries/app.ts';
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export { fileStorage } from './packages/node/src/entries/storage.ts';
      export * from './packages/web/src/entries/files.ts';
    `)
  );
  const app = product.defineApp({
    topics: [product.topic('notes', { keep: 'forever', partitions: 1, files: ['file'] })],
    authenticate: () => ({ id: 'ada' }),
    rooms: { shop: { read: () => true, write: { notes: () => true } } },
  });
  const dataDir = await mkdtemp(join(tmpdir(), 'shop-'));
  const folder = await mkdtemp(join(tmpdir(), 'device-'));
  const broker = await product.startBroker({ app, port: 0, dataDir });
  const site = await serveSite(new Map());
  broker.attach(site.server);
  const url = `${site.origin.replace('http', 'ws')}/bus`;
  const open = () =>
    product.openRooms({ name: 'shop', user: 'ada', url, storage: product.fileStorage(folder) });
  // This leaves a finished sign-out in the register.
  await (await open()).signOut();
  const rooms = await open();
  const room = rooms.room('shop');
  const kept = await product.attach(room, new Blob(['kept']));
  await room.publish('notes', { value: { file: kept } });
  await product.uploads(rooms).flush();
  await product.keepFile(room, kept);
  await broker.stop();
  const unsent = await product.attach(room, new Blob(['unsent'.repeat(200_000)]));
  await room.publish('notes', { value: { file: unsent } });
  const draft = await product.attach(room, new Blob(['draft']));
  await rooms.close();
  await site[Symbol.asyncDispose]();
  return {
    refs: { kept, unsent, draft },
    device: await takeFiles(folder),
    server: await takeFiles(dataDir),
  };
}

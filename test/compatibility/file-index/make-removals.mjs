// A data folder and a store of files with two removals that have begun: a retired file, and the file of an erased event.
import { rejects } from 'node:assert';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

export async function makeFileRemovals(writeProgram) {
  const { appOf, rooms, startBroker, createFileContents, createMemoryBlobStore } = await import(
    await writeProgram(`
      export { appOf } from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export { createFileContents } from '@odradek/rooms/file-contents';
      export { createMemoryBlobStore } from '@odradek/storage/blobs/memory';
      export * as rooms from './packages/rooms/src/entry.ts';
    `)
  );
  const dataDir = mkdtempSync(join(tmpdir(), 'file-removals-'));
  const app = appOf(rooms);
  const blobs = createMemoryBlobStore(Date.now);
  const broker = await startBroker({ app, blobs, dataDir, port: 0 });
  const room = broker.room('a');
  const attach = (name) => room.attach(Buffer.from(name), { name, type: 'text/plain' });
  const retired = await attach('retired');
  const erased = await attach('erased');
  await room.publish('cards', { key: 'k', value: { photo: retired } });
  const event = await room.publish('notes', { value: { photo: erased } });
  await createFileContents({ blobs, appName: app.name }).retire('a', retired.id);
  blobs.put = () => Promise.reject(new Error('the store is down'));
  await rejects(room.erase('notes', event));
  await broker.stop();
  const objects = Array.from(blobs.objects, ([key, { bytes }]) => [key, [...bytes]]);
  return { retired, erased, objects, server: await takeFiles(dataDir) };
}

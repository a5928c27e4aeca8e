// A data folder whose stores have an index of files: one file of a row, and one of an event.
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

export async function makeFileIndex(writeProgram) {
  const { appOf, rooms, startBroker } = await import(
    await writeProgram(`
      export { appOf } from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export * as rooms from './packages/rooms/src/entry.ts';
    `)
  );
  const dataDir = mkdtempSync(join(tmpdir(), 'file-index-'));
  const broker = await startBroker({ app: appOf(rooms), dataDir, port: 0 });
  const room = broker.room('a');
  const photos = [];
  for (const name of ['cards', 'notes']) {
    const photo = await room.attach(Buffer.from(name), { name, type: 'text/plain', owner: 'ann' });
    await room.publish(name, { key: 'k', value: { photo } });
    photos.push(photo);
  }
  await broker.stop();
  return { photos, server: await takeFiles(dataDir) };
}

// A data folder with references to two files without bytes: one that server code has attached, and one of a device.
import { randomBytes } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

export async function makeLostFiles(writeProgram) {
  const { appOf, rooms, startBroker, newFileId } = await import(
    await writeProgram(`
      export { appOf } from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export { newFileId } from '@odradek/rooms/files/identity';
      export * as rooms from './packages/rooms/src/entry.ts';
    `)
  );
  const dataDir = mkdtempSync(join(tmpdir(), 'lost-files-'));
  const broker = await startBroker({ app: appOf(rooms), dataDir, port: 0 });
  const options = { name: 'a', type: 'text/plain', owner: 'ann' };
  const attached = await broker.room('other').attach(Buffer.from('a'), options);
  const photos = [attached, { ...attached, id: newFileId({ bytes: randomBytes }, 'ann') }];
  for (const photo of photos) await broker.room('a').publish('notes', { value: { photo } });
  await broker.stop();
  return { photos, server: await takeFiles(dataDir) };
}

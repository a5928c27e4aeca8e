// A data folder in which an erasure has searched the log, and has passed the present version of a row.
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

export async function makeSearchedRows(writeProgram) {
  const { appOf, changeAndErase, startBroker, rooms } = await import(
    await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export * as rooms from './packages/rooms/src/entry.ts';
    `)
  );
  const dataDir = mkdtempSync(join(tmpdir(), 'searched-rows-'));
  const broker = await startBroker({ app: appOf(rooms), dataDir, port: 0 });
  await changeAndErase(broker, 1, 'private');
  await broker.stop();
  return takeFiles(dataDir);
}

// A data folder whose store has an index over a converted field and an optional one, in a table with a view.
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

const ROWS = {
  a: { state: 'open', due: 2 },
  b: { due: 1 },
  c: { state: 'open' },
  d: { state: 'done' },
};

export async function makeIndexes(writeProgram) {
  const { appOf, rooms, startBroker } = await import(
    await writeProgram(`
      export { appOf } from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export * as rooms from './packages/rooms/src/entry.ts';
    `)
  );
  const dataDir = mkdtempSync(join(tmpdir(), 'indexes-'));
  const bare = rooms.defineApp({
    topics: [rooms.topic('tasks', { keep: 'latest', partitions: 1 })],
    authenticate: () => undefined,
    rooms: { team: { read: () => true } },
  });
  const first = await startBroker({ app: bare, dataDir, port: 0 });
  for (const [key, value] of Object.entries(ROWS))
    await first.room('team').publish('tasks', { key, value });
  await first.stop();
  const second = await startBroker({ app: appOf(rooms), dataDir, port: 0 });
  await second.room('team').count('tasks', { index: 'byState' });
  await second.room('team').publish('tasks', { key: 'e', value: { state: 'done' } });
  await second.stop();
  return takeFiles(dataDir);
}

// The files of a server with the index of app.ts. The long row makes it pack the first rows, and the others come later.
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

const LONG = Array.from({ length: 2800 }, (_, at) => `w${at}`.padEnd(24, 'x')).join(' ');
const WRITES = [
  ['a', { n: 1, text: 'Red apples' }],
  ['b', { n: 2, text: 'red Äpfel' }],
  ['c', { n: 3, text: 'red quinces' }],
  ['long', { n: 4, text: LONG }],
  ['c', null],
  ['d', { n: 0, text: 'red apricots' }],
];

export async function makeWords(writeProgram) {
  const { appOf, product, startBroker } = await import(
    await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export * as product from './packages/rooms/src/entry.ts';
    `)
  );
  const dataDir = await mkdtemp(join(tmpdir(), 'words-'));
  const { app, notes } = appOf(product);
  const broker = await startBroker({ app, port: 0, dataDir });
  for (const [key, value] of WRITES) await broker.room('team').publish(notes, { key, value });
  await broker.stop();
  return takeFiles(dataDir);
}

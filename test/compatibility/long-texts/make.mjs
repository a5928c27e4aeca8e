// The files of a server with the indexes of app.ts, and the checkout's client with its queries.
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundled, takeFiles } from '../earlier-version.mjs';

export async function makeLongTexts(writeProgram) {
  const { KEYS, appOf, product, startBroker, urlOf } = await import(
    await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export * as product from './packages/rooms/src/entry.ts';
    `)
  );
  const dataDir = await mkdtemp(join(tmpdir(), 'long-texts-'));
  const { app, links } = appOf(product);
  const broker = await startBroker({ app, port: 0, dataDir });
  for (const key of KEYS)
    await broker.room('team').publish(links, { key, value: { url: urlOf(key), name: key } });
  await broker.stop();
  return takeFiles(dataDir);
}

export async function makeQueryClient(checkout) {
  const contents = `export { RoomFront, RoomSession } from '@odradek/rooms/client';
    export { count, query, topic } from './packages/rooms/src/entry.ts';`;
  const code = await bundled(checkout, { stdin: { contents, resolveDir: checkout }, minify: true });
  return { 'client.mjs': Buffer.from(code).toString('base64') };
}

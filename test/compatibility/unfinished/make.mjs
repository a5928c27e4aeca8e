// For each kind of erasure, the data folder as a kill leaves it when the erasure has written only its note.
import { cpSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

const ERASURES = {
  room: (broker) => broker.room('a').delete(),
  event: (broker) => broker.room('a').erase('notes', { offset: 0 }),
  author: (broker) => broker.eraseAuthor('ann'),
};

export async function makeUnfinished(writeProgram) {
  const product = await import(
    await writeProgram(`
      export { appOf } from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { startBroker } from './packages/node/src/entries/broker.ts';
      export * as rooms from './packages/rooms/src/entry.ts';
      export { UnfinishedErasures } from './packages/rooms/src/server/erasure/unfinished.ts';
    `)
  );
  const newFolder = () => mkdtempSync(join(tmpdir(), 'unfinished-'));
  const { prototype } = product.UnfinishedErasures;
  const { during } = prototype;
  const stored = {};
  for (const [kind, erase] of Object.entries(ERASURES)) {
    const dataDir = newFolder();
    const copy = newFolder();
    prototype.during = function (erasure, work) {
      return during.call(this, erasure, () => (cpSync(dataDir, copy, { recursive: true }), work()));
    };
    const broker = await product.startBroker({
      app: product.appOf(product.rooms),
      dataDir,
      port: 0,
    });
    await broker.room('a').publish('notes', { value: 'private', author: 'ann' });
    await broker.room('b').publish('notes', { value: 'kept', author: 'bob' });
    await erase(broker);
    await broker.stop();
    await takeFiles(dataDir);
    stored[kind] = await takeFiles(copy);
  }
  return stored;
}

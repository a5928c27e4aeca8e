import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { takeFiles } from '../earlier-version.mjs';

/**
 * Each of four users has a room with a file. A version without files has erased a room, an event and an author.
 * The users in `uploading` also have a file without bytes, which no index has seen.
 */
export async function makePostponedFiles(runProgram, uploading = []) {
  const dataDir = await mkdtemp(join(tmpdir(), 'postponed-'));
  await runProgram(`
    import { startBroker } from './packages/node/src/entries/broker.ts';
    import { defineApp, topic } from './packages/rooms/src/entry.ts';
    import { randomBytes } from 'node:crypto';
    import { newFileId } from './packages/rooms/src/files/identity.ts';
    const start = (files) => startBroker({ port: 0, dataDir: '${dataDir}', app: defineApp({
      topics: [topic('notes', { keep: 'forever', partitions: 1, files })],
      authenticate() {},
      rooms: { 'of/:user': { read: () => true } },
    }) });
    const first = await start(['file']);
    const events = {};
    for (const owner of ['ann', 'bob', 'cy', 'dan']) {
      const room = first.room('of/' + owner);
      const file = await room.attach(Buffer.from(owner), { name: 'a', type: 'text/plain', owner });
      events[owner] = await room.publish('notes', { value: { file }, author: owner });
    }
    await first.stop();
    const second = await start([]);
    for (const owner of ${JSON.stringify(uploading)}) {
      const id = newFileId({ bytes: randomBytes }, owner);
      const file = { id, name: 'b', type: 'text/plain', size: 1, hash: '0'.repeat(64) };
      await second.room('of/' + owner).publish('notes', { value: { file }, author: owner });
    }
    await second.room('of/ann').delete();
    await second.room('of/bob').erase('notes', events.bob);
    await second.eraseAuthor('cy');
    await second.stop();
  `);
  const files = await takeFiles(dataDir);
  await rm(dataDir, { recursive: true, force: true });
  return files;
}

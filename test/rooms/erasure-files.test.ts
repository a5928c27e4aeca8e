/** Searches all files of a data folder for what was erased, with rows that had reached the store's files. */
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { batchesIn } from '@odradek/protocol';
import { defineApp, topic } from '@odradek/rooms';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const cards = topic('cards', { keep: 'latest', partitions: 1 });
const notes = topic('notes', { keep: 'forever', partitions: 1 });
const app = defineApp({
  topics: [cards, notes],
  authenticate: () => undefined,
  rooms: { ':name': { read: () => true } },
});

function holds(path: string, text: string): boolean {
  const bytes = readFileSync(path);
  const batches = path.endsWith('.log') ? [...batchesIn(bytes)] : [];
  const unpacked = batches.flatMap((it) => (it.compression ? [gunzipSync(it.payload())] : []));
  return [bytes, ...unpacked].some((part) => part.includes(text));
}

const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true }).flatMap((it) =>
    it.isFile() ? join(it.parentPath, it.name) : [],
  );

it('no file has erased text after a stop that directly follows the erasure', async () => {
  await using folder = await temporaryFolder();
  const logger = quietLogger('the broker');
  const broker = await startBroker({ app, port: 0, dataDir: folder.path, logger });
  for (const to of [cards, notes]) {
    await broker.room('gone').publish(to, { key: 'a', value: 'private of a room' });
    await broker.room('kept').publish(to, { key: 'b', value: 'private of bob', author: 'bob' });
  }
  await broker.room('gone').delete();
  await broker.eraseAuthor('bob');
  await broker.stop();
  expect(filesIn(folder.path).filter((path) => holds(path, 'private'))).toEqual([]);
});

it('no file has a deleted room, an erased author or an erased event', async () => {
  await using folder = await temporaryFolder();
  const filesWith = (text: string, names = /./): string[] =>
    filesIn(folder.path).filter((path) => names.test(path) && holds(path, text));
  const inStore = (text: string): string[] => filesWith(text, /\.sqlite/);
  const options = { app, port: 0, dataDir: folder.path, logger: quietLogger('the broker') };
  {
    await using first = await startBroker(options);
    for (const to of [cards, notes]) {
      await Promise.all([
        first.room('gone').publish(to, { key: 'a', value: 'private of a room' }),
        first
          .room('kept')
          .publish(to, { key: 'b', value: 'private of bob'.repeat(900), author: 'bob' }),
        first.room('kept').publish(to, { key: 'c', value: 'stays' }),
      ]);
      const value = '.'.repeat(30_000);
      await Promise.all(
        Array.from({ length: 50 }, (_, n) =>
          first.room('large').publish(to, { key: `${n}`, value }),
        ),
      );
    }
  }
  await using broker = await startBroker(options);
  const kept = broker.room('kept');
  const event = await kept.publish(notes, { value: 'private event' });
  for (const [text, erase] of [
    ['private of a room', () => broker.room('gone').delete()],
    ['private of bob', () => broker.eraseAuthor('bob')],
  ] as const) {
    expect(inStore(text)).not.toEqual([]);
    expect((await erase()).isErased).toBe(true);
    expect(inStore(text)).toEqual([]);
  }
  expect((await kept.erase(notes, event)).isErased).toBe(true);
  await expect.poll(() => filesWith('private')).toEqual([]);
  await expect.poll(() => filesWith('', /\.patched$/)).toHaveLength(2);
  for (const from of [cards, notes])
    expect(await kept.read(from)).toMatchObject([{ value: 'stays' }]);
});

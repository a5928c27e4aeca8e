/** A log whose batches were replaced in place opens whole, and its owner index serves a further deletion. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { batchesIn } from '@odradek/protocol';
import { defineApp, topic } from '@odradek/rooms';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

const SEGMENT = 'notes-0/00000000000000000000';
const app = defineApp({
  topics: [topic('notes', { keep: 'forever', partitions: 1 })],
  authenticate: () => undefined,
  rooms: { ':name': { read: () => true } },
});

it.each([
  ['7f6eee39', 1],
  ['2c03d2a6', 0],
  ['0db023b5', 0],
])('opens what %s has erased', async (commit, singles) => {
  const files = await storedData<StoredFiles>(`erased-in-place-${commit}`);
  expect(Object.keys(files)).toEqual(
    expect.arrayContaining([`${SEGMENT}.owners`, `${SEGMENT}.patched`]),
  );
  await using folder = await temporaryFolder();
  await unpack(files, folder.path);
  await using broker = await startBroker({ app, dataDir: folder.path });
  const repeated = await broker
    .room('single')
    .publish('notes', { value: 'x', idempotencyKey: 'once' });
  expect(repeated.offset).toBe(3);
  const rooms = ['gone', 'kept', 'later', 'single', 'large'].map((it) =>
    broker.room(it).read('notes'),
  );
  expect((await Promise.all(rooms)).map(({ length }) => length)).toEqual([0, 1, 1, singles, 50]);

  const texts = async (): Promise<unknown> =>
    [...batchesIn(await readFile(join(folder.path, `${SEGMENT}.log`)))]
      .map((it) => (it.compression ? gunzipSync(it.payload()) : Buffer.from(it.payload())))
      .join()
      .match(/text of \w+/g);
  expect(await texts()).toEqual(['text of kept', 'text of later']);
  await broker.room('later').delete();
  await expect.poll(texts).toEqual(['text of kept']);
});

/** A server uses the index of files and the claim that their first version has stored. */
import { crc32cJs } from '@odradek/protocol';
import { createFileContents } from '@odradek/rooms/file-contents';
import { createMemoryBlobStore } from '@odradek/storage/blobs/memory';
import * as rooms from 'odradek/rooms';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { lastLogLines, quietLogger } from '../support/broker-logs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { appOf } from './file-index/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

const stored = await storedData<{ photos: rooms.FileRef[]; server: StoredFiles }>(
  'file-index-b4375605',
);

it('finds, releases and erases the files of a row and of an event', async () => {
  await using folder = await temporaryFolder();
  await unpack(stored.server, folder.path);
  const logger = quietLogger('file index');
  await using broker = await startBroker({
    app: appOf(rooms),
    dataDir: folder.path,
    port: 0,
    logger,
  });
  const room = broker.room('a');
  const read = (photo: rooms.FileRef): Promise<string> =>
    room.readFile(photo, { user: { id: 'bob' } }).then(
      async (stream) => String(Buffer.from(await stream.bytes())),
      ({ problem }) => problem,
    );
  expect(await Promise.all(stored.photos.map(read))).toEqual(['cards', 'notes']);
  expect(await lastLogLines()).not.toContain('built again');
  await room.publish('cards', { key: 'k', value: {} });
  expect(await broker.eraseAuthor('ann')).toMatchObject({ isErased: true });
  expect(await Promise.all(stored.photos.map(read))).toEqual(['Missing', 'Gone']);
});

interface Removals {
  readonly retired: rooms.FileRef;
  readonly erased: rooms.FileRef;
  readonly objects: readonly [key: string, bytes: number[]][];
  readonly server: StoredFiles;
}

it('reinstates a retired file of 9711f5ea, and erases the file of its erased event', async () => {
  const { retired, erased, objects, server } = await storedData<Removals>('file-removals-9711f5ea');
  await using folder = await temporaryFolder();
  await unpack(server, folder.path);
  const app = appOf(rooms);
  const blobs = createMemoryBlobStore(Date.now);
  for (const [key, bytes] of objects) await blobs.put(key, [Uint8Array.from(bytes)]);
  const contents = createFileContents({ blobs, appName: app.name, crc32c: crc32cJs });
  expect(await contents.statusOf('a', retired)).toBe('pending');
  expect(await contents.statusOf('a', erased)).toBe('ready');
  await contents.reinstate('a', retired.id);
  const logger = quietLogger('file removals');
  await using broker = await startBroker({ app, blobs, dataDir: folder.path, port: 0, logger });
  const stream = await broker.room('a').readFile(retired, { user: { id: 'bob' } });
  expect(String(Buffer.from(await stream.bytes()))).toBe('retired');
  await expect.poll(() => contents.statusOf('a', erased), { timeout: 60_000 }).toBe('gone');
});

it('tells a lost file of 53e35474 from one that is still expected', async () => {
  const { photos, server } = await storedData<typeof stored>('lost-files-53e35474');
  await using folder = await temporaryFolder();
  await unpack(server, folder.path);
  // Only a file whose first reference has no stored time is older than this.
  const app = appOf(rooms, { unusedFileMs: 40 * 365 * 86_400_000 });
  const logger = quietLogger('lost files');
  await using broker = await startBroker({ app, dataDir: folder.path, port: 0, logger });
  const room = broker.room('a');
  const problems = photos.map((photo) => room.readFile(photo).catch(({ problem }) => problem));
  expect(await Promise.all(problems)).toEqual(['Missing', 'Pending']);
});

/** A server uses the index of files and the claim that their first version has stored. */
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

import { openRooms } from 'odradek/app';
import { startBroker } from 'odradek/broker';
import { readFile, setFileCache, uploads, type FileRef } from 'odradek/files';
import { defineApp, topic } from 'odradek/rooms';
import { fileStorage } from 'odradek/storage';
import { expect, it } from 'vitest';
import { serveSite } from '../../scripts/first-record/site.mjs';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

interface Data {
  readonly refs: Readonly<Record<'kept' | 'unsent' | 'draft', FileRef>>;
  readonly device: StoredFiles;
  readonly server: StoredFiles;
}

const app = defineApp({
  topics: [topic('notes', { keep: 'forever', partitions: 1, files: ['file'] })],
  authenticate: () => ({ id: 'ada' }),
  rooms: { shop: { read: () => true, write: { notes: () => true } } },
});

it.each(['f05c1bd2', '86dbc0c3'])(
  'uploads and reads the files of a device of %s',
  async (commit) => {
    const { refs, device, server } = await storedData<Data>(`device-files-${commit}`);
    await using folder = await temporaryFolder();
    await using data = await temporaryFolder();
    await Promise.all([unpack(device, folder.path), unpack(server, data.path)]);
    await using site = await serveSite(new Map());
    await using broker = await startBroker({ app, port: 0, dataDir: data.path });
    const detach = broker.attach(site.server);
    const url = `${site.origin.replace('http', 'ws')}/bus`;
    await using rooms = await openRooms({
      name: 'shop',
      user: 'ada',
      url,
      storage: fileStorage(folder.path),
    });
    const textOf = async (ref: FileRef): Promise<string> =>
      (await readFile(rooms.room('shop'), ref)).text();
    expect(await textOf(refs.draft)).toBe('draft');
    await uploads(rooms).flush();
    await setFileCache(rooms, { maxBytes: 0 });
    expect(await textOf(refs.unsent)).toBe('unsent'.repeat(200_000));
    detach();
    expect(await textOf(refs.kept)).toBe('kept');
  },
);

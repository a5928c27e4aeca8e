import { expect, it } from 'vitest';
import type { RoomFile } from '../../packages/rooms/src/client/files/format.ts';
import { evictAll } from '../../packages/rooms/src/client/files/space.ts';
import { SmallStorage, TestServer, openDevice } from '../rooms/devices/virtual-files.ts';
import { storedData } from './stored-data.ts';

interface Tables {
  readonly calls: ['put' | 'delete' | 'clear', string, string, { $bytes?: string }?][];
}

async function storageOf({ calls }: Tables): Promise<SmallStorage> {
  const storage = new SmallStorage();
  await storage.transact('strict', async (transaction) => {
    for (const [method, table, key, value] of calls)
      transaction[method](table, key, value?.$bytes ? Buffer.from(value.$bytes, 'base64') : value);
  });
  return storage;
}

it('frees the reserve of 86dbc0c3', async () => {
  const storage = await storageOf(await storedData<Tables>('file-reserve-86dbc0c3'));
  expect(storage.bytes).toBeGreaterThan(0);
  expect([await evictAll(storage), storage.bytes]).toEqual([true, 0]);
});

it('uploads an orphan and reports a discarded file of a76587c2', async () => {
  type Data = Tables & Record<'orphan' | 'discarded', RoomFile>;
  const data = await storedData<Data>('file-orphans-a76587c2');
  const server = new TestServer();
  const ann = openDevice(server, 'ann', await storageOf(data));
  await server.pass(1);
  expect(ann.files.uploads.list('a')).toEqual([]);
  server.expect(data.orphan, data.discarded);
  ann.show(data.discarded);
  await server.pass(5);
  expect(server.statuses.get(data.orphan.key)).toBe('ready');
  expect(ann.errors).toMatchObject([{ errorName: 'FileDiscarded' }]);
});

it('shows a withheld file of 77614a1b only when the server knows it again', async () => {
  const data = await storedData<Tables & { file: RoomFile }>('file-withheld-77614a1b');
  const server = new TestServer();
  const ann = openDevice(server, 'ann', await storageOf(data));
  ann.setOnline(false);
  const shown = ann.show(data.file);
  await server.pass(1);
  expect(shown.snapshot.state).toBe('offline');
  server.statuses.set(data.file.key, 'ready');
  ann.setOnline(true);
  await server.pass(1);
  expect([shown.snapshot.state, server.counts.fetched]).toEqual(['ready', 0]);
});

it('refuses only the draft from before a takeover of eb204cf6', async () => {
  type Data = Tables & Record<'earlier' | 'later', RoomFile> & { outbox: Tables };
  const data = await storedData<Data>('takeover-eb204cf6');
  const server = new TestServer();
  const ann = openDevice(server, 'ann', await storageOf(data));
  await ann.outbox.transact('strict', async (transaction) => {
    for (const [method, table, key, value] of data.outbox.calls)
      transaction[method](table, key, value);
  });
  server.expect(data.earlier, data.later);
  await server.pass(5);
  expect([server.counts.sent, server.statuses.get(data.later.key)]).toEqual([20, 'ready']);
  expect(ann.errors).toMatchObject([{ errorName: 'OtherApp' }]);
});

it('refuses the draft from a borrowed url of 3437bd1f, unless a refused write refers to it', async () => {
  type Data = Tables & Record<'alone' | 'written', RoomFile> & { outbox: Tables };
  const data = await storedData<Data>('borrowed-drafts-3437bd1f');
  const server = new TestServer();
  const ann = openDevice(server, 'ann', await storageOf(data), 'ws://app.test/bus');
  await ann.outbox.transact('strict', async (transaction) => {
    for (const [method, table, key, value] of data.outbox.calls)
      transaction[method](table, key, value);
  });
  server.expect(data.alone, data.written);
  await server.pass(5);
  expect([server.counts.sent, server.statuses.get(data.written.key)]).toEqual([20, 'ready']);
  expect(ann.errors).toMatchObject([{ errorName: 'OtherApp' }]);
});

import { readFile, readdir, rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { defineApp, topic } from '@odradek/rooms';
import type { BlobStore } from '@odradek/ports';
import { objectsIn, openFolderBlobStore } from '@odradek/storage/blobs/folder';
import { createMemoryBlobStore } from '@odradek/storage/blobs/memory';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startBroker } from '../../../packages/node/src/entries/broker.ts';
import { fileKeyOf } from '../../../packages/rooms/src/files/identity.ts';
import { freePort } from '../../support/free-port.ts';
import { smallDisk } from '../../support/small-disk.ts';
import { appWith } from './app.ts';
import { testS3 } from './s3-cases.ts';
import { SOON, bareBroker, brokerWith, gatewayWith, keysOf, newPlace, odradek } from './servers.ts';
import { ROOM, newPhoto, visitorOf, type Photo } from './visitor.ts';

const STORE = 'odradek.files.store';
const ONLY_GONE = [expect.stringMatching(/\/gone$/)];
const said = async (...args: string[]) => (await odradek(args)).said;

async function damagePart(store: string): Promise<void> {
  const path = join(
    store,
    (await keysOf(objectsIn(store, ''))).find((key) => key.includes('/part-'))!,
  );
  await writeFile(path, (await readFile(path)).fill(0, 0, 1));
}

it('a backup beside uploads has each file that was ready, and notices damage', async () => {
  const at = await newPlace();
  const broker = await brokerWith({ dataDir: at('data') });
  const ready = [await broker.add(5e6), await broker.add()];
  const meanwhile: Photo[] = [];
  const backup = said('backup', at('backup'), '-d', at('data'));
  while (!(await Promise.race([backup, false])) && meanwhile.length < 30)
    meanwhile.push(await broker.add());
  expect(await backup).toMatch(/^exit 0.*of files in rooms/);
  expect(await backup).not.toContain('lacks');
  expect(await said('restore', at('backup'), '-d', at('new'))).toMatch(/^exit 0/);
  const restored = await brokerWith({ dataDir: at('new') });
  for (const photo of ready) expect(await restored.download(photo)).toBe('same');
  for (const photo of meanwhile)
    expect(['same', 404, 409]).toContain(await restored.download(photo));
  expect(restored.log()).not.toMatch(/files/i);

  await damagePart(at('backup/data/~files'));
  expect(await said('backup', at('backup'), '--verify')).toMatch(/^exit 1.*part-.*checksum/);
  expect(await said('restore', at('backup'), '-d', at('bad'))).toMatch(/^exit 1.*part-.*checksum/);
  await writeFile(at('backup/objects.txt'), '');
  expect(await said('backup', at('backup'), '--verify')).toMatch(/^exit 1.*objects.txt/);
});

it("restore --replace brings back a deleted room's files, and keeps newer ones", async () => {
  const at = await newPlace();
  const broker = await brokerWith({ dataDir: at('data') });
  const old = await broker.add();
  await said('backup', at('backup'), '-d', at('data'));
  const erased = await broker.add();
  await broker.room(ROOM).delete();
  const newer = await broker.add();
  await broker.stop();
  expect(await said('restore', at('backup'), '-d', at('data'), '--replace')).toMatch(/^exit 0/);
  const restored = await brokerWith({ dataDir: at('data') });
  await restored.refer(newer);
  await restored.refer(erased);
  expect(await Promise.all([old, newer, erased].map(restored.download))).toEqual([
    'same',
    'same',
    410,
  ]);
  const aside = (await readdir(at('data'))).find((name) => name.startsWith('~replaced'));
  const replaced = await brokerWith({ dataDir: at(`data/${aside}`) });
  expect(await replaced.download(newer)).toBe('same');
});

it('export and import carry files into another app and room, and name those that they lack', async () => {
  const at = await newPlace();
  const source = await brokerWith({ dataDir: at('source') });
  const target = await brokerWith({ dataDir: at('target'), app: appWith({ name: 'other' }) });
  const visitor = visitorOf(target.url!, 'album/2');
  const photo = await source.add(5e6);
  const pending = newPhoto(10);
  await source.refer(pending);
  const files = ['--files', at('files')];
  const exportRoom = ['room', 'export', ROOM, '-b', source.brokers];
  expect(await said(...exportRoom)).toContain('2 files, which this export lacks');
  const exported = await odradek([...exportRoom, ...files]);
  expect(exported.said).toMatch(
    new RegExp(`^exit 0.*${pending.file.id}.*not arrived.*1 of 2 files`, 's'),
  );
  expect(await readdir(at('files'))).toEqual([fileKeyOf(photo.file)]);

  await writeFile(at('rooms.jsonl'), exported.out);
  vi.stubGlobal('appOfTest', appWith({ name: 'other' }));
  onTestFinished(() => void vi.unstubAllGlobals());
  await writeFile(at('app.mjs'), 'export const app = globalThis.appOfTest;');
  const importRoom = (...args: string[]) =>
    said(
      'room',
      'import',
      at('rooms.jsonl'),
      '--app-file',
      at('app.mjs'),
      '--room',
      'album/2',
      '-b',
      target.brokers,
      ...args,
    );
  expect(await importRoom()).toMatch(/^exit 1.*lacks 2 files.*nothing was written/s);
  await writeFile(at(`files/${fileKeyOf(pending.file)}`), '0123456789');
  expect(await importRoom(...files)).toMatch(/^exit 1.*is damaged.*lacks 1 file/s);
  const lenient = [...files, '--allow-missing-files'];
  expect(await importRoom(...lenient, '--store', at('source/~files'))).toContain(
    'is not the store',
  );
  expect(await importRoom(...lenient, '--dry-run')).toContain('1 to add');
  expect(await visitor.download(photo)).toBe(404);
  expect(await importRoom(...lenient)).toContain('files: 1 added, 0 unchanged, 1 missing');
  expect(await importRoom(...lenient)).toContain('files: 0 added, 1 unchanged, 1 missing');
  expect(await Promise.all([photo, pending].map(visitor.download))).toEqual(['same', 409]);
  await target.room('album/2').delete();
  expect(await importRoom(...lenient)).toContain('files: 1 added');
  await expect.poll(() => visitor.download(photo), SOON).toBe('same');

  await rm(at('files'), { recursive: true });
  await damagePart(at('source/~files'));
  expect(await said(...exportRoom, ...files)).toMatch(/^exit 1.*lost or changed its bytes/s);
  expect(await readdir(at('files'))).toEqual([]);
});

it('after a move, servers take only the store with the files, unless they are told to', async () => {
  const at = await newPlace();
  const source = await brokerWith({ dataDir: at('data') });
  const photo = await source.add();
  const brokers = await bareBroker();
  const output = await said('move', 'photos', '--from', source.brokers, '--to', brokers, '--yes');
  expect(output).toContain(`still in ${at('data/~files')}: do not delete it`);
  await source.stop();
  await expect(gatewayWith(brokers, {})).rejects.toThrow('need one that all of them share');
  const right = await gatewayWith(brokers, { [STORE]: at('data/~files') });
  expect(await right.download(photo)).toBe('same');
  const wrong = await gatewayWith(brokers, { [STORE]: at('empty') });
  await expect.poll(wrong.log, SOON).toContain(`which was at ${at('data/~files')}`);
  await expect(wrong.add()).rejects.toThrow('has got 503');
  const told = await gatewayWith(brokers, { [STORE]: at('empty'), [`${STORE}.adopt`]: true });
  expect(await told.download(await told.add())).toBe('same');
});

it('of two new servers whose stores differ, one says so', async () => {
  const at = await newPlace();
  const brokers = await bareBroker();
  const servers = await Promise.all(
    ['a', 'b'].map((name) => gatewayWith(brokers, { [STORE]: at(name) })),
  );
  const results = await Promise.allSettled(servers.map(({ add }) => add()));
  expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
  expect(servers.filter(({ log }) => log().includes('NO FILES'))).toHaveLength(1);
});

it("a broker uses the app's own store, and refuses a wrong configuration", async () => {
  const at = await newPlace();
  const blobs = createMemoryBlobStore(Date.now);
  const photo = await (await brokerWith({ blobs })).add();
  expect([...blobs.objects.keys()].join()).toContain(photo.file.id);
  await expect(brokerWith({ blobs: {} as never })).rejects.toThrow('must be a BlobStore');
  await expect(brokerWith({ blobs, config: { [STORE]: at('a') } })).rejects.toThrow('either');
  await expect(brokerWith({ dataDir: at('a'), config: { [STORE]: at('a/b') } })).rejects.toThrow(
    'within each other',
  );
});

it('uploads leave space to the log, and a full disk leaves no draft', async () => {
  await using disk = await smallDisk(12 * 2 ** 20);
  const directory = join(disk.path, 'files');
  await using broker = await brokerWith({ config: { [STORE]: directory } });
  await broker.add(3e6);
  await expect(broker.add(3e6)).rejects.toThrow('has got 507');
  const { bsize, bavail } = await statfs(disk.path);
  expect(bsize * bavail).toBeGreaterThan(8 * 2 ** 20);

  const reckless = await openFolderBlobStore({ directory, reserveBytes: -Infinity });
  await expect(reckless.put('a/b', [new Uint8Array(2e7)])).rejects.toMatchObject({
    code: 'ENOSPC',
  });
  expect((await statfs(disk.path)).bavail).toBe(bavail);
  await disk.fill();
  await broker.room(ROOM).delete();
  await disk.freeSpace();
  expect(await broker.download(await broker.add(3e6))).toBe('same');
});

it('a store that keeps the buffers of its objects loses nothing', async () => {
  const memory = createMemoryBlobStore(Date.now);
  const kept = new Map<string, readonly Uint8Array[]>();
  const answers = new Map<string, Uint8Array>();
  const blobs: BlobStore = {
    ...memory,
    put: (key, chunks) => memory.put(key, chunks).then(() => void kept.set(key, chunks)),
    async get(key, range) {
      if (!memory.objects.has(key)) return undefined;
      const name = JSON.stringify([key, range]);
      const bytes = Buffer.concat(kept.get(key)!).subarray(range?.start, range?.end);
      if (!answers.has(name)) answers.set(name, new Uint8Array(bytes));
      return Readable.from([answers.get(name)]);
    },
  };
  const broker = await brokerWith({ blobs });
  const photo = await broker.add(9e6);
  expect([await broker.download(photo), await broker.download(photo)]).toEqual(['same', 'same']);
});

it('a deletion in a version without files says that they stay, and the next version erases them', async () => {
  const at = await newPlace();
  const dataDir = at('data');
  const before = await brokerWith({ dataDir });
  await before.add();
  await before.stop();
  const without = await brokerWith({ dataDir, app: appWith({}, []) });
  expect(await said('room', 'delete', ROOM, '--yes', '-b', without.brokers)).toContain(
    'attached files stay until',
  );
  expect(without.log()).toContain('declare `files` on at least one topic');
  await without.stop();
  await brokerWith({ dataDir });
  await expect
    .poll(() => keysOf(objectsIn(at('data/~files'), 'app-app/')), SOON)
    .toEqual(ONLY_GONE);
});

it("a backup names the gateways' store, and a second copy of that erases what was erased", async () => {
  const at = await newPlace();
  await using broker = await startBroker({ dataDir: at('data') });
  await using gateway = await gatewayWith(broker.brokers, { [STORE]: at('shared') });
  await gateway.add();
  expect(await said('backup', at('backup'), '-d', at('data'))).toContain(
    `which are in ${at('shared')}`,
  );
  expect(await said('files', 'copy', at('shared'), at('copy'))).toContain('copied 3 objects');
  await gateway.room(ROOM).delete();
  await said('files', 'copy', at('shared'), at('copy'));
  expect(await keysOf(objectsIn(at('copy'), 'app-app/'))).toEqual(ONLY_GONE);
});

it('a move without the state topic says where the files stay', async () => {
  const at = await newPlace();
  const app = defineApp({
    topics: ['photos', 'notes'].map((name) =>
      topic(name, { keep: 'latest', partitions: 1, files: ['photo'] }),
    ),
    authenticate: () => undefined,
    rooms: { [ROOM]: { read: () => true } },
  });
  const source = await brokerWith({ app, dataDir: at('data') });
  await source.room(ROOM).attach(Buffer.of(1), { name: 'a', type: 'image/png' });
  const target = await bareBroker();
  const output = await said('move', 'photos', '--from', source.brokers, '--to', target, '--yes');
  expect(output).toContain(`still in ${at('data/~files')}`);
});

it('a member of a cluster does not start without a shared store', async () => {
  const at = await newPlace();
  const ports = [await freePort(), await freePort(), await freePort()];
  const voters = ports.map((port, id) => `${id + 1}@127.0.0.1:${port}`).join();
  const member = (id: number) => ({
    httpPort: ports[id - 1]!,
    dataDir: at(`broker-${id}`),
    config: { 'node.id': id, 'controller.quorum.voters': voters },
  });
  const others = Promise.all([2, 3].map((id) => startBroker(member(id))));
  onTestFinished(async () => void (await Promise.all((await others).map((it) => it.stop()))));
  await expect(brokerWith(member(1))).rejects.toThrow('all of them share');
});

testS3();

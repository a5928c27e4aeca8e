import { mkdir, mkdtemp, readdir, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { copyObjects } from '../../node/backup/objects.ts';
import { blobStoreContract } from '../contract.ts';
import { createMemoryBlobStore } from '../memory.ts';
import { takeHold } from './holds.ts';
import { FILES_FOLDER, objectsIn, openFolderBlobStore } from './index.ts';

async function opened() {
  const location = await mkdtemp(join(tmpdir(), 'odradek-test-'));
  onTestFinished(() => rm(location, { recursive: true, force: true }));
  const directory = join(location, FILES_FOLDER);
  const entries = () => readdir(directory, { recursive: true });
  return { location, directory, entries, store: await openFolderBlobStore({ directory }) };
}

async function keysOf(objects: AsyncIterable<{ readonly key: string }>): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of objects) keys.push(key);
  return keys;
}

for (const { name, run } of blobStoreContract) {
  it(`memory ${name}`, () => run(createMemoryBlobStore(Date.now)));
  it(`a folder ${name}`, async () => run((await opened()).store));
}

it('refuses what is no key', async () => {
  const { store } = await opened();
  for (const key of ['', '../a', 'a//b', 'A', '~drafts/a', 'a\\b', 'a\n']) {
    const calls = [
      store.put(key, []),
      store.get(key),
      store.delete([key]),
      keysOf(store.list(`${key}/`)),
    ];
    await Promise.all(calls.map((call) => expect(call).rejects.toThrow(RangeError)));
  }
});

it('leaves no empty folder, and removes what a killed writer has left', async () => {
  const { store, directory, entries } = await opened();
  await store.put('a/b/c', []);
  await store.delete(['a/b/c']);
  expect(await entries()).toEqual(['~drafts']);
  await writeFile(join(directory, '~drafts/half'), 'half');
  await mkdir(join(directory, 'd/e'), { recursive: true });
  await keysOf((await openFolderBlobStore({ directory })).list(''));
  expect(await entries()).toEqual(['~drafts']);
});

it('writes on while other servers start and remove its drafts', async () => {
  const { store, directory } = await opened();
  const writes = Promise.all(['a', 'b', 'c'].map((key) => store.put(key, [new Uint8Array(1e6)])));
  for (let start = 0; start < 10; start++) await openFolderBlobStore({ directory });
  await writes;
  expect(await keysOf(store.list(''))).toEqual(['a', 'b', 'c']);
});

it('does not take a lost folder for an empty one', async () => {
  const { store, directory } = await opened();
  await rm(directory, { recursive: true });
  const calls = [store.get('a'), store.put('a', []), store.delete(['a']), keysOf(store.list(''))];
  await Promise.all(calls.map((call) => expect(call).rejects.toThrow('removed or unmounted')));
});

async function held() {
  const folder = await opened();
  const { store, directory, location } = folder;
  for (const key of ['a/deleted', 'a/rewritten', 'a/returned']) await store.put(key, []);
  const hold = await takeHold(directory);
  const unfinished = join(location, 'copy');
  await mkdir(unfinished);
  const copy = async (): Promise<string[]> => {
    const all = { isWanted: () => true, signal: undefined };
    await copyObjects({ ...all, location, backup: location, unfinished, hold }).finally(
      hold.release,
    );
    return keysOf(objectsIn(join(unfinished, FILES_FOLDER), ''));
  };
  return { ...folder, hold, copy };
}

it('gives a backup the objects of its moment', async () => {
  const { store, hold, copy, entries } = await held();
  await store.put('b/just-before', []);
  await hold.markMoment();
  await store.delete(['a/deleted', 'a/returned', 'b/just-before']);
  for (const key of ['a/later', 'a/rewritten', 'a/returned']) await store.put(key, []);
  expect(await copy()).toEqual(['a/deleted', 'a/returned', 'a/rewritten', 'b/just-before']);
  expect((await entries()).join()).not.toContain('deleted');
});

it('removes the erased bytes that a silent backup holds, and that backup fails', async () => {
  const { store, hold, copy, entries } = await held();
  await store.delete(['a/deleted']);
  await expect
    .poll(async () => {
      await utimes(join(hold.keptFolder, '../alive'), 0, 0);
      await keysOf(store.list(''));
      return (await entries()).join();
    })
    .not.toContain('deleted');
  await expect(copy()).rejects.toThrow('could not keep deleted files');
});

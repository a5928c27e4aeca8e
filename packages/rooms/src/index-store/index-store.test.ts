import { silentLogger } from '@odradek/ports';
import { ManualClock, seededRandom } from '@odradek/ports/testing';
import { crc32cJs } from '@odradek/protocol/core';
import { MemoryDisk, type MemoryVolume } from '@odradek/storage/memory';
import { beforeEach, expect, it } from 'vitest';
import { DamagedIndex, openIndexStore, type IndexStore, type PartitionIndex } from './index.ts';

const ALL = { after: -1, before: Infinity };
const DAY_MS = 86_400_000;
const MIB = 1024 * 1024;

let disk: MemoryDisk;
let clock: ManualClock;
let volume: MemoryVolume;
let store: IndexStore;
let index: PartitionIndex;
let logged: string[];
let reads: number;
let end: number;

beforeEach(() => {
  const pace = (operation: string): undefined => void (reads += Number(operation === 'read'));
  disk = new MemoryDisk({ random: seededRandom(1), traits: { durability: 'disk' }, pace });
  clock = new ManualClock();
  logged = [];
  reads = end = 0;
});

async function open(memoryBytes?: number): Promise<void> {
  volume = disk.mount();
  const log = (message: string): void => void logged.push(message);
  const logger = { ...silentLogger, info: log, warn: log, error: log };
  const { random } = disk;
  store = openIndexStore({ volume, clock, random, crc32c: crc32cJs, logger, memoryBytes });
  index = await store.open('chat-0');
}

async function close(): Promise<void> {
  await store.close();
  await volume.close();
}

/** The disk needs no time, so all work in the background has ended before a real timer fires. */
const idle = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 0));

function addEvents(room: string, count: number): Promise<void> | undefined {
  for (; count > 0; count--) index.addEvent(room, end++, 0, 'ada');
  return index.advance(end, 0);
}

/** Stores new runs until all earlier ones have been merged. */
async function mergeAll(): Promise<void> {
  await index.advance(end, 32 * MIB);
  await idle();
  const earlier = await runFiles();
  while ((await runFiles()).some((name) => earlier.includes(name))) {
    for (let count = 0; count < 500; count++) index.addRow('other', `${end}`, end++, 0, false);
    await index.advance(end, 32 * MIB);
    await idle();
  }
}

const runFiles = async (): Promise<string[]> =>
  (await volume.list('')).map(({ name }) => name).filter((name) => name.endsWith('.run'));

it('touches neither the disk nor a timer while it is small', async () => {
  await open();
  await addEvents('a', 100);
  await idle();
  expect([await volume.list(''), clock.pendingTimers]).toEqual([[], 0]);
});

it('stores nothing that was added behind the last checkpoint', async () => {
  await open();
  await addEvents('a', 2);
  index.addEvent('a', 2, 0, null);
  index.setLogStart(1);
  expect(await index.events('a', ALL, 10, 'oldest')).toEqual([1, 2]);
  await close();
  await expect(index.deletedAt('a')).rejects.toThrow('closed');
  await open();
  expect([index.checkpoint, await index.events('a', ALL, 10, 'oldest')]).toEqual([2, [0, 1]]);
});

it('stores itself after 32 MiB of all logs together', async () => {
  await open();
  const other = await store.open('chat-1');
  await index.advance('large', 20 * MIB);
  await other.advance('small', 12 * MIB);
  await idle();
  disk.crash();
  await open();
  expect(index.checkpoint).toBe('large');
});

it('has few files, and reads few blocks for any part of a large room', async () => {
  await open(64 * 1024);
  for (let round = 0; round < 100; round++) await addEvents('large', 1000);
  await idle();
  const { length: files } = await runFiles();
  expect(files).toBeLessThan(12);
  reads = 0;
  const range = { after: -1, before: 54_321 };
  expect(await index.events('large', range, 2, 'newest')).toEqual([54_319, 54_320]);
  expect(reads).toBeLessThanOrEqual(files + 1);
});

it('makes its owner wait while the volume is full, and goes on by itself', async () => {
  await open(6000);
  disk.capacityBytes = 100;
  let isWaiting = true;
  void addEvents('a', 200)!.then(() => (isWaiting = false));
  for (let tries = 0; tries < 5; tries++) await idle().then(() => clock.advance(5000));
  await idle();
  expect(await index.countEvents('a', -1, 'bob', 1000)).toBe(200);
  expect([isWaiting, await volume.list('')]).toEqual([true, []]);
  disk.capacityBytes = Infinity;
  clock.advance(5000);
  await idle();
  expect([isWaiting, index.checkpoint, clock.pendingTimers]).toEqual([false, 200, 0]);
  expect(logged).toEqual([
    expect.stringContaining('cannot be stored'),
    expect.stringContaining('can be written again'),
  ]);
});

it('closes on a full volume, and ends the wait', async () => {
  await open(6000);
  disk.capacityBytes = 0;
  const waiting = addEvents('a', 200);
  await idle();
  await close();
  await waiting;
  expect(clock.pendingTimers).toBe(0);
  expect(logged.at(-1)).toContain('was not stored');
});

it('reports a damaged block, and starts again after `clear`', async () => {
  await open();
  await addEvents('a', 10);
  await close();
  await open();
  disk.corrupt((await runFiles())[0]!, 50, 1);
  await expect(index.events('a', ALL, 10, 'oldest')).rejects.toThrow(DamagedIndex);
  await index.clear();
  expect([index.checkpoint, await runFiles()]).toEqual([undefined, []]);
  await addEvents('a', 1);
  expect(await index.events('a', ALL, 10, 'oldest')).toEqual([10]);
});

it('reports at the next query what a merge has found damaged', async () => {
  await open(600);
  await addEvents('a', 100);
  disk.corrupt((await runFiles())[0]!, 50, 1);
  for (let round = 0; round < 3; round++) await addEvents('b', 100);
  await idle();
  await expect(index.deletedAt('b')).rejects.toThrow(DamagedIndex);
});

it('is empty if its version is unknown, and removes the files', async () => {
  await open();
  await addEvents('a', 10);
  await close();
  disk.corrupt('chat-0/manifest', 0, 2);
  await open();
  expect([index.checkpoint, await volume.list('')]).toEqual([undefined, []]);
  expect(logged).toEqual([expect.stringContaining('is rebuilt')]);
});

it('removes only the indexes that are not open', async () => {
  await open();
  await addEvents('a', 1);
  await (await store.open('chat-01')).advance(1, 0);
  await close();
  await open();
  await store.removeOthers();
  const folders = (await volume.list('')).map(({ name }) => name.split('/')[0]);
  expect(folders).toEqual(['chat-0', 'chat-0']);
});

it('frees the space of deleted rooms, of replaced rows and of records below the start', async () => {
  await open();
  for (let count = 0; count < 1000; count++) index.addRow('expired', `${end}`, end++, 0, false);
  index.setLogStart(end);
  for (let count = 0; count < 1000; count++) index.addRow('deleted', `${end}`, end++, 0, false);
  index.deleteRoom('deleted', end++);
  for (let count = 0; count < 1000; count++) index.addRow('kept', 'key', end++, 0, false);
  await index.advance(end, 0);
  await close();
  expect(disk.usedBytes).toBeLessThan(500);
});

it('remembers a write for 30 days, and then while its record can be in the log', async () => {
  await open();
  index.addWrite('a', 'writer', 1, end++, false);
  index.addWrite('b', 'writer', 2, end++, false);
  index.setLogStart(1);
  const writes = (): Promise<unknown> =>
    Promise.all([index.write('a', 'writer', 1), index.write('b', 'writer', 2)]);
  clock.advance(30 * DAY_MS);
  await mergeAll();
  expect(await writes()).toEqual([{ offset: 0 }, { offset: 1 }]);
  clock.advance(DAY_MS);
  await mergeAll();
  expect(await writes()).toEqual([undefined, { offset: 1 }]);
});

it('keeps no deleted rows and only the last writes of a log of rows after 30 days', async () => {
  await open();
  index.addRow('a', 'gone', end++, 0, false);
  await mergeAll();
  const deletion = end++;
  index.addRow('a', 'gone', deletion, 0, true);
  for (let count = 1; count <= 1025; count++) index.addWrite('a', 'writer', count, end++, false);
  await mergeAll();
  expect(Array.from((await index.rows('a', 0)).offsets)).toEqual([deletion]);
  clock.advance(31 * DAY_MS);
  await mergeAll();
  expect(Array.from((await index.rows('a', 0)).offsets)).toEqual([]);
  expect(await index.row('a', 'gone')).toBeUndefined();
  expect(await index.write('a', 'writer', 1)).toBe('passed');
  expect(await index.write('a', 'writer', 2)).toEqual({ offset: deletion + 2 });
});

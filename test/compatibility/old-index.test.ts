/** Imports indexes of rooms that earlier versions wrote into a store. room-state.test.ts does it with whole servers. */
import { createClientHost } from '@odradek/node';
import { silentLogger } from '@odradek/ports';
import { createMemoryEngine, openStores } from '@odradek/rooms/store';
import { createMemoryVolume } from '@odradek/storage/memory';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { RoomStore } from '../../packages/rooms/src/store/state/room-store.ts';
import { storedData, type StoredFiles } from './stored-data.ts';

const host = createClientHost();
const WRITES = Array.from({ length: 2200 }, (_, at) =>
  at % 10 === 0 ? 'refused' : { offset: 2 ** 33 + at },
);
const writesIn = ({ writes }: RoomStore): unknown[] =>
  WRITES.map((_, at) => writes.find('team', `tab${at % 3}`, at));

async function machineWith(fixture = 'long-index-c8019ccf', isVolatile = false) {
  const volume = createMemoryVolume(host);
  for (const [name, text] of Object.entries(await storedData<StoredFiles>(fixture)))
    await volume.replace(name, Buffer.from(text, 'base64'));
  const engine = { ...createMemoryEngine(), isVolatile };
  const logger = { ...silentLogger, warn: vi.fn<() => void>() };
  const oldIndexes = { volume, crc32c: host.crc32c };
  async function start(memoryBytes = 1000) {
    const stores = openStores({ ...host, engine, logger, oldIndexes, memoryBytes });
    const store = stores.storeOf('events', false);
    await store.load();
    await stores.keepOnly(['events']);
    await stores.upgrade(store, async () => true);
    onTestFinished(() => stores.close());
    return store;
  }
  const files = async (): Promise<string[]> => (await volume.list('')).map(({ name }) => name);
  return { volume, engine, warn: logger.warn, start, files };
}

it('imports the first format, and removes it together with unused indexes', async () => {
  const { start, files, volume } = await machineWith('room-index-2059ccb4');
  await volume.replace('events.sqlite', Uint8Array.of(1));
  const { state } = await start();
  expect(state.writes.find('team/1', 'tab', 7)).toEqual({ offset: 199 });
  expect([state.rooms.get('gone').deletedAt, await files()]).toEqual([200, ['events.sqlite']]);
});

it('goes on after a kill before any write or removal', async () => {
  const reads: number[] = [];
  for (let isKilled = true; isKilled;) {
    const { start, files, volume, engine, warn } = await machineWith();
    const table = await engine.open('events');
    let changesLeft = reads.length;
    isKilled = await new Promise((resolve, reject) => {
      const mortal =
        <T>(change: (argument: T) => Promise<void>) =>
        (argument: T): Promise<void> =>
          changesLeft-- > 0 ? change(argument) : new Promise(() => resolve(true));
      table.write = mortal(table.write.bind(table));
      volume.remove = mortal(volume.remove.bind(volume));
      start().then(() => resolve(false), reject);
    });
    changesLeft = Infinity;
    const open = vi.spyOn(volume, 'open');
    const { state } = await start();
    reads.push(open.mock.calls.length);
    expect(JSON.stringify(writesIn(state))).toBe(JSON.stringify(WRITES));
    expect(state.writes.find('team', 'stream', 0)).toEqual({ offset: 1100 });
    expect(state.rooms.get('team')).toMatchObject({
      deletedAt: 1101,
      erasedAt: 1102,
      changedAt: 1103,
    });
    expect([await files(), warn.mock.calls]).toEqual([[], []]);
  }
  expect(reads).toEqual([4, 3, 2, 1, 0, 0, 0, 0, 0]);
});

it.each([
  ['manifest', 'changed'],
  ['.run', 'changed'],
  ['.run', 'short'],
  ['.run', 'missing'],
])('warns once if a %s is %s, and leaves the writes to the log', async (suffix, damage) => {
  const { start, files, volume, warn } = await machineWith();
  const file = (await files()).find((name) => name.endsWith(suffix))!;
  const bytes = (await volume.readSmall(file))!;
  if (damage === 'missing') await volume.remove(file);
  else
    await volume.replace(
      file,
      damage === 'short' ? bytes.slice(0, -1) : bytes.with(25, ~bytes[25]!),
    );
  const { state, inheritance } = await start();
  expect(warn.mock.calls).toEqual([[expect.stringContaining('is damaged'), expect.anything()]]);
  expect([inheritance?.writesTo ?? 0, await files()]).toEqual([0, []]);
  expect(writesIn(state).includes('refused')).toBe(suffix === '.run');
});

it('serves on a full disk, and keeps the files for the next start', async () => {
  const { start, files, engine } = await machineWith();
  vi.spyOn(await engine.open('events'), 'write').mockRejectedValue(new Error('full'));
  expect(writesIn((await start(1e7)).state)).toEqual(WRITES);
  expect(await files()).toHaveLength(3);
});

it('keeps the files if the store is only in memory', async () => {
  const { start, files } = await machineWith(undefined, true);
  expect(writesIn((await start()).state)).toEqual(WRITES);
  expect(await files()).toHaveLength(3);
});

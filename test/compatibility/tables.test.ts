/** Opens a data folder with tables, their events and indexes, as the commit that added the last has left it. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { silentLogger } from '@odradek/ports';
import { defineApp, mutation, table, topic } from '@odradek/rooms/strict';
import { expect, it, vi } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

/** In the order of an index. The row `o0` has the first of them. */
const VALUES = [null, false, true, -2.5, 0, 1e21, '', 'a b!', 'x'.repeat(300), '😀'];

const work = topic<{ of: unknown }>('work', { keep: 'latest', indexes: { by: ['of'] } });
const parts = table<{ left: number }>(work, 'parts', {
  version: 2,
  migrate: { 2: {} },
  indexes: { by: ['left'] },
});
const audit = table<string>(work, 'audit', { events: true });
const take = mutation('take', {
  topic: parts,
  args: 'json',
  async run(tx, note) {
    await tx.set('bolt', { left: ((await tx.get('bolt'))?.left ?? 10) - 1 });
    await tx.append(audit, String(note));
  },
});
const app = defineApp({
  topics: { work, parts, audit },
  authenticate: () => undefined,
  rooms: { firm: { read: () => true, mutations: [take] } },
});

it.each(['store', 'log'])('tables and indexes are read from the %s', async (source) => {
  await using folder = await temporaryFolder();
  await unpack(await storedData<StoredFiles>('tables-4c98d366'), folder.path);
  if (source === 'log') await rm(join(folder.path, '~derived/rooms'), { recursive: true });
  const complain = vi.fn<() => void>();
  const logger = { ...silentLogger, warn: complain, error: complain };
  await using broker = await startBroker({ app, port: 0, dataDir: folder.path, logger });
  const room = broker.room('firm');
  expect((await room.query(work, { index: 'by' })).map(({ value }) => value.of)).toEqual(VALUES);
  for (const [at, of] of VALUES.entries())
    expect(await room.query(work, { index: 'by', where: { of } })).toMatchObject([
      { key: `o${at}` },
    ]);
  await room.mutate(take, 'third');
  expect(await room.query(parts, { index: 'by' })).toMatchObject([
    { key: 'bolt', value: { left: 7 } },
  ]);
  expect((await room.query(audit)).map(({ value }) => value)).toEqual(['first', 'second', 'third']);
  expect(complain.mock.calls).toEqual([]);
});

import { existsSync, mkdirSync, readdirSync, readlinkSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import type { Put } from '@odradek/rooms/store';
import { ALL_KEYS } from '@odradek/rooms/testing/engine';
import { expect, it } from 'vitest';
import { PAGE_BYTES } from './block.ts';
import { READERS_MAX } from './connections.ts';
import { driverWith, filesIn, openIn, temporaryFolder } from './folder.testing.ts';

const ONE = Uint8Array.of(1);
const rows = (count: number, value: Uint8Array): Put[] =>
  Array.from({ length: count }, (_, at) => [`row-${10_000 + at}`, value]);

async function folderWith(name: string): Promise<string> {
  const directory = temporaryFolder();
  const engine = await openIn(directory);
  await engine.open('never-written');
  await (await engine.open(name)).write([['key', ONE]]);
  await engine.close();
  return directory;
}

it('creates a file at the first write, which other users cannot read', async () => {
  const directory = await folderWith('A'.repeat(255));
  const names = readdirSync(directory);
  expect(names).toHaveLength(1);
  if (process.platform !== 'win32')
    expect(statSync(join(directory, names[0]!)).mode & 0o027).toBe(0);
});

it('warns without SQLite, works in memory, and removes only its own files', async () => {
  const directory = await folderWith('a');
  mkdirSync(join(directory, 'earlier.sqlite'));
  const load = (): never => {
    throw new Error('not installed');
  };
  const engine = await openIn(directory, { load });
  const table = await engine.open('a');
  await table.write([['other', ONE]]);
  expect(table.scan({ ...ALL_KEYS, count: 9 })).toEqual([['other', ONE]]);
  expect(engine.warnings).toEqual([expect.stringContaining('SQLite cannot be loaded')]);
  expect(readdirSync(directory)).toEqual(['earlier.sqlite']);
});

it.runIf(process.platform === 'linux')('limits its descriptors, and closes them', async () => {
  const bytes = filesIn(await folderWith('a'))['a.sqlite']!;
  const names = Array.from({ length: READERS_MAX + 9 }, (_, at) => `a-${at}`);
  const directory = temporaryFolder(Object.fromEntries(names.map((it) => [`${it}.sqlite`, bytes])));
  const descriptors = (): string[] =>
    readdirSync('/proc/self/fd')
      .map((it) => `/proc/self/fd/${it}`)
      .filter((it) => existsSync(it) && readlinkSync(it).startsWith(directory));
  const engine = await openIn(directory);
  const tables = await Promise.all(names.map((it) => engine.open(it)));
  await tables[0]!.write([['other', ONE]]);
  for (const table of tables) expect(table.scan({ ...ALL_KEYS, count: 1 })).toEqual([['key', ONE]]);
  expect(descriptors()).toHaveLength(READERS_MAX);
  await engine.close();
  expect(descriptors()).toEqual([]);
});

it('can be read at every turn of the event loop during a write', async () => {
  const engine = await openIn(temporaryFolder());
  const table = await engine.open('a');
  await table.write(rows(3000, ONE));
  const written = table.write(rows(3000, new Uint8Array(900))).then(() => true);
  const seen = new Set<string>();
  while (!(await Promise.race([written, setImmediate(false)])))
    seen.add(['row-10000', 'row-12999'].map((key) => table.get(key)!.length).join());
  expect([...seen]).toEqual(['1,1', '900,900']);
  await engine.close();
});

it('reads little more than it is asked for, also after deletions', async () => {
  let bytes = 0;
  const load = driverWith((real) => ({
    prepare(sql) {
      const statement = real.prepare(sql);
      return (parameters) => {
        const row = statement(parameters);
        bytes += (row?.['data'] as Uint8Array | undefined)?.length ?? 0;
        return row;
      };
    },
  }));
  const engine = await openIn(temporaryFolder(), { load });
  const table = await engine.open('a');
  const all = rows(600, new Uint8Array(1100));
  await table.write([...all, ['z', new Uint8Array(2 ** 20)]]);
  await table.write(all.filter((_, at) => at % 3 > 0).map(([key]) => [key, undefined]));
  bytes = 0;
  expect(table.get('za')).toBeUndefined();
  expect(bytes).toBeLessThan(PAGE_BYTES);
  expect(table.scan({ from: 'row', to: 's', count: 999 })).toHaveLength(200);
  expect(bytes).toBeLessThan(3 * 200 * 1100);
  await engine.close();
});

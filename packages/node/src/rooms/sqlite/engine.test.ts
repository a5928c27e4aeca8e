import { existsSync, mkdirSync, readdirSync, readlinkSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { DamagedStore, type Put } from '@odradek/rooms/store';
import { ALL_KEYS } from '@odradek/rooms/testing/engine';
import { expect, it, onTestFinished, vi } from 'vitest';
import { loadSqlite } from './engine.ts';
import { filesIn, openIn, temporaryFolder, withJobs } from './folder.testing.ts';
import { emptyDatabase } from './pages.ts';
import { READERS_MAX } from './readers.ts';
import { buffersOf } from './thread/jobs.ts';
import { WritingThread } from './thread/thread.ts';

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
  // The writing thread can commit between the two reads of one turn.
  seen.delete('1,900');
  expect([...seen]).toEqual(['1,1', '900,900']);
  await engine.close();
});

it('passes many entries in one call, and reads little more than it is asked for', async () => {
  const calls = { written: 0, read: 0, readBytes: 0 };
  const { driver, thread } = withJobs((job, writer) => {
    if (job.type === 'run') calls.written += job.statements.length;
    return writer(job);
  })();
  const open: typeof driver.open = () => {
    const real = driver.open();
    const run: typeof real.run = (sql, parameters) => {
      const row = real.run(sql, parameters);
      calls.read++;
      calls.readBytes += (row?.['data'] as Uint8Array | undefined)?.length ?? 0;
      return row;
    };
    return { ...real, run };
  };
  const load = () => ({ driver: { ...driver, open }, thread });
  const engine = await openIn(temporaryFolder(), { load });
  const table = await engine.open('a');
  const all = rows(6000, new Uint8Array(100));
  await table.write([...all, ['z', new Uint8Array(2 ** 20)]]);
  expect(calls.written).toBeLessThan(20);
  await table.write(all.filter((_, at) => at % 3 > 0).map(([key]) => [key, undefined]));
  expect(table.get('za')).toBeUndefined();
  Object.assign(calls, { read: 0, readBytes: 0 });
  expect(table.scan({ from: 'row', to: 'zz', count: 2000 })).toHaveLength(2000);
  expect(calls.read).toBe(1);
  expect(calls.readBytes).toBeLessThan(2000 * 120);
  await engine.close();
});

it('finds that its folder was removed, and makes it again', async () => {
  const directory = await folderWith('a');
  const engine = await openIn(directory);
  const table = await engine.open('a');
  rmSync(directory, { recursive: true });
  await expect(table.write([['other', ONE]])).rejects.toThrow(DamagedStore);
  await table.clear();
  await table.write([['other', ONE]]);
  expect(table.scan({ ...ALL_KEYS, count: 9 })).toEqual([['other', ONE]]);
  await engine.close();
});

it('reports a removed file although nothing is written', async () => {
  const directory = await folderWith('a');
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const engine = await openIn(directory);
  const onDamage = vi.fn<(error: DamagedStore) => void>();
  await engine.open('a', onDamage);
  vi.advanceTimersToNextTimer();
  rmSync(join(directory, 'a.sqlite'));
  vi.advanceTimersByTime(60_000);
  expect(onDamage.mock.calls).toEqual([[expect.any(DamagedStore)]]);
  await engine.close();
});

it('begins empty without a warning if a kill has cut the first write', async () => {
  const directory = temporaryFolder({ 'a.sqlite': emptyDatabase(), 'a.sqlite-wal': Buffer.of() });
  const engine = await openIn(directory);
  expect([(await engine.open('a')).get('key'), engine.warnings]).toEqual([undefined, []]);
  await engine.close();
});

it('hands its copies of the values over to the thread, and leaves those of the caller alone', async () => {
  const lengths: number[] = [];
  const load = withJobs((job, writer) => {
    const done = writer(job);
    lengths.push(...buffersOf(job).map(({ byteLength }) => byteLength));
    return done;
  });
  const engine = await openIn(temporaryFolder(), { load });
  const table = await engine.open('a');
  const large = new Uint8Array(5000).fill(7);
  await table.write([
    ['large', large],
    ['small', ONE],
  ]);
  expect(lengths).toEqual([0, 0]);
  expect([large.length, table.get('large'), table.get('small')]).toEqual([5000, large, ONE]);
  await engine.close();
});

it('warns and writes in the serving thread if the other one cannot load SQLite', async () => {
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warned.mockRestore());
  const driver = { ...loadSqlite().driver, library: 'a-missing-library' };
  const load = () => ({ driver, thread: new WritingThread(driver) });
  const engine = await openIn(temporaryFolder(), { load });
  const table = await engine.open('a');
  await table.write([['key', ONE]]);
  expect(table.get('key')).toEqual(ONE);
  expect(warned.mock.calls).toEqual([[expect.stringContaining('a-missing-library')]]);
  await engine.close();
});

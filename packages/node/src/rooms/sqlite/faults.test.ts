import fs from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { seededRandom, seeds } from '@odradek/ports/testing';
import { DamagedStore, type Put, type Table } from '@odradek/rooms/store';
import { ALL_KEYS, inOrder, TableModel } from '@odradek/rooms/testing/engine';
import { afterEach, expect, it, vi } from 'vitest';
import { filesIn, openIn, temporaryFolder, withJobs, type Files } from './folder.testing.ts';
import { PAGE_BYTES } from './pages.ts';

const handle = await open(import.meta.filename);
const handles = Object.getPrototypeOf(handle) as FileHandle;
await handle.close();

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

/** Replaces the flushes of files and folders. A folder has no handle. */
function onFlush(listener: (file?: FileHandle) => void): void {
  vi.spyOn(handles, 'datasync').mockImplementation(async function (this: FileHandle) {
    listener(this);
  });
  vi.spyOn(fs, 'fsync').mockImplementation((_, done) => {
    listener();
    done(null);
  });
  syncBuiltinESMExports();
}

const version = (text: string): Put[] =>
  Array.from({ length: 60 }, (_, at) => [
    `key-${100 + at}`,
    Buffer.alloc(at % 25 === 0 ? 6000 : 300, text),
  ]);
const textOf = (entries: readonly Put[]): string =>
  entries.map(([key, value]) => `${key}=${Buffer.from(value!).toString()}`).join();
const contentOf = (table: Table): string => textOf(table.scan({ ...ALL_KEYS, count: 1000 }));
const [OLD, NEW] = [version('old text'), version('new text')];
const STATES = new Map([
  ['', 'empty'],
  [textOf(OLD), 'old'],
  [textOf(NEW), 'new'],
]);

async function stateOf(files: Files): Promise<string> {
  const directory = temporaryFolder(files);
  const engine = await openIn(directory);
  const state = STATES.get(contentOf(await engine.open('a'))) ?? 'mixed';
  await engine.close();
  expect(engine.warnings).toHaveLength(state === 'empty' ? 1 : 0);
  expect(fs.readdirSync(directory)).toEqual(state === 'empty' ? [] : ['a.sqlite']);
  return state;
}

/** The files at each stage of a write, as the process sees them and as they were flushed. */
async function stagesOfWrite(): Promise<{ seen: Files; flushed: Files; flushedNames: string[] }[]> {
  const directory = temporaryFolder();
  const stages: Awaited<ReturnType<typeof stagesOfWrite>> = [];
  let flushed: Files = {};
  let flushedNames: string[] = [];
  const note = (): void => void stages.push({ seen: filesIn(directory), flushed, flushedNames });
  onFlush((file) => {
    note();
    if (file === undefined) return void (flushedNames = fs.readdirSync(directory));
    for (const [name, bytes] of Object.entries(filesIn(directory)))
      if (fs.statSync(join(directory, name)).ino === fs.fstatSync(file.fd).ino)
        flushed = { ...flushed, [name]: bytes };
  });
  const load = withJobs((job, writer) => writer(job).finally(note));
  const engine = await openIn(directory, { load });
  const table = await engine.open('a');
  await table.write(OLD);
  await table.erase();
  flushed = { 'a.sqlite': flushed['a.sqlite']! };
  stages.length = 0;
  await table.write(NEW);
  await table.erase();
  note();
  await engine.close();
  onFlush(() => {});
  return stages;
}

it.each(seeds(1))('has all or nothing of a write after a power cut (seed %i)', async (seed) => {
  const random = seededRandom(seed);
  const states: string[] = [];
  for (const { seen, flushed, flushedNames } of await stagesOfWrite()) {
    const torn = (name: string): [string, Buffer] => {
      const bytes = Buffer.from(seen[name] ?? flushed[name] ?? '');
      const before = Buffer.concat([flushed[name] ?? Buffer.of()], bytes.length);
      for (let at = 0; at < bytes.length; at += 512)
        if (random.uint32() % 2 === 0) before.copy(bytes, at, at, at + 512);
      return [name, bytes];
    };
    states.push(await stateOf(seen));
    for (const names of [flushedNames, Object.keys(seen)])
      states.push(await stateOf(Object.fromEntries(names.map(torn))));
  }
  expect([...new Set(states)]).toEqual(['old', 'new']);
  expect(states.slice(-3)).toEqual(['new', 'new', 'new']);
});

it('opens empty if a WAL is lost, the file is cut, or the format is unknown', async () => {
  const stages = (await stagesOfWrite()).map(({ seen }) => seen);
  const whole = stages.at(-1)!['a.sqlite']!;
  const wal = stages.findLast((it) => 'a.sqlite-wal' in it)!['a.sqlite-wal']!;
  // A checkpoint has copied the last page of the WAL, and no other.
  const copying = Buffer.from(stages[0]!['a.sqlite']!);
  const frame = wal.subarray(-(24 + PAGE_BYTES));
  frame.copy(copying, (frame.readUInt32BE(0) - 1) * PAGE_BYTES, 24);
  expect(await stateOf({ 'a.sqlite': copying, 'a.sqlite-wal': wal })).toBe('new');
  const cases: Files[] = [
    { 'a.sqlite': copying },
    { 'a.sqlite': copying, 'a.sqlite-wal': wal.subarray(0, -1) },
    { 'a.sqlite-wal': wal },
    { 'a.sqlite': whole.subarray(0, -PAGE_BYTES) },
    { 'a.sqlite': Buffer.of() },
    { 'a.sqlite': Buffer.alloc(9000, 'other') },
    // The place of `user_version`.
    { 'a.sqlite': Buffer.from(whole).fill(2, 63, 64) },
    // SQLite quotes this byte in its error, which is then not UTF-8.
    { 'a.sqlite': Buffer.from(whole.toString('latin1').replace('TABLE', 'TABL\xff'), 'latin1') },
  ];
  for (const files of cases) expect(await stateOf(files)).toBe('empty');
});

it.each(seeds(1))('never answers wrongly from a damaged file (seed %i)', async (seed) => {
  const random = seededRandom(seed);
  const below = (limit: number): number => random.uint32() % limit;
  const whole = (await stagesOfWrite()).at(-1)!.seen['a.sqlite']!;
  const page = (): number => below(whole.length / PAGE_BYTES) * PAGE_BYTES;
  const directory = temporaryFolder();
  let noticed = 0;
  for (let round = 0; round < 36; round++) {
    const bytes = Buffer.from(whole);
    // The structure of a page is at its ends.
    const at =
      page() + [below(16), below(110), PAGE_BYTES - 1 - below(200), below(PAGE_BYTES)][below(4)]!;
    const source = page();
    if (round % 6 === 0) whole.copy(bytes, page(), source, source + PAGE_BYTES);
    else bytes[at]! ^= 1 << below(8);
    fs.writeFileSync(join(directory, 'a.sqlite'), bytes);
    const engine = await openIn(directory);
    const table = await engine.open('a');
    noticed += engine.warnings.length;
    expect(engine.warnings).toHaveLength(bytes.equals(whole) ? 0 : 1);
    const expected = engine.warnings.length > 0 ? [] : NEW;
    const uses = [
      () => expect(contentOf(table)).toBe(textOf(expected)),
      () =>
        expect(textOf(table.scan({ ...ALL_KEYS, count: 99, isBackward: true }).reverse())).toBe(
          textOf(expected),
        ),
      () => expect(textOf(expected.map(([key]) => [key, table.get(key)]))).toBe(textOf(expected)),
      () => table.write(OLD).then(() => expect(contentOf(table)).toBe(textOf(OLD))),
    ];
    for (const use of uses)
      try {
        await use();
      } catch (error) {
        if (!(error instanceof DamagedStore)) throw error;
        noticed++;
      }
    await table.clear();
    expect(fs.readdirSync(directory)).toEqual([]);
    await engine.close();
  }
  expect(noticed).toBeGreaterThan(0);
});

it('reports damage in a large file without a read, and writes nothing to it', async () => {
  const directory = temporaryFolder();
  let engine = await openIn(directory);
  await (await engine.open('a')).write([...NEW, ['large', new Uint8Array(5 * 2 ** 20)]]);
  await engine.close();
  const bytes = filesIn(directory)['a.sqlite']!;
  bytes[bytes.length - 9]! ^= 1;
  fs.writeFileSync(join(directory, 'a.sqlite'), bytes);
  engine = await openIn(directory);
  const onDamage = vi.fn<(error: DamagedStore) => void>();
  const table = await engine.open('a', onDamage);
  await expect(table.write(OLD)).rejects.toThrow(DamagedStore);
  expect(onDamage.mock.calls).toEqual([[expect.any(DamagedStore)]]);
  await engine.close();
});

it.each(['key-130', 'new textnew text'])(
  'notices that %j changes in an open file',
  async (text) => {
    const directory = temporaryFolder();
    const engine = await openIn(directory);
    const table = await engine.open('a');
    await table.write(NEW);
    const bytes = filesIn(directory)['a.sqlite']!;
    for (let at = 0; (at = bytes.indexOf(text, at)) >= 0;) bytes[at + text.length - 1]! ^= 1;
    fs.writeFileSync(join(directory, 'a.sqlite'), bytes);
    expect(() => contentOf(table)).toThrow(DamagedStore);
    await engine.close();
  },
);

it('goes on after a full disk or a lack of descriptors, but not after a failed flush', async () => {
  let isFull = false;
  const load = withJobs((job, writer) =>
    writer(
      isFull && job.type === 'exec'
        ? { ...job, sql: job.sql.replace(/(max_page_count = )\d+/, '$1 8') }
        : job,
    ),
  );
  const engine = await openIn(temporaryFolder(), { load });
  const table = await engine.open('a');
  const model = new TableModel(1);
  for (let round = 0; round < 2; round++) {
    // The file must grow, however much the puts delete.
    const puts = inOrder([...model.puts(200), [`large-${round}`, new Uint8Array(2 ** 20)]]);
    isFull = true;
    await expect(table.write(puts)).rejects.toMatchObject({
      name: 'Error',
      message: expect.stringContaining('is full'),
    });
    isFull = false;
    vi.spyOn(handles, 'writev').mockRejectedValueOnce(new Error('ENOSPC'));
    await expect(table.write(puts)).rejects.toThrow('ENOSPC');
    model.check(table);
    await model.write(table, puts);
  }
  vi.spyOn(fs.promises, 'open')
    .mockImplementationOnce(open)
    .mockRejectedValueOnce({ code: 'EMFILE' });
  syncBuiltinESMExports();
  await model.write(table, model.puts(10));
  model.check(table);
  vi.spyOn(handles, 'datasync').mockRejectedValueOnce(new Error('EIO'));
  await expect(table.write(NEW)).rejects.toThrow(DamagedStore);
  expect(() => table.get('a')).toThrow(DamagedStore);
  await table.clear();
  await table.write(NEW);
  expect(contentOf(table)).toBe(textOf(NEW));
  await engine.close();
});

it.each(seeds(1).flatMap((seed) => [[false, seed] as const, [true, seed] as const]))(
  'leaves no deleted key or value in its files (killed after each checkpoint: %s, seed %i)',
  async (isKilled, seed) => {
    onFlush(() => {});
    const random = seededRandom(seed);
    const values = new Map<string, string>();
    let directory = temporaryFolder();
    let afterCheckpoint: Files = {};
    const load = withJobs(async (job, writer) => {
      if (isKilled && job.type === 'checkpoint') {
        await writer({ type: 'exec', sql: 'pragma file.wal_checkpoint' });
        afterCheckpoint = filesIn(directory);
      }
      return writer(job);
    });
    const word = (): string => `<${1e10 + random.uint32()}>`;
    let engine = await openIn(directory, { load });
    let table = await engine.open('a');
    for (let round = 0; round < 6; round++) {
      const puts: Put[] = [];
      const set = (key: string): void => {
        values.set(key, word());
        puts.push([key, Buffer.from(values.get(key)!.padEnd(random.uint32() % 6000))]);
      };
      for (const key of values.keys())
        if (random.uint32() % 2 === 0 && values.delete(key)) puts.push([key, undefined]);
        else if (random.uint32() % 4 === 0) set(key);
      for (let count = 0; count < 300; count++) set(word().padEnd(random.uint32() % 300));
      await table.write(inOrder(puts));
      if (isKilled) {
        await engine.close();
        engine = await openIn((directory = temporaryFolder(afterCheckpoint)), { load });
        table = await engine.open('a');
      }
      await table.erase();
      const kept = new Set([...values].flat().map((it) => it.trim()));
      const found = Buffer.concat(Object.values(filesIn(directory)))
        .toString('latin1')
        .match(/<\d{11}>/g)!;
      expect(found.length).toBeGreaterThanOrEqual(kept.size);
      expect(found.filter((it) => !kept.has(it))).toEqual([]);
    }
    await engine.close();
  },
);

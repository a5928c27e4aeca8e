/** Compares the indexes of a store with its log, while they are built, dropped, killed and read. */
import { topic } from '@odradek/client';
import { withVersion } from '@odradek/client/versions';
import { seededRandom, seeds } from '@odradek/ports/testing';
import { describe, expect, it, vi } from 'vitest';
import type { QueryOptions } from '../../queries/api.ts';
import { partOfKey } from '../../queries/index-key.ts';
import { selectionOf, type Selection } from '../../queries/selection.ts';
import { storedKeyOf, tableOfKey } from '../../queries/tables.ts';
import type { IndexedTable } from '../../store/state/index-entries.ts';
import { lowestKeyFrom } from '../../store/state/key-order.ts';
import type { LogRecord } from './log-record.ts';
import { FIRST, Partition, bytes, idle } from './partition.testing.ts';
import { placeIn } from './select-rows.ts';
import { SelectionRead } from './selection-read.ts';

const rowsOf = (name: string, more: Partial<IndexedTable> = {}): IndexedTable => ({
  ...topic('t', { keep: 'latest' }),
  ...{ name, indexes: { a: ['a'], ab: ['a', 'b'] }, ...more },
});
const [OWN, PARTS] = [rowsOf('t'), rowsOf('t/parts')];
const BY_A = selectionOf(OWN, { index: 'a' }, Infinity);
const json = (value: unknown): Uint8Array => bytes(JSON.stringify(value));

async function reopen(
  it: Partition,
  tables: IndexedTable[],
  memoryBytes?: number,
): Promise<Partition> {
  it.tables = tables;
  await it.open(memoryBytes);
  await it.catchUp();
  return it;
}

function scanned({ state }: Partition, selection: Selection, count = 100, room = 'r'): number[] {
  const offsets: number[] = [];
  for (let after: string | undefined; ;) {
    const step = state.indexes.scan(room, selection, { after, count });
    expect(state.indexes.count(room, selection, { after, count }).count).toBe(step.rows.length);
    offsets.push(...step.rows.map(({ row }) => row.record.offset));
    if (step.isAll) return offsets;
    after = step.reached;
  }
}

function inLog({ log }: Partition, selection: Selection, room = 'r'): LogRecord[] {
  const rows = new Map<string, LogRecord>();
  for (const record of log.filter((it) => it.room === room))
    if (record.mark === 'deleted') rows.clear();
    else rows.set(record.key!, record);
  return [...rows]
    .filter(([key, { value }]) => value && tableOfKey(key) === selection.table)
    .map(([key, row]) => [placeIn(OWN, selection, key, row), row] as const)
    .filter(([place]) => place !== undefined)
    .sort(([one], [other]) => (one! < other! === selection.isDescending ? 1 : -1))
    .map(([, row]) => row);
}

const offsetsOf = (rows: readonly LogRecord[]): number[] => rows.map(({ offset }) => offset);

function chance(seed: number) {
  const random = seededRandom(seed);
  const pick = <T>(all: readonly T[]): T => all[random.uint32() % all.length]!;
  const units = ['\u0000', '\u001f', ' ', '!', '"', 'a', '~', '😀', '\uffff'];
  const text = (): string => pick(units) + pick(['', ...units]);
  const value = () => pick([null, true, -1.5, 0, 7, 'a', text(), 'x'.repeat(300)]);
  const filter = (): QueryOptions =>
    pick<QueryOptions>([
      {},
      { key: { gt: text(), lte: text() } },
      { key: { in: [text(), text(), text()] } },
      { index: 'a' },
      { index: 'a', where: { a: { in: [value(), value()] } } },
      { index: 'ab', where: { a: value(), b: { gte: 0 } } },
    ]);
  return {
    pick,
    isDue: (oneIn: number) => random.uint32() % oneIn === 0,
    selection: (limit = Infinity) =>
      selectionOf(
        pick([OWN, PARTS]),
        { ...filter(), order: pick(['asc', 'desc'] as const) },
        limit,
      ),
    row: () => ({
      key: storedKeyOf(pick(['', '', 'parts', 'parts', 'part', 'parts2']), text()),
      value: pick([
        null,
        bytes('{'),
        ...[0, 1, value(), undefined].map((b) => json({ a: value(), b })),
      ]),
    }),
  };
}

describe('indexes', () => {
  it.each(seeds(4))('have the rows of the log, with seed %i', async (seed) => {
    const { pick, isDue, selection, row } = chance(seed);
    const partition = await reopen(new Partition(true), []);
    for (let round = 0; round < 12; round++) {
      for (const tables of [pick([[], [OWN], [OWN, PARTS]]), [OWN, PARTS]]) {
        await reopen(partition, tables, pick([20_000, undefined]));
        for (let left = pick([3, 200]); left > 0; left--) {
          partition.add({ room: pick(['r', 's']), ...(isDue(400) ? { mark: 'deleted' } : row()) });
          if (isDue(3)) await partition.advance();
        }
      }
      await idle();
      for (const room of 'rsrsrsrs') {
        const asked = selection();
        expect(scanned(partition, asked, pick([1, 7, 100]), room)).toEqual(
          offsetsOf(inLog(partition, asked, room)),
        );
      }
    }
    expect(partition.logged.filter((line) => !line.startsWith('indexes are'))).toEqual([]);
  });

  it('go on with a build after a kill, and serve a new room meanwhile', async () => {
    const partition = await reopen(new Partition(true), []);
    await partition.addMany(1000, { value: json({ a: 1 }), writer: 'ada|w' });
    await partition.store.write();
    const lift = vi.fn<(value: unknown) => unknown>((value) => value);
    const tables = [rowsOf('t', { version: 2, migrate: { 2: lift } })];
    await reopen(partition, tables);
    await partition.store.write();
    const { offset } = partition.add({ room: 'new', key: 'k', value: json({ a: 1 }) });
    expect(scanned(partition, BY_A, 10, 'new')).toEqual([offset]);
    expect(() => scanned(partition, BY_A)).toThrow('not built');
    lift.mockClear();
    await reopen(partition, tables);
    await idle();
    expect(scanned(partition, BY_A)).toHaveLength(1000);
    expect(lift.mock.calls.length).toBeLessThan(1000);
    expect(partition.state.writes.find('r', 'ada|w', 5)).toMatchObject({ offset: FIRST + 5 });
    await reopen(partition, tables);
    expect(partition.state.indexEntries.unbuilt).toEqual([]);
  });

  it('follow a new version and a mended migration, and know of newer rows', async () => {
    const partition = await reopen(new Partition(true), [OWN]);
    partition.add({ key: 'old', value: json({ b: 1 }) });
    partition.add({ key: 'new', value: json({ a: 2 }), headers: withVersion([], 2) });
    expect(partition.state.indexes.lacksNewerRows('r', BY_A)).toBe(true);
    for (const [from, offsets] of [
      ['c', [FIRST + 1]],
      ['b', [FIRST, FIRST + 1]],
    ] as const) {
      await partition.store.write();
      await reopen(partition, [
        rowsOf('t', { version: 2, migrate: { 2: { rename: { [from]: 'a' } } } }),
      ]);
      await idle();
      expect(scanned(partition, BY_A)).toEqual(offsets);
      expect(partition.state.indexes.lacksNewerRows('r', BY_A)).toBe(false);
    }
  });

  it('outlast a migration of other fields, and then take the rows that were too new', async () => {
    const partition = await reopen(new Partition(true), [OWN]);
    const migrate = { 2: { add: { c: 0 } }, 3: { rename: { c: 'd' } }, 4: { remove: ['a'] } };
    const deploy = async (version: number): Promise<void> => {
      await partition.store.write();
      await reopen(partition, [rowsOf('t', { version, migrate })]);
    };
    await partition.addMany(2000, { value: json({ a: 1 }) });
    await deploy(2);
    expect(scanned(partition, BY_A)).toHaveLength(2000);
    expect(partition.logged).toEqual([]);

    await partition.addMany(400, { value: json({ a: 2 }), headers: withVersion([], 3) });
    expect(scanned(partition, BY_A)).toHaveLength(1600);
    await deploy(3);
    const onStep = vi.spyOn(partition.store, 'onBuildStep');
    for (const key of ['k399', 'k1999']) partition.add({ key, value: null });
    await idle();
    expect(onStep.mock.calls.length).toBeLessThan(6);
    expect(scanned(partition, BY_A)).toHaveLength(1998);
    expect(partition.state.indexes.lacksNewerRows('r', BY_A)).toBe(false);
    expect(partition.logged).toEqual([
      'indexes are being built: their queries wait',
      'indexes are built',
    ]);

    for (const [version, count] of [
      [2, 1599],
      [4, 0],
    ] as const) {
      await deploy(version);
      await idle();
      expect(scanned(partition, BY_A)).toHaveLength(count);
    }
  });

  it.each<[string, (it: Partition) => unknown]>([
    ['a tombstone', (it) => it.addMany(600, { value: null })],
    ['a new value', (it) => it.addMany(600)],
    ['the deletion of the room', (it) => it.add({ mark: 'deleted' })],
    ['retention', (it) => (it.store.setLogStart(it.nextOffset), it.advance(), idle())],
    ['their own end', async (it) => (await reopen(it, [])).addMany(600)],
  ])('keep no text after %s, even if a migration never gives the same', async (_, remove) => {
    let calls = 0;
    const changing = rowsOf('t', { version: 2, migrate: { 2: { add: { b: () => calls++ } } } });
    for (const table of [OWN, changing]) {
      const partition = await reopen(new Partition(true), [table]);
      await partition.addMany(600, { value: json({ a: 'secret' }) });
      await partition.store.write();
      expect(partition.written().join()).toContain('3secret');
      await remove(partition);
      await partition.store.whenErased();
      expect(partition.written().filter((entry) => entry.includes('secret'))).toEqual([]);
    }
  });

  it('give the store another format only while it has any', async () => {
    const partition = new Partition(true);
    for (const [tables, version] of [
      [[], 1],
      [[rowsOf('t', { indexes: { a: ['a'] } })], 2],
      [[OWN], 4],
      [[], 1],
    ] as const) {
      await (await reopen(partition, [...tables])).addMany(3, { value: json({ a: 1 }) });
      await partition.store.whenErased();
      expect(partition.written().join()).toContain(`H{"version":${version},`);
      expect(partition.written().some((entry) => entry.startsWith('X'))).toBe(version > 1);
    }
  });

  it('pass over deleted rows in steps', async () => {
    const partition = await reopen(new Partition(true), []);
    await partition.addMany(2000, { value: null });
    const { offset } = partition.add({ key: 'z' });
    const byKey = selectionOf(OWN, {}, 1);
    expect(partition.state.indexes.scan('r', byKey, { count: 1 })).toMatchObject({
      rows: [],
      isAll: false,
    });
    expect(scanned(partition, byKey, 1)).toEqual([offset]);
  });

  it('take any text as a bound of keys', () => {
    const units = ['', '\u0000', ' ', '!', '"', '#', 'D', 'E', '\uffff'];
    const keys = units.flatMap((one) => units.map((other) => one + other));
    const bounds = keys.flatMap((key) => [key, ...units.map((unit) => `3${key}${unit}`)]);
    const isWrong = (bound: string, lowest = lowestKeyFrom(bound)): boolean =>
      keys.some((key) => partOfKey(key) >= bound !== (lowest !== undefined && key >= lowest));
    expect(bounds.filter((bound) => isWrong(bound))).toEqual([]);
  });
});

it.each(seeds(3))('a read in steps has the rows of its last moment, with seed %i', async (seed) => {
  const { pick, isDue, selection, row } = chance(seed);
  const partition = await reopen(new Partition(true), [OWN, PARTS]);
  for (let round = 0; round < 25; round++) {
    const asked = selection(pick([0, 1, 5, 200]));
    const view = pick([undefined, (it: LogRecord) => (it.offset % 3 === 0 ? it : undefined)]);
    const read = new SelectionRead(partition.state, {
      room: 'r',
      table: OWN,
      selection: asked,
      view,
    });
    for (let answers = 0; answers < 3;) {
      for (let left = pick([1, 60]); left > 0; left--)
        partition.add(isDue(1000) ? { mark: 'deleted' } : row());
      const answer = read.step();
      if (answer === undefined) continue;
      answers++;
      const all = offsetsOf(inLog(partition, asked).filter(view ?? Boolean));
      expect(offsetsOf(answer.rows)).toEqual(all.slice(0, asked.limit));
      if (asked.limit === 0) expect(answer.count).toBe(all.length);
      else expect(answer.last !== undefined).toBe(all.length > asked.limit);
    }
    read.close();
  }
});

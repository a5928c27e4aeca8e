/** Applies records to a store, which is written, killed, damaged and left to age. */
import { seededRandom, seeds } from '@odradek/ports/testing';
import { describe, expect, it, vi } from 'vitest';
import { EMPTY_DIGEST, toggleRow } from '../../records/digest.ts';
import { DamagedStore } from '../../store/index.ts';
import { EVERYTHING } from '../../store/table/keys.ts';
import { applyRecord } from './apply-record.ts';
import { changeIn, changeMark, erasureMark, ownerOf } from './change-marks.ts';
import { LogRecord } from './log-record.ts';
import { FIRST, Partition, bytes, idle } from './partition.testing.ts';
import { mapRows } from './room-rows.ts';
import { storedBytesOf } from './sizes.ts';

const MIB = 1024 * 1024;

const offsetsOf = (records: readonly { offset: number }[]): number[] =>
  records.map((it) => it.offset);
const sumOf = (records: readonly LogRecord[]): number =>
  records.reduce((sum, it) => sum + storedBytesOf(it), 0);

describe('beside a list of the records', () => {
  const ROOMS = ['a', 'a/b', '\u0000😀'];
  const USERS = ['ada', 'bob', 'cyd'];

  function recordsOf({ log }: Partition, room: string, logStart: number): LogRecord[] {
    const all = log.filter((it) => it.room === room && it.offset >= logStart);
    return all.slice(all.findLastIndex(({ mark }) => mark === 'deleted') + 1);
  }

  /** Both return what counts for quotas. */
  async function checkRows(
    { state }: Partition,
    room: string,
    all: LogRecord[],
  ): Promise<LogRecord[]> {
    const last = new Map(all.filter(({ mark }) => !mark).map((it) => [it.key!, it]));
    const rows = all.filter((it) => last.get(it.key!) === it && it.value !== null);
    const stored = state.rows.between(room, EVERYTHING, { count: 1000 }).rows;
    expect(stored.map((it) => it.encoded.join())).toEqual(rows.map((it) => it.encoded.join()));
    expect([...last.keys()].map((key) => state.rows.get(room, key, true)?.record.offset)).toEqual(
      offsetsOf([...last.values()]),
    );
    const digest = rows.reduce(
      (sum, it) => toggleRow(sum, it.offset, it.timestampMs),
      EMPTY_DIGEST,
    );
    expect(state.rooms.get(room)).toMatchObject({ rows: rows.length, digest });
    const versions: number[] = [];
    await state.versions(room, ['k1'], (offset) => versions.push(offset));
    expect(versions.sort((a, b) => a - b)).toEqual(
      offsetsOf(all.filter(({ key, mark }) => key === 'k1' && !mark)),
    );
    return rows;
  }

  async function checkEvents(
    { state }: Partition,
    room: string,
    all: LogRecord[],
  ): Promise<LogRecord[]> {
    const values = new Map<number, LogRecord>();
    let counted: LogRecord[] = [];
    for (const record of all) {
      const change = changeIn(record);
      if (record.value !== null) counted.push(record);
      if (record.mark === undefined) values.set(record.offset, record);
      else if (change?.type === 'erased') {
        counted = counted.filter((it) => ownerOf(it) !== change.author);
        for (const [offset, it] of values) if (ownerOf(it) === change.author) values.delete(offset);
      } else if (change?.type === 'removed') values.delete(change.offset);
      else if (change && values.has(change.offset)) values.set(change.offset, record);
    }
    const { events } = state;
    const shown = [...values.keys()];
    expect(await events.offsets(room, EVERYTHING, 1000, 'oldest')).toEqual(shown);
    expect(await events.offsets(room, EVERYTHING, 5, 'newest')).toEqual(shown.slice(-5));
    expect(await events.count(room, -1, 'ada', 1000)).toBe(
      [...values.values()].filter((it) => ownerOf(it) !== 'ada').length,
    );
    const plain = all.filter(({ mark }) => !mark);
    expect(plain.map((it) => events.valueAt(room, it.offset))).toEqual(
      plain.map((it) => values.get(it.offset)?.offset),
    );
    expect(
      plain.filter(
        (it) => !events.has(room, it.offset, it.timestampMs) || events.has(room, it.offset, 1),
      ),
    ).toEqual([]);
    expect(events.changes(room, EVERYTHING, 1000)).toEqual(offsetsOf(all.filter(changeIn)));
    const lastChange = all.findLast(changeIn)?.offset ?? -1;
    for (const position of [...plain, ...all.filter(changeIn)]) {
      const { offset } = position;
      const next = offsetsOf(plain.filter((it) => it.offset > offset)).slice(0, 3);
      expect(events.addedSince(room, position, 3)).toEqual(offset < lastChange ? undefined : next);
      expect(events.addedSince(room, { offset, timestampMs: 1 }, 3)).toBeUndefined();
    }
    return counted;
  }

  it.each(seeds(2).flatMap((seed) => [[seed, true] as const, [seed, false] as const]))(
    'has the same state (seed %i, rows: %s)',
    async (seed, hasRows) => {
      const random = seededRandom(seed);
      const below = (limit: number): number => random.uint32() % limit;
      const partition = await new Partition(hasRows).open(20_000);
      for (let sequence = 0, logStart = 0; sequence < 1200; sequence++) {
        partition.clock.advance(7);
        const [room, author, dice] = [ROOMS[below(3)]!, USERS[below(3)]!, below(200)];
        const write = { room, author, writer: `${author}|w`, sequence };
        const value = below(4) === 0 ? null : bytes('x'.repeat(below(20)));
        const target = partition.log.at(-1 - below(100));
        if (dice < 1) partition.add({ room, author: null, value: null, mark: 'deleted' });
        else if (dice < 4) partition.add({ ...write, ...erasureMark(undefined) });
        else if (dice < 10) partition.add({ ...write, value: null, mark: 'refused' });
        else if (hasRows)
          partition.add({ ...write, key: `k${below(3) === 0 ? 1 : below(30)}`, value });
        else if (dice < 60 && target && !target.mark)
          partition.add({
            room: target.room,
            author: target.author,
            ...changeMark(target, { value, headers: [] }),
          });
        else partition.add(write);
        if (below(3) === 0) await partition.advance();
        if (below(100) === 0) await partition.expire(0);
        if (below(60) === 0)
          for (const hasQuotas of [below(2) === 0, true])
            await (await partition.open(20_000, hasQuotas)).catchUp();
        if (below(200) === 0) logStart = Math.max(logStart, partition.nextOffset - below(200));
        partition.store.setLogStart(logStart);
        if (sequence % 60 < 59) continue;
        await partition.advance();
        await idle();
        const { usage, writes } = partition.state;
        const counted: LogRecord[] = [];
        for (const name of ROOMS) {
          const some = await (hasRows ? checkRows : checkEvents)(
            partition,
            name,
            recordsOf(partition, name, logStart),
          );
          expect((await usage.ofRoom(name)).bytes).toBe(sumOf(some));
          counted.push(...some);
        }
        expect((await usage.ofUser(author)).bytes).toBe(
          sumOf(counted.filter((it) => it.author === author)),
        );
        const own = partition.log.filter((it) => it.room === room && it.writer === write.writer);
        expect(own.map((it) => writes.find(room, write.writer, it.sequence))).toEqual(
          own.map(({ mark, offset }) => (mark === 'refused' ? mark : { offset })),
        );
        expect(writes.last(room, write.writer)).toBe(own.at(-1)?.sequence ?? -1);
      }
    },
  );
});

describe('writing behind the log', () => {
  it('begins after 32 MiB of the log, and passes on only the last version of a row', async () => {
    const partition = await new Partition(true).open();
    const puts: unknown[] = [];
    partition.table.write = async (all) => void puts.push(...all);
    await partition.addMany(40, { key: 'hot' });
    await partition.advance(31 * MIB);
    await idle();
    expect(puts).toEqual([]);
    await partition.advance(MIB);
    await idle();
    expect(puts).toHaveLength(7);
  });

  it('makes the owner wait while the disk is full, and goes on by itself', async () => {
    const partition = await new Partition(true).open(10_000);
    const full = vi.spyOn(partition.table, 'write').mockRejectedValue(new Error('full'));
    const added = partition.addMany(100)!.then(() => 'added');
    expect(await Promise.race([added, idle()])).toBeUndefined();
    expect(partition.state.rows.get('r', 'k7')).toBeDefined();
    full.mockRestore();
    partition.clock.advance(500);
    await added;
    await idle();
    expect(partition.logged).toEqual([
      expect.stringContaining('cannot be written'),
      expect.stringContaining('can be written again'),
    ]);
    expect((await partition.open()).state.rooms.get('r').rows).toBe(100);
  });

  it('closes on a full disk, and ends the wait', async () => {
    const partition = await new Partition(true).open(10_000);
    vi.spyOn(partition.table, 'write').mockRejectedValue(new Error('full'));
    await Promise.all([partition.addMany(100), partition.stores.close()]);
    expect(partition.logged.at(-1)).toContain('was not written');
  });

  it('never writes a record that was applied in part', async () => {
    const partition = await new Partition(true).open();
    await partition.addMany(1);
    partition.store.onFailure = vi.fn<() => void>();
    vi.spyOn(partition.table, 'get').mockImplementationOnce(() => {
      throw new DamagedStore('a wrong checksum');
    });
    expect(() => partition.add({ key: 'other' })).toThrow(DamagedStore);
    expect(partition.store.onFailure).toHaveBeenCalledOnce();
    await expect(partition.store.write()).rejects.toThrow('built again');
    await partition.store.clear();
    await partition.catchUp();
    expect(partition.state.rooms.get('r').rows).toBe(2);
  });

  it('takes a table of another format for damaged', async () => {
    const partition = await new Partition(true).open();
    await partition.table.write([['H', bytes('{"version":99,"checkpoint":5}')]]);
    await expect(partition.open()).rejects.toThrow(DamagedStore);
    await partition.store.clear();
    expect([partition.store.checkpoint, partition.written()]).toEqual([undefined, []]);
  });

  it('erases a deleted room, also if it is killed before the engine has', async () => {
    const partition = await new Partition(true).open();
    await partition.addMany(700, { value: bytes('secret') });
    await partition.store.write();
    const erase = vi.spyOn(partition.table, 'erase').mockRejectedValueOnce(new Error('full'));
    partition.add({ mark: 'deleted', value: null });
    await expect(partition.store.whenErased()).rejects.toThrow('full');
    expect(partition.written().join()).not.toMatch(/secret|k699/);
    await partition.open();
    expect(erase).toHaveBeenCalledTimes(2);
  });
});

describe('expiry', () => {
  it('remembers a write for 30 days, and then while its record is in the log', async () => {
    const partition = await new Partition(false).open();
    await partition.addMany(200, { writer: 'ada|w' });
    const found = (): unknown =>
      [0, 100].map((it) => partition.state.writes.find('r', 'ada|w', it));
    partition.store.setLogStart(FIRST + 100);
    await partition.expire(29);
    expect(found()).toEqual([{ offset: FIRST }, { offset: FIRST + 100 }]);
    await partition.expire(2);
    expect(found()).toEqual(['passed', { offset: FIRST + 100 }]);
    partition.store.setLogStart(FIRST + 200);
    await partition.expire(0);
    expect(partition.written()).toEqual([expect.stringMatching(/^H/)]);
  });

  it('keeps a tombstone for 30 days after its arrival, however old its timestamp is', async () => {
    const partition = await new Partition(true).open();
    await partition.expire(100);
    await partition.addMany(1, { value: null, timestampMs: 0 });
    await partition.expire(29);
    await partition.open();
    await partition.expire(1);
    expect(partition.state.rows.get('r', 'k0', true)?.record.timestampMs).toBe(0);
    await partition.expire(1);
    expect(partition.state.rows.get('r', 'k0', true)).toBeUndefined();
  });

  it('leaves only the last writes of rows that were deleted and compacted 30 days ago', async () => {
    const partition = await new Partition(true).open();
    await partition.addMany(1100, { writer: 'ada|w' });
    await partition.addMany(1100, { value: null });
    await partition.expire(29, () => true);
    expect(partition.state.rows.get('r', 'k1', true)).toBeDefined();
    await partition.expire(2, () => true);
    expect(new Set(partition.written().map(([space]) => space))).toEqual(new Set('HW'));
    expect([75, 76].map((it) => partition.state.writes.find('r', 'ada|w', it))).toEqual([
      'passed',
      { offset: FIRST + 76 },
    ]);
  });
});

describe('a snapshot of rows', () => {
  it('has the rows of its moment, whatever is written between its steps', async () => {
    const partition = await new Partition(true).open();
    await partition.addMany(1300);
    const expected = offsetsOf(partition.log);
    let at = 0;
    const offsets = await mapRows(partition.followed, 'r', (records) => {
      for (const value of at < 6 ? [null, bytes('1')] : [])
        partition.add({ key: `k${1299 - 150 * at++}`, value });
      return offsetsOf(records);
    });
    expect(offsets).toEqual(expected);
  });

  it('is empty if the room is deleted meanwhile', async () => {
    const partition = await new Partition(true).open();
    await partition.addMany(600);
    expect(
      await mapRows(partition.followed, 'r', () => [
        partition.add({ mark: 'deleted', value: null }),
      ]),
    ).toEqual([]);
  });
});

it.each([2 ** 63, -(2 ** 63)])('reads a row with the timestamp %d', async (timestampMs) => {
  const partition = await new Partition(true).open();
  const record = { offset: FIRST, timestampMs, key: bytes('r|k'), value: bytes('1'), headers: [] };
  applyRecord(partition.store, new LogRecord(record), true);
  expect(partition.state.rows.get('r', 'k')?.record.offset).toBe(FIRST);
});

it('remembers how far an expiry has dropped pointers to compacted rows', async () => {
  const partition = await new Partition(true).open();
  await partition.addMany(9, { key: 'k' });
  await partition.expire(2, (offset) => offset < FIRST + 5);
  expect((await partition.open()).state.history.prunedTo).toBe(FIRST + 5);
});

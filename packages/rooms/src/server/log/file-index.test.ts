/** Compares the index of files with a plain map, through edits, erasures, retention, kills and runs without the index. */
import { seededRandom, seeds } from '@odradek/ports/testing';
import { describe, expect, it } from 'vitest';
import { fileKeyOf, newFileId } from '../../files/identity.ts';
import type { FileRef } from '../../files/reference.ts';
import { changeMark, erasureMark } from './change-marks.ts';
import type { LogRecord } from './log-record.ts';
import { DAY_MS, Partition, bytes, idle } from './partition.testing.ts';

const ROOMS = ['a', 'b'];

describe.each([true, false])('with rows: %s', (hasRows) => {
  it.each(seeds(3))('has exactly the present references (seed %i)', async (seed) => {
    const random = seededRandom(seed);
    const below = (count: number): number => random.uint32() % count;
    const described = { name: 'holiday', type: 'image/png', size: 1, hash: '0'.repeat(64) };
    const all = Array.from({ length: 4 }, () => ({ ...described, id: newFileId(random, 'ada') }));
    const partition = new Partition(hasRows);
    const present = new Map<LogRecord, FileRef[]>();
    let logStart = 0;
    const drop = (isGone: (record: LogRecord) => boolean): void => {
      for (const record of present.keys()) if (isGone(record)) present.delete(record);
    };
    async function reopen(hasIndex: boolean): Promise<void> {
      partition.unusedFileMs = hasIndex ? DAY_MS : undefined;
      await (await partition.open(20_000)).catchUp();
      partition.store.setLogStart(logStart);
    }
    function change(): void {
      const room = ROOMS[below(2)]!;
      const author = ['ada', 'bob'][below(2)]!;
      const files = all.filter(() => below(3) === 0);
      const value = below(5) === 0 ? null : bytes(JSON.stringify({ files }));
      const event = partition.log.at(-1 - below(10));
      const choice = below(40);
      if (choice === 0) {
        partition.add({ room, mark: 'deleted', value: null });
        drop((record) => record.room === room);
      } else if (choice === 1) {
        logStart = partition.nextOffset - 5;
        partition.store.setLogStart(logStart);
        drop((record) => record.offset < logStart);
      } else if (!hasRows && choice === 2) {
        partition.add({ room, author, ...erasureMark(undefined) });
        drop((record) => record.room === room && record.author === author);
      } else if (!hasRows && event && !event.mark && below(2) === 0) {
        partition.add({ room: event.room, ...changeMark(event, { value, headers: [] }) });
        if (value === null) present.delete(event);
        else if (present.has(event)) present.set(event, files);
      } else {
        const key = hasRows ? `k${below(8)}` : null;
        drop((record) => hasRows && record.room === room && record.key === key);
        present.set(partition.add({ room, author, key, value }), value ? files : []);
      }
    }

    for (let round = 0; round < 20; round++) {
      await reopen(!hasRows || below(3) > 0);
      for (let count = 0; count < 25; count++) change();
      await partition.advance();
      if (below(2) === 0) await partition.store.write();
      await reopen(true);
      await partition.advance();
      await idle();
      await partition.expire(0);
      const index = partition.state.files!;
      for (const room of ROOMS)
        for (const file of all) {
          const expected = [...present].filter(
            ([record, files]) => record.room === room && files.includes(file),
          );
          expect([...index.referrers(room, file.id)].flat()).toEqual(
            expected.map(([record]) => record.offset),
          );
          expect(index.entry(room, fileKeyOf(file))?.count ?? 0).toBe(expected.length);
        }
    }
    for (const room of ROOMS) partition.add({ room, mark: 'deleted', value: null });
    await partition.advance();
    await idle();
    await partition.expire(32);
    expect(partition.written().filter((entry) => entry.includes('odf1_'))).toEqual([]);
  });
});

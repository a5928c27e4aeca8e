import { expect, it } from 'vitest';
import { FencedStorage } from '../storage/fenced-storage.ts';
import { COPIES, copyKeyOf, recordsTableOf } from '../storage/format.ts';
import type { CopiedRecord, CopyHead } from '../storage/format.ts';
import { MemoryStorage } from '../storage/memory-storage.ts';
import type { RoomStorage } from '../storage/storage.ts';
import type { ChoreHost } from './chore.ts';
import { Cache } from './cache.ts';

const NAME = { kind: 'rows', room: 'team/1', topic: 'tasks' } as const;
const KEY = copyKeyOf(NAME);
const HOST = { random: { uint32: () => 1 }, onProblem() {} } as unknown as ChoreHost;

const rowAt = (offset: number, keys: number): CopiedRecord => ({
  ...{ offset, timestampMs: offset, key: `row${offset % keys}` },
  ...{ author: null, value: new Uint8Array(), headers: [] },
});

/** Saves `count` changes of `keys` rows faster than they are stored. Returns what a new session would read after each transaction. */
async function states(count: number, keys: number) {
  const memory = new MemoryStorage();
  const seen: { puts: number; position: number; offsets: number[] }[] = [];
  const storage: RoomStorage = {
    async transact(mode, work) {
      let puts = 0;
      const result = await memory.transact(mode, (it) =>
        work({ ...it, put: (...row) => (puts++, it.put(...row)) }),
      );
      await memory.transact('read', async (it) => {
        const copies = (await it.list(COPIES)) as CopyHead[];
        const frozen = {
          transact: (_: unknown, read: (it: unknown) => unknown) =>
            read({ ...it, clear() {}, delete() {} }),
        };
        const next = new Cache(
          { storage: frozen, copies, head: { epoch: 1 } } as never,
          HOST,
          Infinity,
        );
        const [head, copy] = [next.heads.get(KEY), next.use(KEY)];
        await copy.readRows();
        const rows = copy.records.scan();
        const offsets = rows.map(({ offset }) => offset).sort((one, other) => one - other);
        seen.push({ puts, position: head?.position?.offset ?? -1, offsets });
      });
      return result;
    },
  };
  const cache = new Cache(await FencedStorage.open(storage, HOST.random), HOST, Infinity);
  const rows = cache.use(KEY).records;
  for (let first = 0; first < count; first += 250) {
    const added = Array.from({ length: 250 }, (_, index) => rowAt(first + index, keys));
    for (const row of added) rows.set(row.key!, row);
    const head = { ...NAME, position: added.at(-1), usedAtMs: 0 };
    cache.save(head);
    if (first === 1_000) while (seen.length < 2) await undefined;
  }
  await cache.close();
  return seen;
}

const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, index) => first + index);

it('stores a large copy in small transactions, each of which leaves a whole copy', async () => {
  const seen = await states(6_000, 4_000);
  expect(seen.at(-1)!.position).toBe(5_999);
  for (const { puts, position, offsets } of seen) {
    expect(puts).toBeLessThan(1_000);
    expect(offsets).toEqual(range(Math.max(0, position - 3_999), position));
  }
});

it('stores only the latest rows when many changes wait', async () => {
  const seen = (await states(55_000, 1_200)).filter(({ position }) => position >= 0);
  expect(seen.length).toBeLessThan(20);
  expect(seen.at(-1)!.offsets).toEqual(range(53_800, 54_999));
  for (const { puts, position, offsets } of seen) {
    expect(puts).toBeLessThan(1_000);
    expect(offsets).toEqual(range(offsets[0]!, position));
  }
});

it.each(['rows', 'events'] as const)(
  'reads a large copy of %s in small transactions',
  async (kind) => {
    const [memory, key, lengths] = [new MemoryStorage(), copyKeyOf({ ...NAME, kind }), [0]];
    const rows = range(0, 3_999).map((offset) => rowAt(offset, Infinity));
    await memory.transact('strict', async (it) => {
      it.put(COPIES, key, { ...NAME, kind, bytes: 0, usedAtMs: 0 });
      for (const row of rows)
        it.put(recordsTableOf(key), kind === 'rows' ? row.key! : row.offset, row);
    });
    const storage: RoomStorage = {
      async transact(mode, work) {
        const result = await memory.transact(mode, work);
        if (Array.isArray(result)) lengths.push(result.length);
        return result;
      },
    };
    const cache = new Cache(await FencedStorage.open(storage, HOST.random), HOST, Infinity);
    const copy = cache.use(key);
    while (copy.floor > 0) await (kind === 'rows' ? copy.readRows() : copy.readEvents(Infinity));
    const offsets = copy.records.scan().map(({ offset }) => offset);
    expect(offsets.sort((one, other) => one - other)).toEqual(range(0, 3_999));
    expect(Math.max(...lengths)).toBe(2_000);
  },
);

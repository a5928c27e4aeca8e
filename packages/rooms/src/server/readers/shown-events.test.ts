import { expect, it, vi } from 'vitest';
import { storedKeyOf } from '../../queries/tables.ts';
import { recordKeyOf } from '../../records/keys.ts';
import type { StoredRow } from '../../store/state/row-format.ts';
import type { Between } from '../../store/table/keys.ts';
import { LogRecord } from '../log/log-record.ts';
import { readShownEvents } from './shown-events.ts';

type Watcher = (before: StoredRow | undefined, after: StoredRow | undefined) => void;

/** The room has `count` events. The view shows those whose offsets pass `isShown`. */
function start(count: number, isShown: (offset: number) => boolean) {
  const stored = new Map<number, StoredRow>();
  const watchers = new Set<Watcher>();
  const room = { deletedAt: -1, isInRound: false };
  const store = {
    step: (run: () => unknown) => run(),
    rooms: { get: () => room },
    rows: {
      between: (_: string, { after, before }: Between) => ({
        rows: [...stored.values()].filter(
          ({ record }) => record.offset > after && record.offset < before,
        ),
      }),
      keys: (_: string, { from }: { from: string }) =>
        [...stored.values()]
          .filter(({ record }) => record.key!.startsWith(from))
          .map(({ record }) => [record.key, true, record.offset]),
      watchChanges(_: string, watcher: Watcher) {
        watchers.add(watcher);
        return () => watchers.delete(watcher);
      },
    },
  };
  const partition = {
    nextOffset: 0,
    store,
    whenSynced: (read: () => unknown) => read(),
    ask: async (read: (it: typeof store) => unknown) => read(partition.store),
    router: { rounds: { isOpen: () => room.isInRound } },
    changes: {
      pause: vi.fn<(waitMs: number) => void>(),
      until: vi.fn<(holds: () => boolean, waitMs: number) => boolean>(() => false),
    },
  };

  function append(table = 'audit'): void {
    const offset = partition.nextOffset++;
    const key = recordKeyOf('firm', storedKeyOf(table, String(offset)));
    const value = new Uint8Array(1);
    const row = new LogRecord({ offset, timestampMs: 1, key, value, headers: [] }).toRow();
    stored.set(offset, row);
    for (const watcher of watchers) watcher(undefined, row);
  }

  function remove(offset: number): void {
    for (const watcher of watchers) watcher(stored.get(offset), undefined);
    stored.delete(offset);
  }

  for (let at = 0; at < count; at++) append();
  const charges: number[] = [];
  /** What happens in each step between the search for events and their reading. */
  const meanwhile: (() => void)[] = [];
  const allowance = {
    waitMs: () => (charges.length === 1 ? 2.5 : 0),
    take(_: string, rows: number): void {
      if (charges.push(rows) > 20) throw new RangeError('the read does not end');
      meanwhile.shift()?.();
    },
  };
  const leave = vi.fn<() => void>();
  const warn = vi.fn<() => void>();
  const services = {
    app: { rulesOf: () => undefined },
    logs: { of: () => ({ partition }) },
    accounts: { enter: () => ({ allowance }), leave },
    clock: { monotonicMs: () => 0 },
    warnings: { warn },
  };
  async function read(last: number, before = Infinity): Promise<number[]> {
    const events = await readShownEvents(services as never, {
      room: 'firm',
      table: { name: 'work/audit' } as never,
      user: { id: 'ann' },
      view: (row) => (isShown(row.offset) ? row : undefined),
      last,
      before,
    });
    return events.map(({ offset }) => offset);
  }
  return {
    read,
    append,
    remove,
    meanwhile,
    charges,
    room,
    stored,
    partition,
    watchers,
    leave,
    warn,
  };
}

const isEven = (offset: number): boolean => offset % 2 === 0;

it.each([
  [2, Infinity, [6, 8]],
  [2, 8, [4, 6]],
  [9, 5, [0, 2, 4]],
  [2, 0, []],
])('returns the last %i shown events in front of %d', async (last, before, expected) => {
  const { read, watchers, leave, warn } = start(10, isEven);
  expect(await read(last, before)).toEqual(expected);
  expect(watchers.size).toBe(0);
  expect(leave).toHaveBeenCalledOnce();
  expect(warn).not.toHaveBeenCalled();
});

it("doubles its steps up to 128 events, at the user's rate, and stops when it has enough", async () => {
  const { read, charges, partition } = start(400, (offset) => offset < 100);
  expect(await read(40)).toHaveLength(40);
  expect(charges).toEqual([41, 81, 129, 129]);
  expect(partition.changes.pause.mock.calls).toEqual([[3]]);
  const exact = start(10, () => true);
  await exact.read(2);
  expect(exact.charges).toEqual([3]);
});

it('follows the changes of events that it has passed or found, but not those of other tables', async () => {
  const { read, append, remove, meanwhile } = start(10, isEven);
  meanwhile.push(
    () => {},
    () => {
      for (const table of ['audit', 'audit', 'pay']) append(table);
      remove(8);
      remove(6);
    },
  );
  expect(await read(3)).toEqual([2, 4, 10]);
});

it('leaves out an event that is written at `before` meanwhile', async () => {
  const { read, append, meanwhile } = start(10, isEven);
  meanwhile.push(append);
  expect(await read(1, 10)).toEqual([8]);
});

it('begins again if the room is deleted meanwhile', async () => {
  const { read, append, meanwhile, room, stored } = start(10, isEven);
  meanwhile.push(
    () => {},
    () => {
      stored.clear();
      room.deletedAt = 9;
      append();
    },
  );
  expect(await read(2)).toEqual([10]);
});

it('fails if the store is replaced meanwhile', async () => {
  const { read, meanwhile, partition, watchers } = start(10, isEven);
  meanwhile.push(() => (partition.store = { ...partition.store }));
  await expect(read(2)).rejects.toBeInstanceOf(Error);
  expect(watchers.size).toBe(0);
});

it("waits for the end of a bridge's transaction, and warns if that does not come", async () => {
  const { read, append, room, partition, warn } = start(10, isEven);
  room.isInRound = true;
  expect(await read(2)).toEqual([6, 8]);
  expect(warn).toHaveBeenCalledOnce();
  partition.changes.until.mockImplementation(() => {
    append();
    room.isInRound = false;
    return true;
  });
  expect(await read(2)).toEqual([8, 10]);
});

import { expect, it, vi } from 'vitest';
import { DamagedStore } from '../../store/engine/port.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { StoreRetired } from '../../store/table/buffered-table.ts';
import { EVERYTHING } from '../../store/table/keys.ts';
import { FIRST, Partition, idle } from './partition.testing.ts';

const WRITER = 'ada|w';

const READS: Record<string, readonly [read: (state: RoomStore) => unknown, expected: unknown]> = {
  room: [({ rooms }) => rooms.get('new').id, FIRST + 3],
  names: [({ rooms }) => [...rooms.names()], ['new', 'r']],
  events: [({ events }) => events.offsets('r', EVERYTHING, 9, 'newest'), [FIRST, FIRST + 1]],
  writes: [({ writes }) => writes.find('r', WRITER, 1), { offset: FIRST + 1 }],
  usage: [async ({ usage }) => (await usage.ofUser('ada')).items, 3],
};

it.each(Object.entries(READS))(
  'shows waiting events to a read of %s, whose caches and parts are from before',
  async (_, [read, expected]) => {
    const partition = await new Partition(false).open();
    const parts = { ...partition.state } as RoomStore;
    partition.add({ writer: WRITER, sequence: 0 });
    await partition.store.write();
    await read(parts);
    partition.add({ writer: WRITER, sequence: 1 });
    partition.add({ room: 'new' });
    expect(partition.state.eventQueue.bytes).toBeGreaterThan(0);
    expect(await read(parts)).toEqual(expected);
  },
);

it('writes the same entries, whenever the events have left the queue', async () => {
  const written = async (isReadAtOnce: boolean): Promise<string[]> => {
    const partition = await new Partition(false).open();
    for (let sequence = 0; sequence < 500; sequence++) {
      partition.add({ room: `r${sequence % 3}`, writer: WRITER, sequence });
      if (isReadAtOnce) partition.state.rooms.get('r');
      if (sequence % 200 === 0) partition.clock.advance(3_600_000);
    }
    await partition.store.write();
    return partition.written();
  };
  expect(await written(false)).toEqual(await written(true));
});

it('makes entries in a later turn, and at once only if the queue is full', async () => {
  const partition = await new Partition(false).open();
  const { eventQueue, events } = partition.state;
  const entered = vi.spyOn(events, 'add');
  void partition.addMany(250, { writer: WRITER });
  expect(entered).not.toHaveBeenCalled();
  await idle();
  expect(entered).toHaveBeenCalledTimes(250);
  void partition.addMany(10, { room: 'long'.repeat(10_000) });
  expect(eventQueue.bytes).toBeLessThan(150_000);
});

it('neither writes nor answers without events whose entries have failed', async () => {
  const partition = await new Partition(false).open();
  const { rooms } = partition.state;
  partition.store.onFailure = vi.fn<() => void>();
  rooms.get('r');
  partition.add({ writer: WRITER, sequence: 0 });
  vi.spyOn(partition.table, 'scan').mockImplementationOnce(() => {
    throw new DamagedStore('a wrong checksum');
  });
  expect(() => rooms.get('r')).toThrow(DamagedStore);
  expect(partition.store.onFailure).toHaveBeenCalledOnce();
  expect(() => rooms.get('r')).toThrow(StoreRetired);
  expect(() => partition.add({})).toThrow(StoreRetired);
  await expect(partition.store.write()).rejects.toThrow(StoreRetired);
});

it('makes the owner wait once small batches have used up the memory', async () => {
  const partition = await new Partition(false).open(200_000);
  vi.spyOn(partition.table, 'write').mockReturnValue(new Promise(() => {}));
  let count = 0;
  while (count < 5000 && partition.addMany(1, { room: `r${count}` }) === undefined) count++;
  expect(count).toBeLessThan(5000);
  expect(partition.store.bufferedBytes).toBeLessThan(250_000);
});

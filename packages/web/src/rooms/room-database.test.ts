import { storageContract } from '@odradek/rooms/adapters/contract';
import { expect, it, vi } from 'vitest';
import { resultOf } from '../idb-request.ts';
import { RoomDatabase } from './room-database.ts';

const erase = async (name: string): Promise<void> =>
  void (await resultOf(indexedDB.deleteDatabase(name)));

it.each(
  storageContract({
    async open(name) {
      const database = new RoomDatabase(name);
      return { transact: database.transact, close: async () => database.close() };
    },
    erase,
  }),
)('$name', ({ run }) => expect(run()).resolves.toBeUndefined());

it('runs no transaction until its check has passed', async () => {
  const database = new RoomDatabase('admitted');
  const check = vi
    .fn<() => Promise<void>>(async () => {})
    .mockRejectedValueOnce(new Error('not yet'));
  const work = vi.fn<() => Promise<void>>(async () => {});
  database.admitAfter(check);
  await expect(database.transact('read', work)).rejects.toThrow('not yet');
  for (let count = 0; count < 3; count++) await database.transact('read', work);
  expect([check.mock.calls.length, work.mock.calls.length]).toEqual([2, 3]);
  database.close();
  await erase('admitted');
});

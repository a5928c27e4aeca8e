import { storageContract } from '@odradek/rooms/adapters/contract';
import { deleteDB } from 'idb';
import { expect, it, onTestFinished, vi } from 'vitest';
import { RoomDatabase } from './room-database.ts';

it.each(
  storageContract({
    async open(name) {
      const database = new RoomDatabase(name);
      return { transact: database.transact, close: async () => database.close() };
    },
    erase: (name) => deleteDB(name),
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
  await deleteDB('admitted');
});

it('rejects with the error of a write that fails, and stores nothing of its transaction', async () => {
  const database = new RoomDatabase('failing');
  // Unlike `put`, `add` fails for a key that exists.
  const { add } = IDBObjectStore.prototype;
  const put = vi.spyOn(IDBObjectStore.prototype, 'put').mockImplementation(add);
  onTestFinished(() => put.mockRestore());
  const writing = database.transact('strict', async (transaction) => {
    for (const key of ['a', 'a', 'b']) transaction.put('table', key, 1);
  });
  await expect(writing).rejects.toMatchObject({ name: 'ConstraintError' });
  expect(await database.transact('read', (transaction) => transaction.list('table'))).toEqual([]);
  database.close();
  await deleteDB('failing');
});

it('lets another page delete the database, and reports that', async () => {
  const onLost = vi.fn<() => void>();
  const database = new RoomDatabase('deleted', onLost);
  expect(await database.tryWrite()).toBeUndefined();
  await deleteDB('deleted');
  expect(onLost).toHaveBeenCalledOnce();
  database.close();
});

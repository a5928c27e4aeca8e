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

/** Starts a write of which the browser tells nothing, as Chromium does when the site's data is cleared. */
async function startSilentWrite(database: RoomDatabase) {
  await database.tryWrite();
  const listen = vi.spyOn(IDBTransaction.prototype, 'addEventListener').mockReturnValue();
  const begin = vi.spyOn(IDBDatabase.prototype, 'transaction');
  let outcome!: Promise<unknown>;
  await new Promise((begun) => {
    outcome = database.transact('strict', () => new Promise(begun)).catch(String);
  });
  const connection = begin.mock.contexts[0] as IDBDatabase;
  for (const spy of [listen, begin]) spy.mockRestore();
  return { outcome, connection };
}

it('rejects a transaction without events when the browser closes its connection', async () => {
  const onLost = vi.fn<() => void>();
  const database = new RoomDatabase('terminated', onLost);
  const { outcome, connection } = await startSilentWrite(database);
  connection.dispatchEvent(new Event('close'));
  expect(await outcome).toContain('the browser has closed IndexedDB');
  expect(await database.tryWrite()).toBeUndefined();
  expect(onLost).toHaveBeenCalledOnce();
  database.close();
  await deleteDB('terminated');
});

it.each([true, false])(
  'gives up a transaction without events (being committed: %s)',
  async (isCommitting) => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const abort = vi.spyOn(IDBTransaction.prototype, 'abort').mockImplementation(() => {
      if (isCommitting) throw new DOMException('it is being committed', 'InvalidStateError');
    });
    onTestFinished(() => void (vi.useRealTimers(), abort.mockRestore()));
    const database = new RoomDatabase('silent');
    const { outcome } = await startSilentWrite(database);
    await vi.advanceTimersByTimeAsync(isCommitting ? 40_000 : 20_000);
    expect(await outcome).toContain(
      `${isCommitting ? 'OutcomeUnknown' : 'Error'}: IndexedDB has not answered`,
    );
    expect(await database.tryWrite()).toBeUndefined();
    database.close();
    await deleteDB('silent');
  },
);

import { expect, it } from 'vitest';
import { MemoryStorage } from '../client/storage/memory-storage.ts';
import type { StorageAdapter, StorageTransaction } from '../client/storage/storage.ts';
import { storageContract } from './contract.ts';
import { decodeValue, encodeKey, encodeValue } from './encoding.ts';

type Fault = (it: StorageTransaction) => Partial<StorageTransaction>;

function inMemory(fault?: Fault): StorageAdapter {
  const storages = new Map<string, MemoryStorage>();
  return {
    async open(name) {
      const storage = storages.get(name) ?? new MemoryStorage();
      storages.set(name, storage);
      return {
        transact: (mode, work) =>
          storage.transact(mode, (own) => work({ ...own, ...fault?.(own) })),
        close: async () => {},
      };
    },
    erase: async (name) => void storages.delete(name),
  };
}

it.each(storageContract(inMemory()))('MemoryStorage $name', ({ run }) =>
  expect(run()).resolves.toBeUndefined(),
);

it.each<[string, Fault]>([
  [
    'keeps plain JSON',
    ({ put }) => ({
      put: (table, key, value) => put(table, key, JSON.parse(JSON.stringify(value))),
    }),
  ],
  ['ignores ranges', ({ list }) => ({ list: (table, count) => list(table, count) })],
  ['never clears', () => ({ clear() {} })],
])('the contract fails a storage that %s', async (_, fault) => {
  await expect(
    Promise.all(storageContract(inMemory(fault)).map(({ run }) => run())),
  ).rejects.toThrow('but got');
});

it('the encoding refuses what it would change, and damaged text', () => {
  expect(() => encodeValue({ at: new Map() })).toThrow('cannot keep a Map');
  expect(() => decodeValue('["~b?"]')).toThrow('damaged');
});

it('keeps the encoding that devices have stored', () => {
  expect(['a é', 1, -1].map(encodeKey)).toEqual([
    'sa!0020~00e9',
    'p3ff0000000000000',
    'mc00fffffffffffff',
  ]);
  expect(decodeValue('["~bAQ==","~u","~nInfinity","~s~"]')).toEqual([
    Uint8Array.of(1),
    undefined,
    Infinity,
    '~',
  ]);
});

import { seededRandom } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { FencedStorage } from './fenced-storage.ts';
import { WRITES } from './format.ts';
import { MemoryStorage } from './memory-storage.ts';

it('gives a fenced session no result of a read, and no error of its work', async () => {
  const memory = new MemoryStorage();
  const { storage } = await FencedStorage.open(memory, seededRandom(1));
  const list = (): Promise<unknown[]> => storage.transact('read', (it) => it.list(WRITES));
  const fail = (): Promise<never> =>
    storage.transact('read', () => {
      throw new Error('the work has failed');
    });
  expect(await list()).toEqual([]);
  await expect(fail()).rejects.toThrow('the work has failed');

  let fences = 0;
  storage.onFenced = () => fences++;
  await FencedStorage.open(memory, seededRandom(2));
  await expect(list()).rejects.toThrow('another session has opened it');
  await expect(fail()).rejects.toThrow('another session has opened it');
  expect(fences).toBe(2);
});

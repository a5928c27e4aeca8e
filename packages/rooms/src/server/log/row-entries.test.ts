/** Counts what a row costs the store. docs/internals/rooms-store.md has these numbers. */
import { topic } from '@odradek/client';
import { expect, it, vi } from 'vitest';
import { Partition, bytes } from './partition.testing.ts';

const ROWS = 5000;
const USERS = 100;
const indexes = { byState: ['state'], byTime: ['time'] };

it('writes four entries for a row with two indexes, and shares all others', async () => {
  const partition = new Partition(true);
  partition.tables = [{ ...topic('t', { keep: 'latest' }), indexes }];
  await partition.open(undefined, false);
  const write = vi.spyOn(partition.table, 'write');

  /** For a row: the entries that are its own, those that it shares, and its bytes in the buffer besides its value. */
  async function costOf(value: object): Promise<{ own: number; shared: number; memory: number }> {
    const stored = bytes(JSON.stringify(value));
    for (let at = 0; at < ROWS; at++) {
      const user = `user-${at % USERS}`;
      const from = { author: user, writer: `${user}|tab`, sequence: partition.log.length };
      partition.add({ room: `room-${at % USERS}`, key: `key-${at}`, value: stored, ...from });
    }
    const memory = partition.store.bufferedBytes / ROWS - stored.length;
    const keys: string[] = [];
    write.mockImplementationOnce((puts) => {
      const all = [...puts];
      keys.push(...all.map(([key]) => key));
      return partition.table.write(all);
    });
    await partition.store.write();
    const own = keys.filter((key) => /^[krX]/.test(key)).length;
    return { own: own / ROWS, shared: (keys.length - own) / ROWS, memory };
  }

  const costs = [
    await costOf({ state: 'open', time: 1 }),
    await costOf({ state: 'open', time: 1, title: 'not in an index' }),
    await costOf({ state: 'done', time: 2 }),
  ];
  expect(costs.map(({ own }) => own)).toEqual([4, 3, 7]);
  for (const { own, shared, memory } of costs) {
    expect(shared).toBeGreaterThan(0.08);
    expect(shared).toBeLessThan(0.15);
    expect(memory).toBeLessThan(200 + 50 * own);
  }
});

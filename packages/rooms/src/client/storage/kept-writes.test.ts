import { expect, it, vi } from 'vitest';
import { partitionOfRoom } from '../../records/partition.ts';
import { DENIED_MS } from '../../wire/messages.ts';
import { KEPT_LANES, readLastReceipts } from './format.ts';
import { KeptWrites, type Partitions } from './kept-writes.ts';
import { MemoryStorage } from './memory-storage.ts';

const partitionsOf = (count?: number): Partitions => ({
  countOf: () => count,
  onUnplaced: vi.fn<() => void>(),
});

it('keeps the receipts of the latest 1,000 denied rooms', async () => {
  const storage = new MemoryStorage();
  const kept = new KeptWrites([], 1_000_000, partitionsOf(1));
  const review = { type: 'reviewed', id: 1, gone: [], edited: [], voidUpToMs: DENIED_MS } as const;
  const content = { key: null, body: new Uint8Array(1), removed: undefined, timestampMs: 0 };
  for (let n = 0; n < 1010; n++) {
    const lane = { room: `room ${n}`, topic: 'chat' };
    const write = { ...lane, ...content, receipt: [n, n, n] as const, keptAtMs: n };
    (await storage.transact('relaxed', (all) => kept.add(all, [write])))();
    const key = `${lane.room}|chat`;
    (await storage.transact('relaxed', (all) => kept.review(all, key, review, () => true)))();
  }
  const stored = await storage.transact('read', (all) => all.list(KEPT_LANES));
  expect([kept.lanes.size, stored.length]).toEqual([1000, 1000]);
  expect([9, 10, 1009].map((n) => kept.lanes.has(`room ${n}|chat`))).toEqual([false, true, true]);
  expect(await storage.transact('read', readLastReceipts)).toEqual([
    { room: 'room 9', topic: 'chat', receipt: [9, 9, 9], isCall: false, keptAtMs: 9 },
  ]);
});

it('keeps the newest receipt and the newest call of the forgotten rooms of each topic, until they expire', async () => {
  const storage = new MemoryStorage();
  const kept = new KeptWrites([], 0, partitionsOf(1));
  const content = { key: null, body: new Uint8Array(1), removed: undefined, timestampMs: 0 };
  const lastReceipts = async (): Promise<string[]> =>
    (await storage.transact('read', readLastReceipts))
      .map(({ topic, receipt, isCall }) => `${topic} ${receipt[0]}${isCall ? ' call' : ''}`)
      .sort();
  for (let n = 0; n < 1100; n++) {
    const lane = { room: `room ${n}`, topic: n % 2 ? 'odd' : 'even', isOutside: n === 1050 };
    const write = { ...lane, ...content, receipt: [n, n, n] as const, keptAtMs: n };
    (await storage.transact('relaxed', (all) => kept.add(all, [write])))();
  }
  expect(kept.lanes.size).toBe(1001);
  expect(await lastReceipts()).toEqual(['even 1050 call', 'even 1098', 'odd 1099']);
  kept.expiryMs = 1099;
  (await storage.transact('relaxed', (all) => kept.add(all, [])))();
  expect(await lastReceipts()).toEqual(['odd 1099']);
});

/** Makes a write in each of these rooms, without any space for its content. */
async function write(kept: KeptWrites, from: number, to: number): Promise<void> {
  const content = { key: null, body: new Uint8Array(1), removed: undefined, timestampMs: 0 };
  const writes = Array.from({ length: to - from }, (_, at) => from + at).map((n) => ({
    ...{ room: `room ${n}`, topic: 'chat', receipt: [n, n, n] as const, keptAtMs: n },
    ...content,
  }));
  (await new MemoryStorage().transact('relaxed', (all) => kept.add(all, writes)))();
}

it('keeps one receipt for each partition', async () => {
  const kept = new KeptWrites([], 0, partitionsOf(7));
  await write(kept, 0, 1001);
  await write(kept, 1001, 2000);
  const newest = new Map<number, string>();
  for (let n = 1001; n < 2000; n++) newest.set(partitionOfRoom(`room ${n}`, 7), `room ${n}`);
  expect([kept.lanes.size, newest.size]).toEqual([1001, 7]);
  expect(kept.lastReceipts.map(({ room }) => room).sort()).toEqual([...newest.values()].sort());
});

it('keeps 100,000 rooms if their partitions are unknown, and tells when it forgets one', async () => {
  const partitions = partitionsOf();
  const kept = new KeptWrites([], 0, partitions);
  await write(kept, 0, 100_000);
  await write(kept, 100_000, 100_001);
  expect(partitions.onUnplaced).not.toHaveBeenCalled();
  await write(kept, 100_001, 100_002);
  expect([kept.lanes.size, kept.lastReceipts.length]).toEqual([100_001, 1]);
  expect(partitions.onUnplaced).toHaveBeenCalledOnce();
});

import { expect, it } from 'vitest';
import { DENIED_MS } from '../../wire/messages.ts';
import { KEPT_LANES, readLastReceipts } from './format.ts';
import { KeptWrites } from './kept-writes.ts';
import { MemoryStorage } from './memory-storage.ts';

it('keeps the receipts of the latest 1,000 denied rooms', async () => {
  const storage = new MemoryStorage();
  const kept = new KeptWrites([], 1_000_000);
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
  const kept = new KeptWrites([], 0);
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

import { expect, it } from 'vitest';
import { DENIED_MS } from '../../wire/messages.ts';
import { KEPT_LANES } from './format.ts';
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
});

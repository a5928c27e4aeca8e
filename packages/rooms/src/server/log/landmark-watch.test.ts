import { SHARED_PRODUCER_ID } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { LandmarkWatch } from './landmark-watch.ts';
import type { Landmark } from './landmarks.ts';

it('takes the first record after a machine has resumed from a snapshot of its memory', async () => {
  let wallMs = 1_000_000;
  let monotonicMs = 0;
  const stored: Landmark[] = [];
  const watch = new LandmarkWatch({
    clock: { wallTimeMs: () => wallMs, monotonicMs: () => monotonicMs },
    landmarks: {
      at: async () => stored.at(-1),
      add: async (added: Landmark[]) => stored.push(...added),
    },
  } as never);
  for (const baseOffset of [0, 1, 2, 3]) {
    const batch = { baseOffset, maxTimestampMs: wallMs, producerId: SHARED_PRODUCER_ID };
    watch.onBatch(batch as never, {} as never, true);
    wallMs += 60_000;
    // The snapshot is from the time of the second record.
    if (baseOffset !== 1) monotonicMs += 60_000;
  }
  await expect.poll(() => stored.length).toBeGreaterThan(0);
  expect(stored).toEqual([
    [0, 1000],
    [2, 1120],
  ]);
});

import { SHARED_PRODUCER_ID } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { LandmarkWatch } from './landmark-watch.ts';
import { Landmarks, type Landmark } from './landmarks.ts';

it.each([
  ['its wall clock', 0],
  ['both of its clocks', 60_000],
])('takes the first record after a machine has resumed and set %s', async (_, skippedMs) => {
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
    watch.onBatch(batch as never, {} as never, true, true);
    // The snapshot is from the time of the second record.
    wallMs += baseOffset === 1 ? 60_000 : 10_000;
    monotonicMs += baseOffset === 1 ? skippedMs : 10_000;
  }
  await expect.poll(() => stored.length).toBeGreaterThan(0);
  expect(stored).toEqual([
    [0, 1000],
    [2, 1070],
  ]);
});

it('lets a landmark count while it is being stored', async () => {
  const place = { topic: 'tasks', partition: 0 };
  const landmarks = new Landmarks({ askState: async () => undefined } as never, place);
  landmarks.add = () => new Promise(() => {});
  const clock = { wallTimeMs: () => 15_000, monotonicMs: () => 0 };
  const watch = new LandmarkWatch({ clock, landmarks } as never);
  watch.onBatch({ baseOffset: 4, maxTimestampMs: 15_000 } as never, {} as never, true, true);
  const asked = [landmarks.isLater(4, 10_000), landmarks.isLater(3, 10_000)];
  expect(await Promise.all([...asked, landmarks.isLater(4, 15_000)])).toEqual([true, false, false]);
});

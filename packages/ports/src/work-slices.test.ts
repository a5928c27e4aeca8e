import { expect, it } from 'vitest';
import { WorkSlices, type Task } from './work-slices.ts';

/** Only the tasks move the time. */
function setUp() {
  let nowMs = 0;
  const timers: (() => void)[] = [];
  const work = new WorkSlices({
    wallTimeMs: () => nowMs,
    monotonicMs: () => nowMs,
    setTimeout: (callback) => timers.push(callback),
    clearTimeout() {},
  });
  const taskOf =
    (steps: number): Task =>
    () => ((nowMs += 0.125), --steps > 0);
  /** Returns for how long the slice has blocked the event loop. */
  const runSlice = (): number => {
    const beforeMs = nowMs;
    timers.shift()!();
    return nowMs - beforeMs;
  };
  return { work, timers, taskOf, runSlice, nowMs: () => nowMs };
}

it('runs short work at once, without a timer', () => {
  const { work, timers, taskOf, nowMs } = setUp();
  work.run(taskOf(8));
  expect([nowMs(), timers.length]).toEqual([1, 0]);
});

it('finishes long work in short slices, however many tasks there are', () => {
  const { work, timers, taskOf, runSlice, nowMs } = setUp();
  for (let count = 0; count < 50; count++) work.run(taskOf(800));
  expect(nowMs()).toBeLessThanOrEqual(25);
  while (timers.length > 0) expect(runSlice()).toBeLessThanOrEqual(25);
  expect(nowMs()).toBe(5_000);
});

it('gives a small task its turn within two slices', async () => {
  const { work, taskOf, runSlice } = setUp();
  for (let count = 0; count < 50; count++) work.run(taskOf(800));
  let hasRun = false;
  const result = work.step(() => (hasRun = true));
  runSlice();
  runSlice();
  expect(hasRun).toBe(true);
  expect(await result).toBe(true);
});

import { expect, it } from 'vitest';
import { WorkSlices, type Task } from './work-slices.ts';

/** Only the tasks move the time. */
function setUp(isFrozenDuringWork = false) {
  let nowMs = 0;
  const timers: (() => void)[] = [];
  const delaysMs: number[] = [];
  const work = new WorkSlices({
    wallTimeMs: () => nowMs,
    monotonicMs: () => (isFrozenDuringWork ? 0 : nowMs),
    isFrozenDuringWork,
    setTimeout(callback, delayMs) {
      delaysMs.push(delayMs);
      return timers.push(callback);
    },
    clearTimeout() {},
  });
  const taskOf =
    (steps: number, stepMs = 0.125): Task =>
    () => ((nowMs += stepMs), --steps > 0);
  /** Returns for how long the slice has blocked the event loop. */
  const runSlice = (): number => {
    const beforeMs = nowMs;
    timers.shift()!();
    return nowMs - beforeMs;
  };
  return { work, timers, delaysMs, taskOf, runSlice, nowMs: () => nowMs };
}

it('runs short work at once, without a timer', () => {
  const { work, timers, taskOf, nowMs } = setUp();
  work.run(taskOf(8));
  expect([nowMs(), timers.length]).toEqual([1, 0]);
});

it.each([
  ['runs', false],
  ['is frozen', true],
])('finishes many long tasks in short slices if the clock %s', (_, isFrozen) => {
  const { work, timers, taskOf, runSlice, nowMs } = setUp(isFrozen);
  for (let count = 0; count < 50; count++) work.run(taskOf(800));
  expect(nowMs()).toBeLessThanOrEqual(7);
  while (timers.length > 0) expect(runSlice()).toBeLessThanOrEqual(7);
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

it('lets no occasional short task wait', () => {
  const { work, timers, taskOf, runSlice, nowMs } = setUp();
  for (let count = 1; count <= 50; count++) {
    work.run(taskOf(8));
    expect(nowMs()).toBe(count);
    if (timers.length > 0) runSlice();
  }
});

it('pauses after a step that has taken very long', () => {
  const { work, timers, delaysMs, taskOf, runSlice } = setUp();
  work.run(taskOf(2, 60));
  while (timers.length > 0) runSlice();
  expect(delaysMs.filter((delayMs) => delayMs > 0)).toEqual([30]);
});

it('runs a brief task at once after a very long step, and still pauses before the next long one', () => {
  const { work, delaysMs, taskOf, runSlice, nowMs } = setUp();
  work.run(taskOf(2, 60));
  work.runBrief(taskOf(1, 1));
  expect(nowMs()).toBe(61);
  expect(runSlice()).toBe(0);
  expect(delaysMs.at(-1)).toBeGreaterThanOrEqual(30);
  work.runBrief(taskOf(1, 1));
  expect(nowMs()).toBe(62);
  expect(runSlice()).toBe(60);
});

it('runs a brief task before the pause if it has waited behind a very long step', () => {
  const { work, timers, taskOf, runSlice, nowMs } = setUp();
  work.run(taskOf(1, 6));
  work.run(taskOf(2, 60));
  work.runBrief(taskOf(1, 1));
  expect([runSlice(), runSlice(), runSlice()]).toEqual([60, 1, 60]);
  while (timers.length > 0) runSlice();
  expect(nowMs()).toBe(127);
});

it.each([
  [1, 5],
  [60, 60],
])('gives brief tasks of %d ms only %d ms of a pause', (stepMs, passedMs) => {
  const { work, timers, taskOf, runSlice, nowMs } = setUp();
  work.run(taskOf(1, 60));
  for (let count = 0; count < 20; count++) work.runBrief(taskOf(1, stepMs));
  runSlice();
  expect(nowMs()).toBe(60 + passedMs);
  while (timers.length > 0) runSlice();
  expect(nowMs()).toBe(60 + 20 * stepMs);
});

it('finishes a brief task that needs many turns after all', () => {
  const { work, timers, taskOf, runSlice, nowMs } = setUp();
  work.run(taskOf(1, 60));
  work.runBrief(taskOf(100, 1));
  while (timers.length > 0) expect(runSlice()).toBeLessThanOrEqual(7);
  expect(nowMs()).toBe(160);
});

import { expect, it, onTestFinished, vi } from 'vitest';
import { within } from './timing.ts';

/** Other tests leave work in this page, so time is replaced only while the code under test runs. */
function start(): { pass(lateMs: number): void; answer(): Promise<string>; nowMs(): number } {
  let nowMs = 0;
  let timer: readonly [run: () => void, delayMs: number] | undefined;
  const inOwnTime = <T>(work: () => T): T => {
    const spies = [
      vi.spyOn(performance, 'now').mockReturnValue(nowMs),
      vi
        .spyOn(globalThis, 'setTimeout')
        .mockImplementation(
          ((...given: NonNullable<typeof timer>) => void (timer = given)) as never,
        ),
    ];
    try {
      return work();
    } finally {
      for (const spy of spies) spy.mockRestore();
    }
  };
  let resolve!: (value: string) => void;
  const work = new Promise<string>((it) => (resolve = it));
  const result = inOwnTime(() => within(20_000, work, () => 'late'));
  return {
    nowMs: () => nowMs,
    pass(lateMs) {
      if (timer === undefined) return;
      const [run, delayMs] = timer;
      timer = undefined;
      nowMs += delayMs + lateMs;
      inOwnTime(run);
    },
    answer() {
      setTimeout(resolve, 0, 'answer');
      return result;
    },
  };
}

it('gives up at the limit in a page that runs', async () => {
  const { pass, answer, nowMs } = start();
  for (let count = 0; count < 20; count++) pass(0);
  expect([nowMs(), await answer()]).toEqual([20_000, 'late']);
});

it.each([
  [1, 'answer'],
  [10, 'answer'],
  [20, 'late'],
])('after %i timers that are a minute late, the result is: %s', async (pauses, expected) => {
  const { pass, answer } = start();
  for (let count = 0; count < pauses; count++) pass(60_000);
  expect(await answer()).toBe(expected);
});

it('clears its timer when the answer comes', async () => {
  const set = vi.spyOn(globalThis, 'setTimeout');
  const clear = vi.spyOn(globalThis, 'clearTimeout');
  for (const spy of [set, clear]) onTestFinished(() => spy.mockRestore());
  await within(20_000, Promise.resolve(), () => {});
  expect(clear).toHaveBeenCalledWith(set.mock.results[0]!.value);
});

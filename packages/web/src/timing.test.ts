import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { within } from './timing.ts';

let stoppedMs = 0;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
  vi.spyOn(performance, 'now').mockImplementation(() => Date.now() + stoppedMs);
});
afterEach(() => void vi.useRealTimers().restoreAllMocks());

it('gives up at the limit in a page that runs', async () => {
  const late = vi.fn<() => void>();
  void within(20_000, new Promise(() => {}), late);
  await vi.advanceTimersByTimeAsync(19_999);
  expect(late).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(late).toHaveBeenCalled();
});

it.each([
  [1, 'answer'],
  [10, 'answer'],
  [20, 'late'],
])('after %i timers that are a minute late, the result is: %s', async (pauses, expected) => {
  let answer!: (value: string) => void;
  const result = within(20_000, new Promise((resolve) => (answer = resolve)), () => 'late');
  for (let count = 0; count < pauses; count++) {
    stoppedMs += 60_000;
    await vi.advanceTimersToNextTimerAsync();
  }
  answer('answer');
  expect([await result, vi.getTimerCount()]).toEqual([expected, 0]);
});

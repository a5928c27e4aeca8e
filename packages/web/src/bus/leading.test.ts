import type { Clock } from '@odradek/ports';
import { expect, it } from 'vitest';
import { createBrowserClock } from '../host.ts';
import { holdLock } from '../tabs/tab-channel.ts';
import { whileLeading } from './leading.ts';

/** A tab whose checks are a hundred times as fast. */
function join(lock: string) {
  const real = createBrowserClock();
  const clock: Clock = { ...real, setTimeout: (run, ms) => real.setTimeout(run, ms / 100) };
  const leaving = new AbortController();
  const terms: { readonly aborted: boolean }[] = [];
  const ended = whileLeading({
    ...{ lock, clock, signal: leaving.signal },
    work: (signal) =>
      new Promise((resolve) => {
        terms.push(signal);
        signal.addEventListener('abort', () => resolve());
      }),
  });
  const leave = (): Promise<void> => {
    leaving.abort();
    return ended;
  };
  return { leave, leads: () => terms.map(({ aborted }) => !aborted) };
}

it('takes the lock of a tab that does not answer, and ends its work when it loses it', async () => {
  const [lock, hanging] = [crypto.randomUUID(), new AbortController()];
  await holdLock(lock, hanging.signal);
  const tab = join(lock);
  await expect.poll(tab.leads).toEqual([true]);
  await navigator.locks.request(lock, { steal: true }, () => {});
  await expect.poll(tab.leads).toEqual([false, true]);
  await tab.leave();
  expect(tab.leads()).toEqual([false, false]);
  hanging.abort();
});

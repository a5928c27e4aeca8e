import { ManualClock } from '@odradek/ports/testing';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { IdlePreload } from './idle-preload.ts';

beforeEach(() => void vi.stubGlobal('requestIdleCallback', (run: () => void) => run()));
afterEach(() => void vi.unstubAllGlobals());

function start(whenQuiet: Promise<void>) {
  const clock = new ManualClock();
  const network = { isOnline: true, loads: 0 };
  const preload = new IdlePreload({
    clock,
    whenQuiet: () => whenQuiet,
    async load() {
      network.loads += 1;
      if (!network.isOnline) throw new Error('offline');
    },
  });
  const pass = async (ms: number): Promise<void> => {
    clock.advance(ms);
    await new Promise((resolve) => setTimeout(resolve));
  };
  return { clock, network, preload, pass };
}

it('waits for the first work of the page, but not for ever', async () => {
  const { clock, network, pass } = start(new Promise(() => {}));
  await pass(9_000);
  expect(network.loads).toBe(0);
  await pass(2_000);
  expect([network.loads, clock.pendingTimers]).toEqual([1, 0]);
});

it('tries a limited number of times, and again when the network is back', async () => {
  const { clock, network, pass } = start(Promise.resolve());
  network.isOnline = false;
  for (let hour = 0; hour < 12; hour++) await pass(3_600_000);
  expect([network.loads, clock.pendingTimers]).toEqual([10, 0]);
  network.isOnline = true;
  for (const _ of ['loads', 'has nothing to do']) {
    dispatchEvent(new Event('online'));
    await pass(0);
    expect(network.loads).toBe(11);
  }
});

it('loads nothing after it is closed', async () => {
  const { clock, network, preload, pass } = start(Promise.resolve());
  clock.advance(1_000);
  preload.close();
  await pass(60_000);
  expect([network.loads, clock.pendingTimers]).toEqual([0, 0]);
});

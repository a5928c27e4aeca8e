/**
 * In a browser, all tabs share one broker. These tests check how long a page waits for that broker to start, and which
 * error the page reports if it does not start.
 */
import { NoBrokerReachable } from '@odradek/client';
import { ManualClock } from '@odradek/client/testing';
import { expect, it } from 'vitest';
import type { TabStatus } from '../worker/control.ts';
import { untilOpen } from './until-open.ts';

const HOUR_MS = 3_600_000;
const none = new NoBrokerReachable('no tab leads');

/** A tab whose worker and broker are as the test says. */
function setUp({ isLoaded = true } = {}) {
  const clock = new ManualClock();
  const tab = {
    isLoaded,
    isStarting: false,
    status: { role: 'waiting' } as TabStatus,
    isOpen: false,
  };
  const until = async (condition: () => boolean): Promise<void> => {
    while (!condition()) await new Promise<void>((resolve) => void clock.setTimeout(resolve, 100));
  };
  const shared = {
    get isStarting() {
      return tab.isStarting;
    },
    status: () => until(() => tab.isLoaded).then(() => tab.status),
  };
  let result: unknown;
  const opening = untilOpen(clock, shared, async () => {
    if (!tab.isOpen) throw none;
    return 'open';
  });
  opening.then(
    (value) => (result = value),
    (error: unknown) => (result = error),
  );
  return { clock, tab, result: () => result };
}

it('a bus opens although the program of the worker loads for a long time', async () => {
  const { clock, tab, result } = setUp({ isLoaded: false });
  await clock.advance(HOUR_MS);
  expect(result()).toBeUndefined();
  tab.isLoaded = true;
  await clock.advance(14_000);
  tab.isOpen = true;
  await clock.advance(1_000);
  expect(result()).toBe('open');
  await clock.advance(1_000);
  expect(clock.pendingTimers).toBe(0);
});

it('a bus waits for a broker that takes long to start, but not for ever', async () => {
  const { clock, tab, result } = setUp();
  tab.isStarting = true;
  await clock.advance(59_000);
  expect(result()).toBeUndefined();
  await clock.advance(2_000);
  expect(result()).toBe(none);
});

it('a bus does not open if no tab starts a broker', async () => {
  const { clock, result } = setUp();
  await clock.advance(14_000);
  expect(result()).toBeUndefined();
  await clock.advance(2_000);
  expect(result()).toBe(none);
});

it('a bus that cannot open reports why the broker has failed', async () => {
  const { clock, tab, result } = setUp();
  tab.isStarting = true;
  tab.status = { role: 'resting', failure: { name: 'Error', message: 'the disk is broken' } };
  await clock.advance(16_000);
  expect(result()).toMatchObject({ name: 'HostedBrokerError', message: 'the disk is broken' });
});

it.each([
  { role: 'broken', failure: { name: 'Error', message: 'the program cannot be fetched' } },
  { role: 'resting', failure: { name: 'HostConfigError', message: 'unknown key' } },
])('a bus rejects at once if its worker reports %j', async (status) => {
  const { clock, tab, result } = setUp();
  tab.status = status;
  await clock.advance(500);
  expect(result()).toMatchObject({ message: status.failure.message });
});

import type { Clock } from '@odradek/ports';
import { expect, it } from 'vitest';
import { serverTimeOf } from './server-time.ts';

const HOUR_MS = 3_600_000;

it.each([
  ['runs on', 50, 1000, 1000],
  ['includes a sleep', 50, 31_000, 31_000],
  ['ignores a clock that is put forward', 50, HOUR_MS, 1000],
  ['ignores a clock that is put back', 50, -HOUR_MS, 1000],
  ['allows for a welcome that was long on its way', 20_000, 1000, 19_000],
])('the time of the server %s', (_, welcomeMs, wallStepMs, expectedMs) => {
  const now = { monotonicMs: welcomeMs, wallMs: 9 * HOUR_MS };
  const clock = { monotonicMs: () => now.monotonicMs, wallTimeMs: () => now.wallMs } as Clock;
  const timeMs = serverTimeOf(clock, HOUR_MS, 0);
  now.monotonicMs += 1000;
  now.wallMs += wallStepMs;
  expect(timeMs()).toBe(HOUR_MS + expectedMs);
});

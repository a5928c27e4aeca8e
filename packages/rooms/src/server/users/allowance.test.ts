import { ManualClock } from '@odradek/ports/testing';
import { TokenBucket } from '@odradek/ports/token-bucket';
import { expect, it } from 'vitest';
import type { Rates } from '../../app/limits.ts';
import { Allowance } from './allowance.ts';

const ratesOf = (perSecond: number): Rates => ({
  rooms: 1,
  recordsPerSecond: perSecond,
  signalsPerSecond: perSecond,
  requestsPerSecond: perSecond,
  scannedRowsPerSecond: perSecond,
});

it.each([0.05, 3, 300, Infinity])('limits %d a second as a token bucket does', (perSecond) => {
  const clock = new ManualClock();
  const allowance = new Allowance(ratesOf(perSecond), clock);
  const bucket = new TokenBucket(10_000);
  for (let step = 0; step < 2000; step++) {
    const waitMs = Math.max(0, bucket.waitMs(1, perSecond, clock.monotonicMs()));
    expect(allowance.waitMs('recordsPerSecond')).toBeCloseTo(waitMs, 2);
    expect(allowance.waitMs('work')).toBe(0);
    allowance.take('recordsPerSecond', step % 23);
    bucket.take(step % 23, perSecond, clock.monotonicMs());
    clock.advance(step % 500 === 499 ? 1e9 : step % 7);
  }
});

it('charges the user for all connections, and passes the debt on to the next server', () => {
  const clock = new ManualClock();
  const user = new Allowance(ratesOf(10), clock);
  new Allowance(ratesOf(1000), clock, user).take('signalsPerSecond', 20);
  expect(new Allowance(ratesOf(1000), clock, user).waitMs('signalsPerSecond')).toBe(100);
  const resumed = new Allowance(ratesOf(10), clock);
  resumed.resume(user.save());
  clock.advance(40);
  expect([resumed.waitMs('signalsPerSecond'), resumed.owedMs]).toEqual([60, 1960]);
});

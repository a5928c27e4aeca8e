import { ManualClock } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { ALARM_STEP_MS, Alarms } from './alarms.ts';

it('rings each alarm once and never late, with few timers', () => {
  const clock = new ManualClock();
  const alarms = new Alarms(clock);
  const earlyMs: number[] = [];
  for (let dueMs = 1000; dueMs < 2000; dueMs++)
    alarms.set({ onAlarm: () => earlyMs.push(dueMs - clock.monotonicMs()) }, dueMs);
  expect(clock.pendingTimers).toBe(1000 / ALARM_STEP_MS);
  clock.advance(5000);
  expect(earlyMs).toHaveLength(1000);
  expect([Math.min(...earlyMs), Math.max(...earlyMs)]).toEqual([0, ALARM_STEP_MS - 1]);
});

it('replaces and clears alarms, also while others ring, and leaves no timer', () => {
  const clock = new ManualClock();
  const alarms = new Alarms(clock);
  const rung: number[] = [];
  const cleared = { onAlarm: () => expect.unreachable() };
  const repeating = {
    onAlarm() {
      rung.push(clock.monotonicMs());
      alarms.clear(cleared);
      alarms.set(repeating, rung.length === 1 ? 10 : 1000);
    },
  };
  alarms.set(repeating, 500);
  alarms.set(repeating, 1000);
  alarms.set(cleared, 1000);
  clock.advance(2500);
  expect(rung).toEqual([1000, 1010, 2000]);
  alarms.clear(repeating);
  expect(clock.pendingTimers).toBe(0);
});

import { expect, it, vi } from 'vitest';
import { RepeatedEvents } from './repeated-events.ts';

function start() {
  const time = { nowMs: 0 };
  const clock = { monotonicMs: () => time.nowMs, wallTimeMs: () => time.nowMs };
  const info = vi.fn<() => void>();
  const warn = vi.fn<() => void>();
  const events = RepeatedEvents.of({ clock, logger: { info }, warnings: { warn } } as never);
  return { time, info, warn, events };
}

const keyOf = (start: number, ending: number): string =>
  String(start).padStart(11, '0') + String(ending).padStart(9, '0');

it('remembers the latest 10,000 keys', () => {
  const { events } = start();
  events.remember(Array.from({ length: 10_001 }, (_, ending) => keyOf(1, ending)));
  const asked = [keyOf(2, 0), keyOf(2, 1), keyOf(1, 1)];
  expect(asked.map((key) => events.renamedMs(key))).toEqual([undefined, 0, undefined]);
});

it('logs 10,000 calls in an hour, and warns of further ones', () => {
  const { time, info, warn, events } = start();
  for (let count = 0; count < 10_001; count++) events.log({});
  expect([info.mock.calls.length, warn.mock.calls.length]).toEqual([10_000, 1]);
  time.nowMs = 3_600_000;
  events.log({});
  expect(info).toHaveBeenCalledTimes(10_001);
});

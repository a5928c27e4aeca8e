import { expect, it } from 'vitest';
import { NO_STAMP, isStamped, isSuspect, stampOf, stamped } from './user-stamp.ts';

const NOW_MS = 1_700_000_000_500;
const NEVER = -Infinity;
const position = { offset: 7, timestampMs: NOW_MS };

const stampWith = (secret: string, user: { id: string; role?: unknown }): number =>
  stampOf({ logs: { secret } } as never, user);

it("makes a stamp of the user's data and the servers' secret", () => {
  const stamp = stampWith('s', { id: 'ann', role: 'guest' });
  expect(stampWith('s', { id: 'ann', role: 'guest' })).toBe(stamp);
  expect(stampWith('s', { id: 'ann', role: 'admin' })).not.toBe(stamp);
  expect(stampWith('t', { id: 'ann', role: 'guest' })).not.toBe(stamp);
  expect(isSuspect(stamped(position, stamp), stamp, NEVER)).toBe(false);
});

it('suspects every copy of a user whose data cannot be compared', () => {
  expect(stampWith('s', { id: 'ann', role: () => 'guest' })).toBe(NO_STAMP);
  expect(isSuspect(stamped(position, NO_STAMP), NO_STAMP, NEVER)).toBe(true);
});

it('keeps the offset of a position, and the order of seconds', () => {
  const earlier = stamped(position, 0xf_ffff);
  const later = stamped({ offset: 7, timestampMs: NOW_MS + 500 }, 1);
  expect(earlier.offset).toBe(7);
  expect(later.timestampMs - earlier.timestampMs).toBe(2);
});

it('tells a stamped position from the position of a record', () => {
  expect(isStamped(position)).toBe(false);
  expect(isStamped(stamped({ offset: 0, timestampMs: 0 }, NO_STAMP))).toBe(true);
});

it('suspects a copy that was made for another user, or has no stamp', () => {
  expect(isSuspect(stamped(position, 5), 6, NEVER)).toBe(true);
  expect(isSuspect({ offset: 7, timestampMs: 5 }, 5, NEVER)).toBe(true);
});

it.each([
  [-501, false],
  [-500, true],
  [499, true],
  [5000, true],
])('suspects a copy unless it is of a later second than a recheck: %i ms', (laterMs, expected) => {
  expect(isSuspect(stamped(position, 5), 5, NOW_MS + laterMs)).toBe(expected);
});

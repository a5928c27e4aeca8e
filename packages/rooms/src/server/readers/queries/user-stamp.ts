/**
 * The time in the position of a viewed copy says for which user it was made. The second lies in front of that, because a page
 * compares the times of its copy and of a preloaded answer.
 */
import type { User } from '../../../app/rules.ts';
import { STAMPED_MIN, STAMPS, type Position } from '../../../records/room-record.ts';
import { hashOfUser } from '../../users/user-hash.ts';
import type { Services } from '../../services.ts';

/** The hexadecimal digits of a number below `STAMPS`. */
const DIGITS = 5;

/** Equals no user's. */
export const NO_STAMP = 0;

/** With the servers' secret, so that a page cannot test guesses of what the app knows about its user. */
export function stampOf({ logs }: Services, user: User): number {
  const hash = hashOfUser(user, logs.secret);
  return hash === undefined ? NO_STAMP : Number.parseInt(hash.slice(0, DIGITS), 16) || 1;
}

const secondOf = (timeMs: number): number => STAMPED_MIN + Math.floor(timeMs / 1000) * STAMPS;

export const stamped = ({ offset, timestampMs }: Position, stamp: number): Position => ({
  offset,
  timestampMs: secondOf(timestampMs) + stamp,
});

export const isStamped = ({ timestampMs }: Position): boolean => timestampMs >= STAMPED_MIN;

export const stampIn = (position: Position): number | undefined =>
  isStamped(position) ? position.timestampMs % STAMPS : undefined;

/** Whether a copy may have what its view hides by now. */
export const isSuspect = (after: Position, stamp: number, doubtedMs: number): boolean =>
  stamp === NO_STAMP ||
  stampIn(after) !== stamp ||
  after.timestampMs - stamp <= secondOf(doubtedMs);

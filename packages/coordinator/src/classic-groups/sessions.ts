/**
 * Detects session timeouts of the members of a classic group. Each member has a deadline for its next heartbeat, and
 * the group has a single timer, which is set for the earliest deadline.
 */
import type { Clock } from '@odradek/ports';
import { STANDSTILL_MS } from '../groups/config.ts';
import { TIMER_DELAY_MS_MAX } from '../shards/timer-delay.ts';
import type { Member } from './member.ts';
import type { Roster } from './roster.ts';

export interface Expired {
  readonly members: readonly Member[];
  /** Member ids that were assigned but never used. They are already removed from the roster. */
  readonly pending: readonly string[];
}

export class Sessions {
  readonly #clock: Clock;
  readonly #roster: Roster;
  readonly #onExpired: (expired: Expired) => void;
  /**
   * Heartbeats move only the deadline of their member and not this timer, because heartbeats are very frequent. When
   * the timer fires, it is set again for the deadline that is now the earliest.
   */
  #timer: ReturnType<Clock['setTimeout']> | undefined;
  #sweepAtMs = Infinity;
  /** When the timer should fire. This is `#sweepAtMs`, limited by the maximum timer delay. */
  #dueMs = 0;
  /** Members whose deadline was extended after a suspension, and that have sent no heartbeat since then. */
  readonly #extended = new WeakSet<Member>();

  constructor(clock: Clock, roster: Roster, onExpired: (expired: Expired) => void) {
    this.#clock = clock;
    this.#roster = roster;
    this.#onExpired = onExpired;
  }

  /** The member sent a request or is about to receive a response. Its session lasts this long from now. */
  renew(member: Member, withinMs: number = member.sessionTimeoutMs): void {
    const deadlineMs = this.#clock.monotonicMs() + withinMs;
    member.sessionDeadlineMs = deadlineMs;
    this.#extended.delete(member);
    if (deadlineMs < this.#sweepAtMs) this.#sweepBy(deadlineMs);
  }

  /** A member id was assigned and must be used within this time. */
  expireUnused(memberId: string, withinMs: number): void {
    const deadlineMs = this.#clock.monotonicMs() + withinMs;
    this.#roster.pending.set(memberId, deadlineMs);
    if (deadlineMs < this.#sweepAtMs) this.#sweepBy(deadlineMs);
  }

  stop(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    // No deadline is earlier, so no timer is set again.
    this.#sweepAtMs = -Infinity;
  }

  #sweepBy(deadlineMs: number): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    const nowMs = this.#clock.monotonicMs();
    const delayMs = Math.min(Math.max(deadlineMs - nowMs, 0), TIMER_DELAY_MS_MAX);
    this.#sweepAtMs = deadlineMs;
    this.#dueMs = nowMs + delayMs;
    this.#timer = this.#clock.setTimeout(() => this.#sweep(), delayMs);
  }

  #sweep(): void {
    this.#timer = undefined;
    this.#sweepAtMs = Infinity;
    const nowMs = this.#clock.monotonicMs();
    const lateMs = nowMs - this.#dueMs;
    if (lateMs > STANDSTILL_MS) this.#extendSessions(nowMs);
    let nextMs = Infinity;
    const pending: string[] = [];
    for (const [memberId, deadlineMs] of this.#roster.pending) {
      if (deadlineMs > nowMs) nextMs = Math.min(nextMs, deadlineMs);
      else pending.push(memberId);
    }
    for (const memberId of pending) this.#roster.pending.delete(memberId);
    const members: Member[] = [];
    for (const member of this.#roster.members.values()) {
      if (member.sessionDeadlineMs > nowMs) nextMs = Math.min(nextMs, member.sessionDeadlineMs);
      else if (isWaitingForResponse(member)) member.sessionDeadlineMs = Infinity;
      else members.push(member);
    }
    if (nextMs < Infinity) this.#sweepBy(nextMs);
    if (members.length > 0 || pending.length > 0) this.#onExpired({ members, pending });
  }

  /**
   * Extends all sessions after a suspension (a sleeping computer, a frozen tab), as a new coordinator does. The members
   * may have sent heartbeats that the process has not read yet.
   *
   * A member gets another extension only after a heartbeat. Some processes always have late timers (a hidden page).
   * With more extensions, members that are gone would never expire there.
   */
  #extendSessions(nowMs: number): void {
    for (const member of this.#roster.members.values()) {
      if (this.#extended.has(member)) continue;
      this.#extended.add(member);
      member.sessionDeadlineMs = Math.max(
        member.sessionDeadlineMs,
        nowMs + member.sessionTimeoutMs,
      );
    }
  }
}

/**
 * A member that waits for a response cannot send heartbeats. Its session restarts with the response. This does not
 * apply to a new member: it has no session yet, and if its client is gone, the group would wait for it forever.
 */
function isWaitingForResponse(member: Member): boolean {
  return !member.isNew && (member.join !== undefined || member.sync !== undefined);
}

/**
 * Tracks the timeouts of ZooKeeper-style client sessions on the leader of the metadata quorum. If a client is silent
 * for longer than its session timeout, the leader proposes to end the session. Once that proposal is committed, the
 * session ends and its ephemeral nodes are deleted from the metadata tree.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import { SESSION_TICK_MS } from '../limits.ts';
import type { Session, SessionId } from '../tree/node.ts';

interface Watched {
  readonly timeoutMs: number;
  deadlineMs: number;
  /** The end of the session has been proposed. From then on the session no longer counts as open. */
  isEnding: boolean;
}

export class SessionClock {
  readonly #clock: Clock;
  readonly #expire: (id: SessionId) => void;
  readonly #watched = new Map<SessionId, Watched>();
  #timer: TimerHandle | undefined;
  #dueMs = 0;

  constructor(clock: Clock, expire: (id: SessionId) => void) {
    this.#clock = clock;
    this.#expire = expire;
  }

  /**
   * Watches a session. Its full timeout starts now, also under a new leader, because the earlier requests of the client
   * went to the old leader.
   */
  watch({ id, timeoutMs }: Session): void {
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    this.#watched.set(id, { timeoutMs, deadlineMs, isEnding: false });
    if (this.#timer === undefined || deadlineMs < this.#dueMs) this.#arm(deadlineMs);
  }

  /**
   * Records a request of the session's owner. The request moves the deadline of the session, but not the timer. Returns
   * false if the session is not open or is about to end.
   */
  touch(id: SessionId): boolean {
    const watched = this.#watched.get(id);
    if (watched === undefined || watched.isEnding) return false;
    watched.deadlineMs = this.#clock.monotonicMs() + watched.timeoutMs;
    return true;
  }

  forget(id: SessionId): void {
    this.#watched.delete(id);
    if (this.#watched.size === 0) this.stop();
  }

  stop(): void {
    this.#watched.clear();
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #arm(dueMs: number): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    const nowMs = this.#clock.monotonicMs();
    this.#dueMs = Math.max(dueMs, nowMs + SESSION_TICK_MS);
    this.#timer = this.#clock.setTimeout(() => this.#check(), this.#dueMs - nowMs);
  }

  /**
   * Ends the sessions whose deadline has passed, and sets the timer to the next deadline.
   *
   * Time in which this process did not run (a suspended machine, a frozen tab) does not count, because clients may have
   * sent requests that were not read.
   */
  #check(): void {
    this.#timer = undefined;
    const nowMs = this.#clock.monotonicMs();
    const lateMs = nowMs - this.#dueMs;
    const isLate = lateMs > SESSION_TICK_MS;
    if (isLate) this.#extendAll(lateMs);
    // If this check is late, requests may have arrived that are read only after the timers. So silent sessions survive
    // until the next check. They end then even if that check is late, too: in a hidden tab every check is late.
    const overMs = isLate ? nowMs - SESSION_TICK_MS : nowMs;
    let earliestMs = Infinity;
    for (const [id, watched] of this.#watched) {
      if (watched.deadlineMs <= overMs) {
        watched.isEnding = true;
        this.#expire(id);
        // The end is proposed again after another timeout, in case the first proposal was refused as `overloaded`.
        watched.deadlineMs = nowMs + watched.timeoutMs;
      }
      if (watched.deadlineMs < earliestMs) earliestMs = watched.deadlineMs;
    }
    if (this.#watched.size > 0) this.#arm(earliestMs);
  }

  #extendAll(sleptMs: number): void {
    for (const watched of this.#watched.values()) watched.deadlineMs += sleptMs;
  }
}

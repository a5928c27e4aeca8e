/**
 * Keeps a ZooKeeper client's session alive. The leader of the metadata quorum expires any session that is not renewed
 * within its timeout. So the server that holds the client's connection sends renewals to the leader while the client is
 * active.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import { callOf, CallKind, REJECTED } from '../leader/calls.ts';
import type { LeaderLink } from './leader-link.ts';

export interface SessionLeaseOptions {
  readonly sessionId: number;
  readonly connectionId: number;
  readonly timeoutMs: number;
  /** When the server sent the call that connected the session. */
  readonly connectedAtMs: number;
  readonly link: Pick<LeaderLink, 'call'>;
  readonly clock: Clock;
  readonly onRenewed: () => void;
  /** The session has ended, or another connection has it. */
  readonly onLost: () => void;
  /** The session was not renewed for its whole timeout. */
  readonly onTimeout: () => void;
}

/** A request is reported to the leader after at most this fraction of the timeout. */
const REPORT_DELAY = 1 / 10;
const RETRY_MS = 100;

export class SessionLease {
  readonly #options: SessionLeaseOptions;
  /** When the last confirmed renewal was sent. The leader has started the timeout again after this time. */
  #renewedAtMs: number;
  /** Whether the client has sent a request since the last renewal was sent. */
  #hasNews = false;
  #isRenewing = false;
  #isStopped = false;
  #reportTimer: TimerHandle | undefined;
  #endTimer: TimerHandle | undefined;

  constructor(options: SessionLeaseOptions) {
    this.#options = options;
    this.#renewedAtMs = options.connectedAtMs;
    this.#watchEnd();
  }

  /** Call this when bytes arrive from the client. */
  clientIsAlive(): void {
    this.#hasNews = true;
    this.#reportAfter(this.#options.timeoutMs * REPORT_DELAY);
  }

  /**
   * Whether the server may respond to the client now. It holds responses back when the session is not renewed in time,
   * so that the client notices a lost connection before the leader expires the session and gives its locks to others.
   *
   * After any response, the client assumes that its session will last for another two thirds of the timeout. To keep
   * that true, the server may respond only during the first third, counted from when it sent the last renewal that the
   * leader has confirmed.
   *
   * If the result is false, a renewal is on its way, and one of the three listeners is called later.
   */
  mayRespond(nowMs: number): boolean {
    if (nowMs - this.#renewedAtMs < this.#options.timeoutMs / 3) return true;
    this.#renew();
    return false;
  }

  /** The session must not expire earlier than its timeout after the client's last request. So that request is reported. */
  stop(): void {
    const { clock } = this.#options;
    if (this.#hasNews) this.#renew();
    this.#isStopped = true;
    for (const timer of [this.#reportTimer, this.#endTimer])
      if (timer !== undefined) clock.clearTimeout(timer);
  }

  #reportAfter(delayMs: number): void {
    this.#reportTimer ??= this.#options.clock.setTimeout(() => {
      this.#reportTimer = undefined;
      if (this.#hasNews) this.#renew();
    }, delayMs);
  }

  #renew(): void {
    if (this.#isRenewing || this.#isStopped) return;
    const { link, clock, sessionId, connectionId, timeoutMs, onRenewed, onLost } = this.#options;
    const sentAtMs = clock.monotonicMs();
    this.#isRenewing = true;
    this.#hasNews = false;
    link.call(callOf(CallKind.renew, { sessionId, connectionId }), (answer) => {
      this.#isRenewing = false;
      if (this.#isStopped) return;
      if (answer === undefined) {
        this.#hasNews = true;
        return this.#reportAfter(RETRY_MS);
      }
      if (answer.code === REJECTED) return onLost();
      this.#renewedAtMs = sentAtMs;
      if (this.#hasNews) this.#reportAfter(timeoutMs * REPORT_DELAY);
      onRenewed();
    });
  }

  #watchEnd(): void {
    const { clock, timeoutMs, onTimeout } = this.#options;
    const leftMs = (): number => this.#renewedAtMs + timeoutMs - clock.monotonicMs();
    this.#endTimer = clock.setTimeout(
      () => {
        if (leftMs() > 0) this.#watchEnd();
        else onTimeout();
      },
      Math.max(0, leftMs()),
    );
  }
}

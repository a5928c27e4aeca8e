import { backoffMs } from '@odradek/ports';
import type { Clock } from '@odradek/ports';
import type { SessionOptions, ToFront } from '@odradek/rooms/client';

export const PAUSES = { firstMs: 15_000, maxMs: 300_000 };

export const lacksLogin = (message: Extract<ToFront, { type: 'status' }>): boolean =>
  Boolean(message.status.unauthenticated ?? message.lacksToken);

/**
 * Decides when a tab takes the lead from a session that cannot log in. No token leaves its tab, so each passes the guard
 * of the tab whose user it names.
 */
export class LoginTurn {
  /** Whether the session that this tab is linked to cannot log in. */
  isNeeded = false;
  readonly #clock: Clock;
  #hasToken = false;
  #tries = 0;
  #nextAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes what the session of another tab says. */
  hear(message: ToFront): void {
    if (message.type !== 'status') return;
    this.isNeeded = lacksLogin(message);
    if (message.status.connection !== 'online') return;
    this.#hasToken = false;
    this.renew();
  }

  /** This tab may have a new token. */
  renew(): void {
    this.#tries = this.#nextAtMs = 0;
  }

  /** This tab's own session has had its chance. */
  led(): void {
    this.#hasToken = false;
    this.#pause();
  }

  /** Whether to take the lead now. A tab that gets no token itself, as when all are offline, does not. */
  check(credentials: SessionOptions['credentials']): boolean {
    if (this.isNeeded && this.#clock.monotonicMs() >= this.#nextAtMs) {
      this.#pause();
      credentials?.().then(
        (token) => (this.#hasToken = Boolean(token)),
        () => {},
      );
    }
    return this.isNeeded && this.#hasToken;
  }

  #pause(): void {
    this.#nextAtMs = this.#clock.monotonicMs() + backoffMs(PAUSES, this.#tries++);
  }
}

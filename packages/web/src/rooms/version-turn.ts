import { backoffMs } from '@odradek/ports';
import type { Clock } from '@odradek/ports';
import { LINK_VERSION } from '@odradek/rooms/client';
import type { SessionOptions, ToFront } from '@odradek/rooms/client';
import { PAUSES, lacksLogin } from './login-turn.ts';

type Status = Extract<ToFront, { type: 'status' }>;
type Credentials = SessionOptions['credentials'];

/**
 * Decides when a tab takes the lead from a session of an earlier release, which cannot answer its queries.
 *
 * It does so at once, with one exception. If the last session of this release could not log in, an older tab that has a
 * token takes the lead (see `LoginTurn`), and has to keep it, or nobody's writes would be sent. This tab then *defers* to
 * the older session until that goes offline, or until this tab has a token that it has not tried.
 */
export class VersionTurn {
  /** Whether the last session of this release, in any tab, could not log in. */
  defers = false;
  readonly #clock: Clock;
  /** The status of the session that this tab is linked to, if that is of an earlier release. */
  #older: Status | undefined;
  #triedToken: string | undefined;
  #hasNewToken = false;
  #tries = 0;
  #nextAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isLinkedToOlder(): boolean {
    return this.#older !== undefined;
  }

  /** Takes what any session says, also that of this tab. */
  hear(message: ToFront): void {
    if (message.type !== 'status') return;
    this.#older = (message.version ?? 1) < LINK_VERSION ? message : undefined;
    if (this.#older) return;
    this.defers = lacksLogin(message);
    this.#hasNewToken = false;
    if (message.status.connection === 'online') this.#tries = 0;
  }

  unlinked(): void {
    this.#older = undefined;
  }

  /** This tab may have a new token. */
  renew(): void {
    this.#nextAtMs = 0;
  }

  /** Returns the credentials for this tab's own session, and notes the tokens that it tries. */
  noting(credentials: Credentials): Credentials {
    return credentials && (async () => (this.#triedToken = await credentials()));
  }

  /** Whether to take the lead now. */
  check(credentials: Credentials): boolean {
    if (this.#older === undefined) return false;
    if (!this.defers || this.#hasNewToken || this.#older.status.connection === 'offline')
      return true;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#nextAtMs) return false;
    this.#nextAtMs = nowMs + backoffMs(PAUSES, this.#tries++);
    // A page cannot see whether its cookie has changed.
    if (credentials === undefined) return this.#tries > 1;
    credentials().then(
      (token) => (this.#hasNewToken = Boolean(token) && token !== this.#triedToken),
      () => {},
    );
    return false;
  }
}

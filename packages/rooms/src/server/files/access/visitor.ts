/** Who has sent a request for files, and what the request holds until its end. */
import type { User } from '../../../app/rules.ts';
import type { Identity } from '../../connections/api.ts';
import type { RecheckOptions } from '../../rechecks/api.ts';
import type { Account } from '../../users/accounts.ts';
import { authenticate } from '../../users/rule-evaluator.ts';
import { Changes } from '../../waiting.ts';
import { FileError } from '../contents/errors.ts';
import type { FilePlace } from './api.ts';
import type { AccessParts, Direction } from './parts.ts';

/** Of the requests that wait for their turn with `authenticate`. Anybody can send them. */
const STRANGERS_MAX = 2048;
const TURN_WAIT_MS = 5000;
/** A record can be removed or hidden without a recheck, so a transfer asks again after this time. */
export const RIGHT_MS = 2000;

export class Visitor {
  readonly parts: AccessParts;
  /** It is closed when the request ends. */
  readonly changes: Changes;
  /** Set by `signIn`. */
  identity!: Identity;
  /** The rooms in which this request has found a file that the user may have. */
  readonly roomsWithFiles: Set<string> = new Set();
  /** The user's own files of which this request has found no trace. */
  readonly drafts: Set<FilePlace> = new Set();
  /** The user's own files whose last record is gone. */
  readonly orphans: Set<FilePlace> = new Set();
  readonly #identify: () => Promise<Identity | undefined>;
  readonly #releases: (() => void)[] = [];
  #account: Account | undefined;
  /** On the wall clock, as the end of a token is. */
  #signedInUntilMs = -Infinity;
  #allowedUntilMs = -Infinity;
  #rechecks = 0;

  constructor(parts: AccessParts, identify: () => Promise<Identity | undefined>) {
    this.parts = parts;
    this.changes = new Changes(parts.services.clock);
    this.#identify = identify;
  }

  get user(): User {
    return this.identity.user;
  }

  /** Whether the last answer of `ask` still counts. */
  get isAllowed(): boolean {
    return this.parts.services.clock.monotonicMs() < this.#allowedUntilMs;
  }

  /** Asks `authenticate`, unless its last answer still counts. */
  async signIn(): Promise<void> {
    const { services } = this.parts;
    const { app, clock, ruleCalls, accounts } = services;
    if (clock.wallTimeMs() < this.#signedInUntilMs) return;
    if (ruleCalls.waitingFor(app.authenticate) >= STRANGERS_MAX)
      throw new FileError('Unavailable', 'too many clients are signing in');
    const rechecks = this.#rechecks;
    const knownId = this.#account?.id;
    const found = await authenticate({ services, who: knownId ?? this }, this.#identify);
    const expiresAtMs = found?.expiresAtMs ?? Infinity;
    if (!found || expiresAtMs <= clock.wallTimeMs() || found.user.id !== (knownId ?? found.user.id))
      throw new FileError('Unauthenticated', 'you are not signed in');
    this.identity = found;
    const dueMs = clock.wallTimeMs() + app.limits.recheckIntervalMs;
    if (rechecks === this.#rechecks) this.#signedInUntilMs = Math.min(expiresAtMs, dueMs);
    if (knownId !== undefined) return;
    this.#account = accounts.enter(found.user.id);
    this.onEnd(() => accounts.leave(this.#account!));
  }

  /** Asks a question about rights, for the user as they are now. */
  async ask<T>(question: () => Promise<T>): Promise<T> {
    if (this.changes.isClosed) throw new FileError('Unavailable', 'the request has ended');
    const rechecks = this.#rechecks;
    await this.signIn();
    const answer = await question();
    if (rechecks === this.#rechecks)
      this.#allowedUntilMs = this.parts.services.clock.monotonicMs() + RIGHT_MS;
    return answer;
  }

  recheck({ user }: RecheckOptions): void {
    if (user !== undefined && user !== (this.#account?.id ?? user)) return;
    this.#rechecks++;
    this.#signedInUntilMs = -Infinity;
    this.#allowedUntilMs = -Infinity;
  }

  /** Takes from the user's rate of requests, or throws. */
  pay(requests: number): void {
    const { allowance } = this.#account!;
    const retryAfterMs = allowance.waitMs('requestsPerSecond');
    if (retryAfterMs === 0) return allowance.take('requestsPerSecond', requests);
    const reason = "you are above the app's limit of requestsPerSecond";
    throw new FileError('RateLimited', reason, { retryAfterMs });
  }

  /** Counts the request as one that waits. False if the user has too many of those. */
  beginWaiting(): boolean {
    const account = this.#account!;
    if (account.waiting >= this.parts.services.app.limits.user.connections) return false;
    account.waiting++;
    this.onEnd(() => account.waiting--);
    return true;
  }

  /** Resolves with a function that gives the turn back. */
  async takeTurn(direction: Direction): Promise<() => void> {
    const traffic = this.parts.traffic[direction];
    const { id } = this.user;
    let hasTurn = false;
    const leave = traffic.turns.take(id, () => {
      hasTurn = true;
      this.changes.notify();
    });
    try {
      if (!(await this.changes.until(() => hasTurn, TURN_WAIT_MS)))
        throw new FileError('Unavailable', `too many ${direction}s are under way`);
    } catch (error) {
      if (!leave()) traffic.turns.give(id);
      throw error;
    }
    traffic.transfers++;
    return () => {
      traffic.transfers--;
      traffic.turns.give(id);
    };
  }

  onEnd(release: () => void): void {
    if (this.changes.isClosed) release();
    else this.#releases.push(release);
  }

  end(): void {
    this.changes.close();
    for (const release of this.#releases.splice(0)) release();
  }
}

/** Who is at the other end of a connection, and for how long that holds. */
import type { TimerHandle } from '@odradek/ports';
import { utf8Length } from '@odradek/protocol/core';
import { reasonIn } from '../../app/refusal.ts';
import type { User } from '../../app/rules.ts';
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import type { Identity } from './api.ts';
import { hasAnyView } from '../readers/queries/query-names.ts';
import { Withdrawn, forgetCalls } from '../users/rule-calls.ts';
import { authenticate, type RuleCaller } from '../users/rule-evaluator.ts';
import { Late, retryPauseMs, type Changes, type MaybePromise } from '../waiting.ts';
import type { Services } from '../services.ts';
import type { Output } from './output.ts';
import type { SavedLogin } from './saved-page.ts';
import { hashOfUser } from '../users/user-hash.ts';

const ID_BYTES_MAX = 255;
const RENEW_AHEAD_MS_MAX = 60_000;
/** The time that a resumed page has for a new token. */
const LATE_RENEWAL_MS = 10_000;
/** Then the page has to connect again. */
const ATTEMPTS_MAX = 4;
/** With more rechecks during a sign-in, `authenticate` is asked again whoever the user is. */
const RECHECKED_IDS_MAX = 256;

export type Bye = Omit<MessageOf<FromServer, 'bye'>, 'type'>;

/** The connection that a login belongs to. */
export interface LoginHost {
  readonly services: Services;
  readonly changes: Changes;
  readonly output: Pick<Output, 'send'>;
  identify(token: string | undefined): MaybePromise<Identity | undefined>;
  /** `authenticate` has returned a user for whom a view may decide otherwise. */
  onUserChanged(): void;
  end(bye: Bye): void;
}

export class PageLogin {
  token: string | undefined;
  /** Until `authenticate` has answered, this is only what the page claims. */
  expectedId: string | undefined;
  readonly #host: LoginHost;
  #user: User | undefined;
  /** As in `SavedLogin`. */
  #userHash: string | undefined;
  #expiresAtMs: number | undefined;
  /** Set if the token has run out while the page was suspended. */
  #renewal: 'due' | 'requested' | undefined;
  /** Set while `authenticate` is asked. */
  #caller: RuleCaller | undefined;
  /** The users who were rechecked while `authenticate` was asked about a page whose user is not known yet. */
  #recheckedIds: Set<string> | undefined;
  #version = 0;
  #timer: TimerHandle | undefined;

  constructor(host: LoginHost, token: string | undefined, expectedId: string | undefined) {
    this.#host = host;
    this.token = token;
    this.expectedId = expectedId;
  }

  /** Undefined while `authenticate` is asked. */
  save(): SavedLogin | undefined {
    return this.#isBusy
      ? undefined
      : { token: this.token, expiresAtMs: this.#expiresAtMs, userHash: this.#userHash };
  }

  /**
   * Returns whether the token still holds. Neither `authenticate` nor the page is asked until a rule needs the user,
   * which may be any object and so is not saved.
   */
  resume({ expiresAtMs, userHash }: SavedLogin): boolean {
    const leftMs = (expiresAtMs ?? Infinity) - this.#host.services.clock.wallTimeMs();
    [this.#expiresAtMs, this.#userHash] = [expiresAtMs, userHash];
    if (leftMs > 2 * LATE_RENEWAL_MS) this.#renewBefore(leftMs);
    else this.#renewal = 'due';
    return this.#renewal === undefined;
  }

  /** Waits while `authenticate` is asked. Rejects if the connection ends, as it does when that refuses. */
  user(): MaybePromise<User> {
    if (this.#user === undefined && !this.#isBusy) this.check();
    return this.#isBusy || this.#host.changes.isClosed ? this.#userLater() : this.#user!;
  }

  /**
   * Asks `authenticate`, with a new token or the last one. With `isSigningIn`, an answer that comes at once counts at once,
   * because the page has nothing yet that it could disturb.
   */
  check(token?: string, isSigningIn = false): void {
    if (token === undefined && this.#renewal === 'due') {
      this.#renewal = 'requested';
      this.#renewWithin(LATE_RENEWAL_MS);
    }
    if (token === undefined && this.#renewal !== undefined) return;
    this.token = token ?? this.token;
    this.#renewal = undefined;
    this.#version++;
    if (this.#caller !== undefined) return;
    // Until a page's user is known, it has turns of its own.
    this.#caller = {
      services: this.#host.services,
      who: this.#user?.id ?? this,
      onLateAnswer() {},
    };
    // It rejects only when the connection closes.
    this.#ask(this.#caller, isSigningIn).catch(() => {});
  }

  /** As `check`, if the page is this user's or turns out to be. So the rechecks of other users do not delay a sign-in. */
  checkIfUser(id: string): void {
    if (id === this.expectedId) return this.check();
    if (this.expectedId !== undefined || this.#caller === undefined) return;
    this.#recheckedIds ??= new Set();
    if (this.#recheckedIds.size < RECHECKED_IDS_MAX) this.#recheckedIds.add(id);
    else this.check();
  }

  close(): void {
    forgetCalls(this.#caller);
    if (this.#timer !== undefined) this.#host.services.clock.clearTimeout(this.#timer);
  }

  get #isBusy(): boolean {
    return this.#caller !== undefined || this.#renewal === 'requested';
  }

  /** The last result of `authenticate`. Unlike `user`, it never makes the server ask again. */
  get knownUser(): User | undefined {
    return this.#user;
  }

  async #userLater(): Promise<User> {
    await this.#host.changes.until(() => !this.#isBusy);
    return this.#user!;
  }

  async #ask(caller: RuleCaller, isSigningIn: boolean): Promise<void> {
    const { services, changes } = this.#host;
    const { random, warnings } = services;
    for (let failures = 0; !changes.isClosed;) {
      const version = this.#version;
      try {
        const answer = authenticate(caller, () => this.#host.identify(this.token), version);
        const identity = answer instanceof Promise || !isSigningIn ? await answer : answer;
        if (this.#wasRechecked(identity)) this.#version++;
        if (version === this.#version && !changes.isClosed) return this.#accept(identity);
      } catch (error) {
        if (!(error instanceof Withdrawn)) warnings.warn('authenticate has failed', { error });
        if (changes.isClosed) return;
        if (++failures === ATTEMPTS_MAX)
          return this.#host.end({
            errorName: 'Unavailable',
            reason: 'the server cannot check who you are now',
          });
        if (!(error instanceof Late)) await changes.pause(retryPauseMs(random, failures, Infinity));
      }
    }
  }

  /** Whether a recheck has made this answer out of date. A refusal names no user, so any recheck may have. */
  #wasRechecked(identity: Identity | undefined): boolean {
    const ids = this.#recheckedIds;
    this.#recheckedIds = undefined;
    return ids !== undefined && (!identity?.user || ids.has(identity.user.id));
  }

  #accept(identity: Identity | undefined): void {
    const { services, changes } = this.#host;
    const { clock } = services;
    const leftMs = (identity?.expiresAtMs ?? Infinity) - clock.wallTimeMs();
    if (!identity?.user || leftMs <= 0)
      return this.#host.end({ errorName: 'Unauthenticated', reason: 'you are not signed in' });
    checkUser(identity.user);
    const { id } = identity.user;
    if (id !== (this.expectedId ??= id))
      return this.#host.end({
        errorName: 'OtherUser',
        reason: 'another user is signed in than the page expects',
      });
    this.close();
    this.#renewBefore(leftMs);
    this.#user = identity.user;
    this.#expiresAtMs = identity.expiresAtMs;
    this.#caller = undefined;
    this.#noteChange(identity.user);
    changes.notify();
  }

  #noteChange(user: User): void {
    if (!hasAnyView(this.#host.services.app)) return;
    const before = this.#userHash;
    this.#userHash = hashOfUser(user);
    if (before === undefined || before !== this.#userHash) this.#host.onUserChanged();
  }

  #renewBefore(leftMs: number): void {
    if (leftMs === Infinity) return;
    const aheadMs = Math.min(leftMs / 2, RENEW_AHEAD_MS_MAX);
    this.#timer = this.#host.services.clock.setTimeout(
      () => this.#renewWithin(aheadMs),
      leftMs - aheadMs,
    );
  }

  #renewWithin(timeoutMs: number): void {
    const host = this.#host;
    const expire = (): void =>
      host.end({ errorName: 'Unauthenticated', reason: 'the token has expired' });
    this.#timer = host.services.clock.setTimeout(expire, timeoutMs);
    host.output.send({ type: 'renew' });
  }
}

/** Throws TypeError unless `authenticate` may return this user. */
export function checkUser(user: User): void {
  const { id, name } = user;
  if (id === undefined && reasonIn(user) !== undefined)
    throw new TypeError('authenticate cannot return refuse(…): to refuse, return undefined');
  if (typeof id !== 'string' || id === '' || utf8Length(id) > ID_BYTES_MAX || /\p{Cs}/u.test(id))
    throw new TypeError(
      `authenticate must return a user whose \`id\` is a string of 1 to ${ID_BYTES_MAX} bytes`,
    );
  if (typeof (name ?? '') !== 'string')
    throw new TypeError('the `name` of a user must be a string');
}

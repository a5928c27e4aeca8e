/** Who is at the other end of a connection, and for how long that holds. */
import type { TimerHandle } from '@odradek/ports';
import { utf8Length } from '@odradek/protocol/core';
import type { User } from '../../app/rules.ts';
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import type { Identify, Identity } from '../api.ts';
import { backoffMs, callApp, type Changes } from '../waiting.ts';
import type { Services } from './page.ts';

const ID_BYTES_MAX = 255;
const RENEW_AHEAD_MS_MAX = 60_000;
/** Then the page has to connect again. */
const ATTEMPTS_MAX = 4;

export type Bye = Omit<MessageOf<FromServer, 'bye'>, 'type'>;

export interface LoginOptions {
  readonly services: Services;
  readonly identify: Identify;
  readonly changes: Changes;
  readonly askForToken: () => void;
  readonly end: (bye: Bye) => void;
}

export class PageLogin {
  readonly #options: LoginOptions;
  #token: string | undefined;
  #expectedId: string | undefined;
  #user: User | undefined;
  #isAsking = false;
  #version = 0;
  #timer: TimerHandle | undefined;

  constructor(options: LoginOptions, token: string | undefined, expectedId: string | undefined) {
    this.#options = options;
    this.#token = token;
    this.#expectedId = expectedId;
  }

  /** Waits while `authenticate` is asked. Rejects if the connection ends, as it does when that refuses. */
  async user(): Promise<User> {
    await this.#options.changes.until(() => !this.#isAsking);
    return this.#user!;
  }

  /** Asks `authenticate`, with a new token or the last one. */
  check(token = this.#token): void {
    this.#token = token;
    this.#version++;
    if (this.#isAsking) return;
    this.#isAsking = true;
    // It rejects only when the connection closes.
    this.#ask().catch(() => {});
  }

  close(): void {
    if (this.#timer !== undefined) this.#options.services.clock.clearTimeout(this.#timer);
  }

  async #ask(): Promise<void> {
    const { services, identify, changes, end } = this.#options;
    const { app, clock, random, warnings } = services;
    for (let failures = 0; !changes.isClosed;) {
      const version = this.#version;
      try {
        const identity = await callApp(clock, app.limits.ruleTimeoutMs, () =>
          identify(this.#token),
        );
        if (version === this.#version && !changes.isClosed) return this.#accept(identity);
      } catch (error) {
        warnings.warn('authenticate has failed', { error });
        if (++failures === ATTEMPTS_MAX)
          return end({
            errorName: 'Unavailable',
            reason: 'the server cannot check who you are now',
          });
        await changes.pause(backoffMs(random, failures, Infinity));
      }
    }
  }

  #accept(identity: Identity | undefined): void {
    const { services, changes, end, askForToken } = this.#options;
    const { clock } = services;
    const leftMs = (identity?.expiresAtMs ?? Infinity) - clock.wallTimeMs();
    if (!identity?.user || leftMs <= 0)
      return end({ errorName: 'Unauthenticated', reason: 'you are not signed in' });
    const { id, name = '' } = identity.user;
    if (typeof id !== 'string' || id === '' || utf8Length(id) > ID_BYTES_MAX || /\p{Cs}/u.test(id))
      throw new TypeError(
        `authenticate must return a user whose \`id\` is a string of 1 to ${ID_BYTES_MAX} bytes`,
      );
    if (typeof (name ?? '') !== 'string')
      throw new TypeError('the `name` of a user must be a string');
    if (id !== (this.#expectedId ??= id))
      return end({
        errorName: 'OtherUser',
        reason: 'another user is signed in than the page expects',
      });
    this.close();
    if (leftMs !== Infinity) {
      const aheadMs = Math.min(leftMs / 2, RENEW_AHEAD_MS_MAX);
      const expire = (): void =>
        end({ errorName: 'Unauthenticated', reason: 'the token has expired' });
      this.#timer = clock.setTimeout(() => {
        this.#timer = clock.setTimeout(expire, aheadMs);
        askForToken();
      }, leftMs - aheadMs);
    }
    [this.#user, this.#isAsking] = [identity.user, false];
    changes.notify();
  }
}

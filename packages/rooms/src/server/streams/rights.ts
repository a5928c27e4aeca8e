/** Who has sent a request, and what the app's rules let that user do. */
import type { MatchedRules, NewStream, StreamRules, User } from '../../app/rules.ts';
import type { RecheckOptions } from '../rechecks/api.ts';
import { authorizeMessage } from '../admission/authorize-message.ts';
import type { Sender } from '../admission/authorize-write.ts';
import type { Services } from '../services.ts';
import type { Allowance } from '../users/allowance.ts';
import { authenticate, whyRefused, whyUnreadable } from '../users/rule-evaluator.ts';
import { Late } from '../waiting.ts';
import { StreamError, type VisitOptions } from './api.ts';
import type { StreamProblem } from '../../wire/stream-problem.ts';

const PROBLEMS: Readonly<Record<string, StreamProblem>> = {
  NotAllowed: 'NotAllowed',
  RecordTooLarge: 'TooLarge',
  QuotaExceeded: 'TooLarge',
};
/** Of the requests that wait for their turn with `authenticate`. Anybody can send them. */
const STRANGERS_MAX = 2048;

type Action = Exclude<keyof StreamRules<User, never>, 'cache'>;

export class Rights {
  readonly services: Services;
  /** When the token ends, or the rules have to be asked again. */
  validUntilMs = -Infinity;
  readonly #topic: string;
  readonly #room: string;
  readonly #identify: VisitOptions['identify'];
  #user: User | undefined;
  #version = 0;
  /** These end the reservations of the request's messages in the quotas. */
  readonly #releases: (() => void)[] = [];

  constructor(services: Services, { topic, room, identify }: VisitOptions) {
    this.services = services;
    this.#topic = topic;
    this.#room = room;
    this.#identify = identify;
  }

  get userId(): string {
    return this.#user!.id;
  }

  get areKnown(): boolean {
    return this.services.clock.wallTimeMs() < this.validUntilMs;
  }

  end(): void {
    for (const release of this.#releases.splice(0)) release();
  }

  /** Returns whether this concerns the request. */
  recheck({ user, room = this.#room }: RecheckOptions): boolean {
    const isOther = user !== undefined && this.#user !== undefined && user !== this.#user.id;
    if (isOther || room !== this.#room) return false;
    this.validUntilMs = -Infinity;
    this.#version++;
    return true;
  }

  /** Asks `authenticate` and the read rule. `onUser` comes between the two. */
  async check(onUser?: (id: string) => void): Promise<MatchedRules> {
    const { app, clock } = this.services;
    const version = this.#version;
    const identity = await this.#identity();
    const { user, expiresAtMs = Infinity } = identity ?? {};
    const nowMs = clock.wallTimeMs();
    if (!user || expiresAtMs <= nowMs || user.id !== (this.#user ?? user).id)
      throw new StreamError('Unauthenticated', 'you are not signed in');
    this.#user = user;
    onUser?.(user.id);
    const rules = await this.toRead(this.#room);
    if (version === this.#version)
      this.validUntilMs = Math.min(expiresAtMs, clock.wallTimeMs() + app.limits.recheckIntervalMs);
    return rules;
  }

  /** Known after `check`. */
  user(): User {
    return this.#user!;
  }

  /** Each of these rejects unless the user may. */
  async toRead(room: string): Promise<MatchedRules> {
    const reason = await whyUnreadable({ services: this.services, who: this.userId }, this, room);
    if (reason !== undefined) throw new StreamError('NotAllowed', reason);
    const rules = this.services.app.rulesOf(room)!;
    if (rules.streams === undefined)
      throw new StreamError(
        'NotAllowed',
        'the app has not opened this room over HTTP: its pattern needs `streams`',
      );
    return rules;
  }

  async to(
    action: Action,
    room: string,
    settings?: Omit<NewStream<never>, 'room' | 'params' | 'topic'>,
  ): Promise<void> {
    const { params, streams } = this.services.app.rulesOf(room)!;
    const subject = { ...settings!, room, params, topic: this.#topic };
    const rule = streams?.[action];
    const usualReason = `you may not ${action} this stream`;
    const reason =
      rule === undefined
        ? usualReason
        : await whyRefused(
            { services: this.services, who: this.userId },
            {
              kind: 'stream',
              rule,
              user: this.#user!,
              subject,
              room,
              usualReason,
            },
          );
    if (reason !== undefined) throw new StreamError('NotAllowed', reason);
  }

  async toWrite(
    messages: readonly Uint8Array[],
    version: number | undefined,
    allowance: Allowance,
  ): Promise<void> {
    const { services } = this;
    const sender: Sender = {
      ...{ services, allowance, who: this.userId, user: () => this.user() },
      onReserved: (release) => this.#releases.push(release),
    };
    const destination = { topic: this.#topic, room: this.#room, version };
    for (const value of messages) {
      const decision = await authorizeMessage(sender, destination, value);
      if ('reason' in decision)
        throw new StreamError(PROBLEMS[decision.errorName] ?? 'Invalid', decision.reason);
    }
  }

  async #identity(): ReturnType<VisitOptions['identify']> {
    const { app, ruleCalls } = this.services;
    if (ruleCalls.waitingFor(app.authenticate) >= STRANGERS_MAX)
      throw new StreamError('Unavailable', 'too many clients are signing in');
    const caller = { services: this.services, who: this.#user?.id ?? this };
    try {
      return await authenticate(caller, this.#identify);
    } catch (error) {
      if (!(error instanceof Late)) throw error;
      this.services.warnings.warn('authenticate has failed', { error });
      throw new StreamError('Unavailable', 'the server cannot check who you are now');
    }
  }
}

/** Remembers the last refusals of each user for operators, and counts and logs them. */
import type { Clock, Logger } from '@odradek/ports';
import type { Activity } from '../../operator/activity-report.ts';
import type { Refusal } from '../../operator/user-report.ts';
import type { Counters } from './counters.ts';

const REFUSALS_PER_USER = 20;
const REFUSALS_MAX = 4000;
const SIGN_INS_MAX = 500;
const TEXT_LENGTH_MAX = 300;

export type NewRefusal = Omit<Refusal, 'atMs' | 'count'>;

/** Returns a copy, because a slice would keep the whole text in memory. */
const shortened = (text: string): string =>
  JSON.parse(
    JSON.stringify(text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text),
  ) as string;

const isSame = (one: NewRefusal, other: NewRefusal): boolean =>
  one.action === other.action &&
  one.room === other.room &&
  one.topic === other.topic &&
  one.subject === other.subject &&
  one.errorName === other.errorName &&
  one.reason === other.reason;

/** When it is full, it forgets the user whose last refusal is the oldest. */
class History {
  readonly #byUser = new Map<string, readonly Refusal[]>();
  #free: number;

  constructor(size: number) {
    this.#free = size;
  }

  of(user: string): readonly Refusal[] {
    return this.#byUser.get(user) ?? [];
  }

  all(): Activity['refusals'] {
    return [...this.#byUser].flatMap(([user, list]) => list.map((it) => ({ ...it, user })));
  }

  add(user: string, refusal: NewRefusal, atMs: number): void {
    const before = this.of(user);
    const same = before.find((it) => isSame(it, refusal));
    const latest = { ...refusal, atMs, count: (same?.count ?? 0) + 1 };
    const after = [latest, ...before.filter((it) => it !== same)].slice(0, REFUSALS_PER_USER);
    this.#byUser.delete(user);
    this.#byUser.set(user, after);
    this.#free -= after.length - before.length;
    if (this.#free >= 0) return;
    const [oldest, forgotten] = this.#byUser.entries().next().value!;
    this.#byUser.delete(oldest);
    this.#free += forgotten.length;
  }
}

export class Refusals {
  readonly #ofUsers = new History(REFUSALS_MAX);
  /** Anybody can claim any id, and must not push the others out. */
  readonly #ofSignIns = new History(SIGN_INS_MAX);
  readonly #counters: Counters;
  readonly #clock: Clock;
  readonly #logger: Logger;

  constructor(counters: Counters, clock: Clock, logger: Logger) {
    this.#counters = counters;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** @param userId - for a sign-in, whom the page has expected, if anybody */
  note(
    userId: string | undefined,
    { action, room, topic, subject, errorName, reason }: NewRefusal,
  ): void {
    const user = userId && shortened(userId);
    const refusal: NewRefusal = {
      action,
      ...(room !== undefined && { room: shortened(room) }),
      ...(topic !== undefined && { topic: shortened(topic) }),
      ...(subject !== undefined && { subject: shortened(subject) }),
      errorName,
      reason: shortened(reason),
    };
    this.#counters.refusals.add(action);
    this.#logger.debug('a user was refused', { user, ...refusal });
    const history = action === 'sign-in' ? this.#ofSignIns : this.#ofUsers;
    if (user !== undefined) history.add(user, refusal, this.#clock.wallTimeMs());
  }

  /** Leaves out the sign-ins, with which strangers could fill an operator's list. */
  ofKnownUsers(): Activity['refusals'] {
    return this.#ofUsers.all();
  }

  of(user: string): readonly Refusal[] {
    return [...this.#ofUsers.of(user), ...this.#ofSignIns.of(user)];
  }
}

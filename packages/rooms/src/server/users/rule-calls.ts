/**
 * Limits how many calls of the app's code run at once, because behind most of them is the app's database. Each function
 * has turns of its own, so one that hangs holds up no other, and one that answers at once never waits.
 */
import type { Clock } from '@odradek/ports';
import type { Limits } from '../../app/limits.ts';
import type { Counters, RuleCounters, RuleKind } from '../monitoring/counters.ts';
import { isThenable } from '../waiting.ts';
import { Turns } from './turns.ts';

const USER_SHARE = 1 / 4;
/** After so many timeouts a call is taken never to answer, and gives up its turn. */
const TIMEOUTS_MAX = 12;

/** The call has left the line before it was made. */
export class Withdrawn extends Error {}

/** A call that runs, or waits for its turn. */
export class Call<T> {
  readonly answer: Promise<T>;
  /** Has no effect once the call runs. */
  readonly withdraw: () => void;

  constructor(answer: Promise<T>, withdraw: () => void) {
    this.answer = answer;
    this.withdraw = withdraw;
    // It may fail while nobody waits for it.
    answer.catch(() => {});
  }
}

export class RuleCalls {
  readonly #limits: Limits;
  readonly #clock: Clock;
  readonly #counters: Counters;
  readonly #turns = new Map<object, Turns>();
  /** Oldest first. */
  readonly #running = new Set<{ readonly startMs: number; fail(error: Error): void }>();

  constructor(limits: Limits, clock: Clock, counters: Counters) {
    this.#counters = counters;
    this.#limits = limits;
    this.#clock = clock;
  }

  waitingFor(rule: object): number {
    return this.#turns.get(rule)?.waitingCount ?? 0;
  }

  /** `invoke` calls `rule`. Returns its result if that is no promise, and throws if it throws at once. */
  start<T>(
    kind: RuleKind,
    rule: object,
    who: unknown,
    invoke: () => T | PromiseLike<T>,
  ): T | Call<T> {
    const counters = this.#counters.rules[kind];
    let turns = this.#turns.get(rule);
    if (turns !== undefined && !turns.isFreeFor(who))
      return this.#call(turns, who, invoke, counters);
    const result = this.#invoke(invoke, counters);
    if (!isThenable(result)) return result;
    const count = Math.floor(this.#limits.ruleCalls);
    this.#turns.set(rule, (turns ??= new Turns(count, Math.ceil(USER_SHARE * count))));
    return this.#call(turns, who, () => result, counters);
  }

  /** Whoever has waited in vain calls this, so it needs no timer. */
  giveUpOld(): void {
    const ageMsMax = TIMEOUTS_MAX * this.#limits.ruleTimeoutMs;
    const nowMs = this.#clock.monotonicMs();
    for (const { startMs, fail } of this.#running) {
      if (nowMs - startMs < ageMsMax) return;
      fail(new Error(`no answer within ${ageMsMax} ms`));
    }
  }

  /** Reading the clock allocates. So while calls answer at once, only the first in each millisecond is timed. */
  #invoke<T>(invoke: () => T | PromiseLike<T>, ofRule: RuleCounters): T | PromiseLike<T> {
    const counters = this.#counters;
    const isTimed = ofRule.timedAt !== counters.stamp;
    if (isTimed) counters.noteTime(this.#clock.monotonicMs());
    const began = (ofRule.timedAt = counters.stamp);
    try {
      const result = invoke();
      if (!isThenable(result)) ofRule.durations.add(isTimed ? counters.ageMs(began) : 0);
      return result;
    } catch (error) {
      ofRule.failures.add('Error');
      throw error;
    }
  }

  #call<T>(
    turns: Turns,
    who: unknown,
    invoke: () => T | PromiseLike<T>,
    counters: RuleCounters,
  ): Call<T> {
    const askedMs = this.#clock.monotonicMs();
    let withdraw!: () => void;
    const answer = new Promise<T>((resolve, reject) => {
      const leave = turns.take(who, () => {
        const end = (hasFailed: boolean): void => {
          if (!this.#running.delete(running)) return;
          counters.durations.add(this.#clock.monotonicMs() - askedMs);
          if (hasFailed) counters.failures.add('Error');
          turns.give(who);
        };
        const fail = (error: unknown): void => (reject(error), end(true));
        const running = { startMs: this.#clock.monotonicMs(), fail };
        this.#running.add(running);
        new Promise<T>((done) => done(invoke())).then(
          (value) => (resolve(value), end(false)),
          fail,
        );
      });
      withdraw = () => (leave() ? reject(new Withdrawn()) : undefined);
    });
    return new Call(answer, withdraw);
  }
}

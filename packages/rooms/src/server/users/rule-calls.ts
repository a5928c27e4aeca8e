/**
 * Limits how many calls of the app's code run at once, because behind most of them is the app's database. Each function
 * has turns of its own, so one that hangs holds up no other, and one that answers at once never waits.
 */
import type { Clock } from '@odradek/ports';
import type { Limits } from '../../app/limits.ts';
import type { RuleHealth } from '../failure-policy.ts';
import { LateInLine } from '../log/writes/write.ts';
import type { Counters, RuleCounters, RuleKind } from '../monitoring/counters.ts';
import { Late, isThenable } from '../waiting.ts';
import { Turns } from './turns.ts';

const USER_SHARE = 1 / 4;
/** After so many timeouts a call is taken never to answer, and gives up its turn. */
const TIMEOUTS_MAX = 12;
/** A call that is still open after so many microtasks waits for something outside the process. */
const IMMEDIATE_TICKS = 16;

/** The call has left the line before it was made. */
export class Withdrawn extends Error {}

/** A call that runs, or waits for its turn. */
export class Call<T> {
  readonly answer: Promise<T>;
  /** Has no effect once the call runs. */
  readonly withdraw: () => void;
  /** Undefined once it has settled. A reaction on `answer` for each wait could not be removed after a timeout. */
  #waiters: readonly (() => void)[] | undefined = [];
  readonly #wasInLine: boolean;

  constructor(answer: Promise<T>, withdraw: () => void, wasInLine: boolean) {
    this.#wasInLine = wasInLine;
    this.answer = answer;
    this.withdraw = withdraw;
    const settle = this.#settle.bind(this);
    answer.then(settle, settle);
  }

  /** Rejects with `Late` after `timeoutMs`. */
  within(clock: Clock, timeoutMs: number): Promise<T> {
    if (this.#waiters === undefined) return this.answer;
    return new Promise((resolve, reject) => {
      const wake = (): void => (clock.clearTimeout(timer), resolve(this.answer));
      const timer = clock.setTimeout(() => {
        this.#waiters = this.#waiters?.filter((it) => it !== wake);
        reject(new (this.#wasInLine ? LateInLine : Late)(`no answer within ${timeoutMs} ms`));
      }, timeoutMs);
      this.#waiters = this.#waiters!.concat(wake);
    });
  }

  #settle(): void {
    for (const wake of this.#waiters!) wake();
    this.#waiters = undefined;
  }
}

interface RuleState extends RuleHealth {
  /** Undefined until the rule has returned a promise. */
  turns: Turns | undefined;
}

interface Running {
  readonly startMs: number;
  hasWaited: boolean;
  fail(error: Error): void;
}

export class RuleCalls {
  readonly #limits: Limits;
  readonly #clock: Clock;
  readonly #counters: Counters;
  readonly #rules = new Map<object, RuleState>();
  /** Oldest first. */
  readonly #running = new Set<Running>();

  constructor(limits: Limits, clock: Clock, counters: Counters) {
    this.#counters = counters;
    this.#limits = limits;
    this.#clock = clock;
  }

  waitingFor(rule: object): number {
    return this.#rules.get(rule)?.turns?.waitingCount ?? 0;
  }

  /** Only for a rule about writes that has been called. */
  healthOf(rule: object): RuleHealth {
    return this.#rules.get(rule)!;
  }

  /** `invoke` calls `rule`. Returns its result if that is no promise, and throws if it throws at once. */
  start<T>(
    kind: RuleKind,
    rule: object,
    who: unknown,
    invoke: () => T | PromiseLike<T>,
  ): T | Call<T> {
    const counters = this.#counters.rules[kind];
    let state = this.#rules.get(rule);
    if (state === undefined)
      this.#rules.set(rule, (state = { turns: undefined, hasWaited: false, answerCount: 0 }));
    if (state.turns?.isFreeFor(who) === false) return this.#call(state, who, invoke, counters);
    const result = this.#invoke(invoke, counters);
    if (!isThenable(result)) {
      if (!state.hasWaited) state.answerCount++;
      return result;
    }
    const count = Math.floor(this.#limits.ruleCalls);
    state.turns ??= new Turns(count, Math.ceil(USER_SHARE * count));
    return this.#call(state, who, () => result, counters);
  }

  /** Whoever has waited in vain calls this, so it needs no timer. */
  giveUpOld(): void {
    const ageMsMax = TIMEOUTS_MAX * this.#limits.ruleTimeoutMs;
    const nowMs = this.#clock.monotonicMs();
    for (const { startMs, fail } of this.#running) {
      if (nowMs - startMs < ageMsMax) return;
      fail(Object.assign(new Error(`no answer within ${ageMsMax} ms`), { retriable: true }));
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

  async #noteWaiting(state: RuleState, running: Running): Promise<void> {
    for (let tick = 0; tick < IMMEDIATE_TICKS; tick++) {
      await undefined;
      if (!this.#running.has(running)) return;
    }
    state.hasWaited = running.hasWaited = true;
  }

  #call<T>(
    state: RuleState,
    who: unknown,
    invoke: () => T | PromiseLike<T>,
    counters: RuleCounters,
  ): Call<T> {
    const turns = state.turns!;
    const wasInLine = !turns.isFreeFor(who);
    const askedMs = this.#clock.monotonicMs();
    let withdraw!: () => void;
    const answer = new Promise<T>((resolve, reject) => {
      const leave = turns.take(who, () => {
        const end = (hasFailed: boolean): void => {
          if (!this.#running.delete(running)) return;
          counters.durations.add(this.#clock.monotonicMs() - askedMs);
          if (hasFailed) counters.failures.add('Error');
          else if (running.hasWaited || !state.hasWaited) state.answerCount++;
          turns.give(who);
        };
        const fail = (error: unknown): void => (reject(error), end(true));
        const running = { startMs: this.#clock.monotonicMs(), hasWaited: false, fail };
        this.#running.add(running);
        new Promise<T>((done) => done(invoke())).then(
          (value) => (resolve(value), end(false)),
          fail,
        );
        if (counters === this.#counters.rules.write) void this.#noteWaiting(state, running);
      });
      withdraw = () => (leave() ? reject(new Withdrawn()) : undefined);
    });
    return new Call(answer, withdraw, wasInLine);
  }
}

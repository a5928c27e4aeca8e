/**
 * Limits how many calls of the app's code run at once, because behind most of them is the app's database. Each function
 * has turns of its own, so one that hangs holds up no other, and one that answers at once never waits.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import type { Limits } from '../../app/limits.ts';
import type { RuleHealth } from '../failure-policy.ts';
import { LateInLine } from '../log/writes/write.ts';
import type { Counters, RuleCounters, RuleKind } from '../monitoring/counters.ts';
import { Queue } from '../queue.ts';
import { Late, SETTLED, isThenable } from '../waiting.ts';
import { Turns } from './turns.ts';

const USER_SHARE = 1 / 4;
/** After so many timeouts a call is taken never to answer, and gives up its turn. */
const TIMEOUTS_MAX = 12;
/** A call that is still open after so many microtasks waits for something outside the process. */
const IMMEDIATE_TICKS = 16;

/** The call has left the line before it was made. */
export class Withdrawn extends Error {}

/** Whoever needs answers of the app's code about one thing, such as a page's room or a write. It waits for one at a time. */
export interface Caller {
  /** Whose turns the calls take. */
  readonly who: unknown;
  /** The calls whose answers it has not taken yet. A function that answers at once never gets here. */
  openCalls?: readonly Call[] | undefined;
  /** A call has answered after its timeout. Without this, nobody asks a second time, and so a late call is forgotten. */
  onLateAnswer?: (() => void) | undefined;
}

export interface Invocation {
  readonly kind: RuleKind;
  /** The app's function. */
  readonly rule: object;
  /** What else the answer depends on. A late answer serves only the same question. */
  readonly about?: unknown;
}

interface RuleState extends RuleHealth {
  /** Undefined until the rule has returned a promise. */
  turns: Turns | undefined;
}

interface Waiter {
  resolve(value: unknown): void;
  reject(error: unknown): void;
  timer: TimerHandle | undefined;
}

/** No call that is open answers a later question. Those that wait for their turn are never made. */
export function forgetCalls(caller: Caller | undefined): void {
  if (caller?.openCalls !== undefined) for (const call of caller.openCalls) call.withdraw();
}

/** A call that has returned a promise, or waits for its turn. It outlives its timeout. */
export class Call {
  /** Its neighbours among the running calls. */
  older: Call | undefined;
  newer: Call | undefined;
  readonly invocation: Invocation;
  /** Undefined until it has its turn. */
  startMs: number | undefined;
  readonly #calls: RuleCalls;
  readonly #state: RuleState;
  readonly #caller: Caller;
  readonly #askedMs: number;
  readonly #leaveLine: () => boolean;
  readonly #wasInLine: boolean;
  /** Whether it has outlasted `IMMEDIATE_TICKS`. */
  #hasWaited = false;
  #waiter: Waiter | undefined;
  /** Set if it has ended while nobody waited. */
  #lateOutcome: { readonly hasFailed: boolean; readonly result: unknown } | undefined;

  constructor(
    calls: RuleCalls,
    state: RuleState,
    caller: Caller,
    invocation: Invocation,
    invoke: () => unknown,
  ) {
    this.invocation = invocation;
    this.#calls = calls;
    this.#state = state;
    this.#caller = caller;
    this.#askedMs = calls.clock.monotonicMs();
    caller.openCalls = caller.openCalls === undefined ? [this] : [...caller.openCalls, this];
    this.#leaveLine = state.turns!.take(caller.who, this.#run.bind(this, invoke));
    this.#wasInLine = this.startMs === undefined;
  }

  /** Rejects with `Late` after `ruleTimeoutMs`, or with `Withdrawn`. */
  wait(): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#waiter = { resolve, reject, timer: undefined };
      if (this.#lateOutcome) this.#settle(this.#lateOutcome.hasFailed, this.#lateOutcome.result);
      else if (this.#wasInLine || this.#hasWaited) this.#startTimer();
    });
  }

  /** A call that runs goes on, and whoever waits for it already gets its answer. */
  withdraw(): void {
    this.#close();
    if (this.#leaveLine()) this.#settle(true, new Withdrawn());
  }

  /** Gives up its turn. Only the first outcome counts. */
  end(hasFailed: boolean, result: unknown): void {
    const { running, counters, clock } = this.#calls;
    if (!running.remove(this)) return;
    const { durations, failures } = counters.rules[this.invocation.kind];
    durations.add(clock.monotonicMs() - this.#askedMs);
    if (hasFailed) failures.add('Error');
    else if (this.#hasWaited || !this.#state.hasWaited) this.#state.answerCount++;
    this.#settle(hasFailed, result);
    this.#state.turns!.give(this.#caller.who);
  }

  #run(invoke: () => unknown): void {
    this.startMs = this.#calls.clock.monotonicMs();
    this.#calls.running.push(this);
    promiseOf(invoke).then(this.end.bind(this, false), this.end.bind(this, true));
    this.#watch(IMMEDIATE_TICKS);
  }

  /** A call that answers within a few microtasks, as from a cache, needs no timer. */
  #watch(ticksLeft: number): void {
    if (!this.#calls.running.has(this)) return;
    if (ticksLeft > 0) return void SETTLED.then(this.#watch.bind(this, ticksLeft - 1));
    this.#hasWaited = true;
    if (this.invocation.kind === 'write') this.#state.hasWaited = true;
    this.#startTimer();
  }

  #startTimer(): void {
    const { clock, limits } = this.#calls;
    if (this.#waiter !== undefined)
      this.#waiter.timer ??= clock.setTimeout(() => this.#timeOut(), limits.ruleTimeoutMs);
  }

  #timeOut(): void {
    const { counters, limits } = this.#calls;
    const message = `no answer within ${limits.ruleTimeoutMs} ms`;
    this.#waiter!.reject(this.#wasInLine ? new LateInLine(message) : new Late(message));
    this.#waiter = undefined;
    counters.rules[this.invocation.kind].failures.add('Timeout');
    if (this.#caller.onLateAnswer === undefined) this.withdraw();
    this.#calls.giveUpOld();
  }

  #settle(hasFailed: boolean, result: unknown): void {
    const waiter = this.#waiter;
    if (waiter === undefined) return this.#keep(hasFailed, result);
    this.#waiter = undefined;
    this.#close();
    if (waiter.timer !== undefined) this.#calls.clock.clearTimeout(waiter.timer);
    if (hasFailed) waiter.reject(result);
    else waiter.resolve(result);
  }

  /** A caller that waits for another call would throw that one's answer away if it began anew. */
  #keep(hasFailed: boolean, result: unknown): void {
    this.#lateOutcome = { hasFailed, result };
    const open = this.#caller.openCalls;
    if (open?.includes(this) && open.every((call) => call.#waiter === undefined))
      this.#caller.onLateAnswer?.();
  }

  #close(): void {
    const open = this.#caller.openCalls;
    if (open?.includes(this))
      this.#caller.openCalls = open.length > 1 ? open.filter((call) => call !== this) : undefined;
  }
}

function promiseOf(invoke: () => unknown): Promise<unknown> {
  try {
    return Promise.resolve(invoke());
  } catch (error) {
    return Promise.reject(error);
  }
}

export class RuleCalls {
  readonly limits: Limits;
  readonly clock: Clock;
  readonly counters: Counters;
  readonly running: Queue<Call> = new Queue();
  readonly #rules = new Map<object, RuleState>();

  constructor(limits: Limits, clock: Clock, counters: Counters) {
    this.counters = counters;
    this.limits = limits;
    this.clock = clock;
  }

  waitingFor(rule: object): number {
    return this.#rules.get(rule)?.turns?.waitingCount ?? 0;
  }

  /** Only for a rule about writes that has been called. */
  healthOf(rule: object): RuleHealth {
    return this.#rules.get(rule)!;
  }

  /**
   * Has `invoke` call the app's function in its turn, unless the caller has a late call with the same question. Answers or
   * throws at once if the function does. Otherwise it fails as `Call.wait` does.
   */
  call<Who extends Caller, What extends Invocation, T>(
    caller: Who,
    invocation: What,
    invoke: (caller: Who, invocation: What) => T | PromiseLike<T>,
  ): T | Promise<T> {
    const { rule } = invocation;
    const late = caller.openCalls && lateCallFor(caller.openCalls, invocation);
    if (late !== undefined) return late.wait() as Promise<T>;
    let state = this.#rules.get(rule);
    if (state === undefined)
      this.#rules.set(rule, (state = { turns: undefined, hasWaited: false, answerCount: 0 }));
    let begin: () => unknown;
    if (state.turns?.isFreeFor(caller.who) === false)
      begin = invoke.bind(undefined, caller, invocation);
    else {
      const result = this.#invoke(caller, invocation, invoke);
      if (!isThenable(result)) {
        if (!state.hasWaited) state.answerCount++;
        return result;
      }
      const count = Math.floor(this.limits.ruleCalls);
      state.turns ??= new Turns(count, Math.ceil(USER_SHARE * count));
      begin = () => result;
    }
    return new Call(this, state, caller, invocation, begin).wait() as Promise<T>;
  }

  /** Whoever has waited in vain calls this, so it needs no timer. */
  giveUpOld(): void {
    const ageMsMax = TIMEOUTS_MAX * this.limits.ruleTimeoutMs;
    const nowMs = this.clock.monotonicMs();
    const { running } = this;
    while (running.oldest !== undefined && nowMs - running.oldest.startMs! >= ageMsMax) {
      const error = new Error(`no answer within ${ageMsMax} ms`);
      running.oldest.end(true, Object.assign(error, { retriable: true }));
    }
  }

  /** Reading the clock allocates. So while calls answer at once, only the first in each millisecond is timed. */
  #invoke<Who, What extends Invocation, Result>(
    caller: Who,
    invocation: What,
    invoke: (caller: Who, invocation: What) => Result,
  ): Result {
    const { counters } = this;
    const ofRule: RuleCounters = counters.rules[invocation.kind];
    const isTimed = ofRule.timedAt !== counters.stamp;
    if (isTimed) counters.noteTime(this.clock.monotonicMs());
    const began = (ofRule.timedAt = counters.stamp);
    try {
      const result = invoke(caller, invocation);
      if (!isThenable(result)) ofRule.durations.add(isTimed ? counters.ageMs(began) : 0);
      return result;
    } catch (error) {
      ofRule.failures.add('Error');
      throw error;
    }
  }
}

/** A late call of the same rule with another question is withdrawn. */
function lateCallFor(openCalls: readonly Call[], { rule, about }: Invocation): Call | undefined {
  const call = openCalls.find(({ invocation }) => invocation.rule === rule);
  if (call === undefined || call.invocation.about === about) return call;
  call.withdraw();
  return undefined;
}

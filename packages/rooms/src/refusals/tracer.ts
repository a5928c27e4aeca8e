/** Finds out which asynchronous call makes a refusal. It costs nothing while no call has asked for that. */
import { callers } from '@odradek/client/callers';
import type { AsyncContext, Clock } from '@odradek/ports';
import type { Refusal } from '../app/refusal.ts';
import { grace } from './grace.ts';
import { REFUSALS_MAX, addClaimant, claimants, strayCount } from './ledger.ts';

/** For so many microtasks a run can be kept alone. They take less than a millisecond. */
const ALONE_TICKS = 10_000;
/** A run that hangs must not keep tracing on for ever. */
const TRACE_MS_MAX = 60_000;

/** One run of a function. */
export interface Trace {
  /** Whether tracing stays on until it ends. Otherwise the run is traced only while another one needs that. */
  isComplete: boolean;
  /** What it has made after its synchronous part. */
  readonly refusals: Refusal[];
  isOpen: boolean;
  /** The strays from this count on may be its own, however old they are. */
  doubtFrom: number;
}

export interface Contexts {
  readonly context: AsyncContext<Trace>;
  /** False if the context is often lost, so that a refusal outside of it may still be that of a traced run. */
  readonly isReliable: boolean;
  /** It can still take a run whose synchronous part is over. It may be the same as `context`. */
  readonly lateContext: AsyncContext<Trace>;
}

/** A module that a rule imports runs in the rule's context. Its `const NO = refuse(…)` is no decision of the rule. */
function isInModuleBody(): boolean {
  return (
    callers()?.some(
      ({ place, isAwaiting }) => !isAwaiting && place.startsWith('node:internal/modules/'),
    ) ?? false
  );
}

export class Tracer {
  readonly hasContext: boolean;
  readonly #contexts: Contexts | undefined;
  readonly #clock: Clock;
  /** The open traces that are complete, with the times of their beginning. The oldest is first. The turns of rules keep them few. */
  readonly #open: { readonly trace: Trace; readonly startMs: number }[] = [];
  #alone: Trace | undefined;
  /** The strays below this count were made in an earlier turn of the event loop, or long ago in this one. */
  #oldStrayCount = 0;
  /** Whether a run has been adopted since tracing was last off. */
  #hasAdopted = false;

  constructor(clock: Clock, contexts: Contexts | undefined) {
    this.#clock = clock;
    this.#contexts = contexts;
    this.hasContext = contexts !== undefined;
  }

  /** Whether the running code is known to belong to an open run. */
  get isInRun(): boolean {
    return this.#current()?.isOpen ?? false;
  }

  /**
   * Undefined if the run is not traced. While any is, all new ones are: then their refusals cast no doubt on others,
   * and they do not inherit the context of a run that has caused them.
   */
  begin(isComplete: boolean): Trace | undefined {
    if (this.#open.length > 0) this.#giveUpOld();
    if (!isComplete && this.#open.length === 0) return undefined;
    this.#alone = undefined;
    const trace: Trace = { isComplete, refusals: [], isOpen: true, doubtFrom: Infinity };
    if (isComplete) this.complete(trace);
    return trace;
  }

  /** Keeps tracing on until this run ends. */
  complete(trace: Trace): void {
    trace.isComplete = true;
    if (this.#open.length === 0) addClaimant(this.#claim);
    this.#open.push({ trace, startMs: this.#clock.monotonicMs() });
  }

  /** Traces the rest of a run that began without a trace. Await the returned promise in place of `answer`. */
  adopt<Result>(answer: PromiseLike<Result>): { trace: Trace; answer: PromiseLike<Result> } {
    const trace: Trace = { isComplete: true, refusals: [], isOpen: true, doubtFrom: 0 };
    this.complete(trace);
    this.#hasAdopted = true;
    return { trace, answer: this.#contexts?.lateContext.run(trace, () => answer) ?? answer };
  }

  run<Result>(trace: Trace, work: () => Result): Result {
    return this.#contexts ? this.#contexts.context.run(trace, work) : work();
  }

  /**
   * For a run that a timer has just begun. No other timer or I/O is handled while there are microtasks, so until then
   * all code that runs follows from this run.
   */
  async keepAlone(trace: Trace): Promise<void> {
    if (this.#contexts?.isReliable) return;
    this.#alone = trace;
    for (let tick = 0; tick < ALONE_TICKS && this.#alone === trace; tick++) await undefined;
    if (this.#alone === trace) this.#alone = undefined;
  }

  /** Takes `strayCount` from the beginning of the run. Returns the count from which on strays may be the run's own. */
  end(trace: Trace, straysBefore: number): number {
    if (this.#alone === trace) this.#alone = undefined;
    trace.isOpen = false;
    if (!trace.isComplete) return straysBefore;
    this.#release(trace);
    return Math.max(straysBefore, Math.min(this.#oldStrayCount, trace.doubtFrom));
  }

  #release(trace: Trace): void {
    const at = this.#open.findIndex((open) => open.trace === trace);
    if (at >= 0) this.#open.splice(at, 1);
    if (this.#open.length > 0) return;
    claimants().delete(this.#claim);
    this.#contexts?.context.rest();
    this.#hasAdopted = false;
  }

  #giveUpOld(): void {
    const nowMs = this.#clock.monotonicMs();
    while (this.#open.length > 0) {
      const { trace, startMs } = this.#open[0]!;
      if (nowMs - startMs < TRACE_MS_MAX) return;
      trace.isComplete = false;
      this.#release(trace);
    }
  }

  #current(): Trace | undefined {
    const trace = this.#contexts?.context.current();
    if (trace?.isOpen) return trace;
    return (this.#hasAdopted ? this.#contexts?.lateContext.current() : undefined) ?? this.#alone;
  }

  readonly #claim = (refusal: Refusal): boolean => {
    this.#giveUpOld();
    const trace = this.#current();
    if (trace?.isOpen && trace.refusals.length < REFUSALS_MAX) {
      if (!isInModuleBody()) trace.refusals.push(refusal);
      return true;
    }
    if (this.#contexts?.context.watch) void this.#ageStray(this.#contexts.context);
    return false;
  };

  /**
   * Even a reliable context is lost in the callback of a pooled connection. But such a callback lets its run continue or
   * end, so the stray casts doubt only on the runs that do so at once.
   */
  async #ageStray(context: AsyncContext<Trace>): Promise<void> {
    const position = strayCount();
    const stopWatching = context.watch!((trace) => {
      trace.doubtFrom = Math.min(trace.doubtFrom, position);
    });
    // The ledger counts the new stray after its claimants have declined it.
    await undefined;
    const count = strayCount();
    await grace();
    stopWatching();
    this.#oldStrayCount = count;
  }
}

/** Finds out which asynchronous call makes a refusal. It costs nothing while no call has asked for that. */
import { callers } from '@odradek/client/callers';
import type { AsyncContext, Clock } from '@odradek/ports';
import type { Refusal } from '../app/refusal.ts';
import { grace } from './grace.ts';
import { REFUSALS_MAX, claimants, strayCount } from './ledger.ts';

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
}

export interface Contexts {
  readonly context: AsyncContext<Trace>;
  /** False if the context is often lost, so that a refusal outside of it may still be that of a traced run. */
  readonly isReliable: boolean;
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
  readonly #contexts: Contexts | undefined;
  readonly #clock: Clock;
  /** The open traces that are complete, with the times of their beginning. The oldest is first. */
  readonly #open = new Map<Trace, number>();
  #alone: Trace | undefined;
  /** The strays below this count were made in an earlier turn of the event loop, or long ago in this one. */
  #oldStrayCount = 0;

  constructor(clock: Clock, contexts: Contexts | undefined) {
    this.#clock = clock;
    this.#contexts = contexts;
  }

  get hasContext(): boolean {
    return this.#contexts !== undefined;
  }

  /**
   * Undefined if the run is not traced. While any is, all new ones are: then their refusals cast no doubt on others,
   * and they do not inherit the context of a run that has caused them.
   */
  begin(isComplete: boolean): Trace | undefined {
    if (this.#open.size > 0) this.#giveUpOld();
    if (!isComplete && this.#open.size === 0) return undefined;
    this.#alone = undefined;
    const trace: Trace = { isComplete, refusals: [], isOpen: true };
    if (isComplete) {
      this.#open.set(trace, this.#clock.monotonicMs());
      claimants().add(this.#claim);
    }
    return trace;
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
    // Even a reliable context is lost in the callback of a pooled connection. Such a callback also ends the run.
    return this.#contexts?.isReliable ? Math.max(straysBefore, this.#oldStrayCount) : straysBefore;
  }

  #release(trace: Trace): void {
    this.#open.delete(trace);
    if (this.#open.size > 0) return;
    claimants().delete(this.#claim);
    this.#contexts?.context.rest();
  }

  #giveUpOld(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [trace, startMs] of this.#open) {
      if (nowMs - startMs < TRACE_MS_MAX) return;
      trace.isComplete = false;
      this.#release(trace);
    }
  }

  readonly #claim = (refusal: Refusal): boolean => {
    this.#giveUpOld();
    const trace = this.#contexts?.context.current() ?? this.#alone;
    if (trace?.isOpen && trace.refusals.length < REFUSALS_MAX) {
      if (!isInModuleBody()) trace.refusals.push(refusal);
      return true;
    }
    if (this.#contexts?.isReliable) void this.#ageStrays();
    return false;
  };

  async #ageStrays(): Promise<void> {
    // The ledger counts the new stray after its claimants have declined it.
    await undefined;
    const count = strayCount();
    await grace();
    this.#oldStrayCount = count;
  }
}

/**
 * Refuses a call of the app's code that has called `refuse(…)` and dropped the result, as in `if (isGuest) refuse('no')`.
 *
 * A refusal in the synchronous part of a call is known to be its own. The tracer attributes later ones, which costs time,
 * so a function that has always answered at once begins without it. If a refusal was dropped during a run and its maker is
 * unknown, the answer is in doubt, and the call runs again. Rules and mutations may run several times anyway.
 */
import { isThenable, type MaybePromise } from '@odradek/client/maybe-promise';
import type { Clock } from '@odradek/ports';
import { reasonIn, type Refusal } from '../app/refusal.ts';
import { grace } from './grace.ts';
import { beginCollecting, endCollecting, isDropped, strayCount, straysSince } from './ledger.ts';
import { Tracer, type Contexts, type Trace } from './tracer.ts';

const RUNS_MAX = 4;

/** All runs of a call were in doubt. It is neither allowed nor refused, and waits as in an outage. */
export class RefusalInDoubt extends Error {
  override readonly name = 'RefusalInDoubt';
  readonly retriable = true;

  constructor(reason: string | undefined) {
    const call = reason === undefined ? 'refuse(…)' : `refuse(${JSON.stringify(reason)})`;
    super(
      `${call} was called without \`return\` whenever this call ran, and it is unknown by whom. In a rule or a mutation, write \`return refuse(…)\`.`,
    );
  }
}

/** The verdict on a call whose function has made a refusal, and has not returned it. */
export class DroppedRefusal implements Refusal {
  readonly refused: string;

  constructor(refusal: Refusal) {
    this.refused = refusal.refused;
  }
}

/** Times in which no asynchronous run begins. */
export interface Pauses {
  /** It resolves at the end of the pause. Undefined between pauses. */
  readonly current: Promise<void> | undefined;
}

export interface GuardOptions {
  readonly clock: Clock;
  readonly contexts?: Contexts | undefined;
  /** It is called once for each function. */
  onDropped?(subject: object, reason: string): void;
  readonly pauses?: Pauses | undefined;
  /** It is called before each `RefusalInDoubt`, with the time that the repeated runs of the call have taken. */
  onDoubt?(doubtedMs: number): void;
}

/** Whether a result is a refusal that the function has returned. */
type Refuses<T> = (result: T) => boolean;

interface GuardedCall<T> {
  readonly subject: object;
  readonly work: () => T | PromiseLike<T>;
  readonly refuses: Refuses<T>;
  readonly repeat: Repeat | undefined;
}

/** A run that follows one in doubt. */
interface Repeat {
  readonly runNumber: number;
  /** When the first run ended. */
  readonly sinceMs: number;
}

/** A run whose synchronous part is over. */
interface Begun {
  readonly trace: Trace;
  readonly straysBefore: number;
  readonly collected: readonly Refusal[] | undefined;
}

type Outcome<T> = { readonly result: T } | { readonly error: unknown };

/** The refusals that were made during one run. */
interface Evidence {
  readonly own: readonly Refusal[];
  /** They may be the run's own. Undefined if they are too many to be known. */
  readonly doubtful: readonly Refusal[] | undefined;
}

const isRefusal = (result: unknown): boolean => reasonIn(result) !== undefined;

/** `throw refuse(…)` refuses, too. */
function thrownIn(outcome: Outcome<unknown>): DroppedRefusal | undefined {
  if (!('error' in outcome) || outcome.error instanceof Error) return undefined;
  return isRefusal(outcome.error) ? new DroppedRefusal(outcome.error as Refusal) : undefined;
}

function resultOf<T>(outcome: Outcome<T>): T {
  if ('error' in outcome) throw outcome.error;
  return outcome.result;
}

export class RefusalGuard {
  readonly #options: GuardOptions;
  readonly #tracer: Tracer;
  readonly #reported = new WeakSet<object>();
  /** For each function that has been called, whether it has ever returned a promise. */
  readonly #isAsynchronous = new WeakMap<object, boolean>();

  constructor(options: GuardOptions) {
    this.#options = options;
    this.#tracer = new Tracer(options.clock, options.contexts);
  }

  /**
   * Returns what `work` returns, at once if that is no promise, or else a `DroppedRefusal`. Fails as `work` does, or with
   * `RefusalInDoubt`.
   *
   * @param subject - the rule or the mutation
   * @param work - calls it, and may be repeated
   * @param input - is passed to `work`, which spares the caller a closure
   */
  call<T, Input = void>(
    subject: object,
    work: (input: Input) => T | PromiseLike<T>,
    refuses: Refuses<T> = isRefusal,
    input?: Input,
  ): MaybePromise<T | DroppedRefusal> {
    return this.#run(subject, work, input!, refuses, undefined);
  }

  #run<T, Input>(
    subject: object,
    work: (input: Input) => T | PromiseLike<T>,
    input: Input,
    refuses: Refuses<T>,
    repeat: Repeat | undefined,
  ): MaybePromise<T | DroppedRefusal> {
    const tracer = this.#tracer;
    const isAsynchronous = this.#isAsynchronous.get(subject);
    const pause = isAsynchronous ? this.#options.pauses?.current : undefined;
    // A pause waits for the open calls, so it must not hold up what they wait for.
    if (pause && !tracer.isInRun)
      return this.#runAfterTimer(
        { subject, work: work.bind(undefined, input), refuses, repeat },
        pause,
      );
    // The first run must be traced, too. A second run would not show a refusal whose maker has cached its result.
    const trace = tracer.begin(
      repeat !== undefined || (tracer.hasContext && isAsynchronous !== false),
    );
    const straysBefore = strayCount();
    if (repeat) void tracer.keepAlone(trace!);
    const outer = beginCollecting();
    let answer: T | PromiseLike<T> | undefined;
    let failure: Outcome<T> | undefined;
    try {
      answer = trace ? tracer.run(trace, work.bind(undefined, input)) : work(input);
    } catch (error) {
      failure = { error };
    }
    const collected = endCollecting(outer);
    if (isThenable(answer)) {
      if (!isAsynchronous) this.#isAsynchronous.set(subject, true);
      const call = { subject, work: work.bind(undefined, input), refuses, repeat };
      if (!trace) {
        const late = tracer.adopt(answer as PromiseLike<T>);
        return this.#await(call, late.answer, { trace: late.trace, straysBefore, collected });
      }
      if (!trace.isComplete) tracer.complete(trace);
      return this.#await(call, answer as PromiseLike<T>, { trace, straysBefore, collected });
    }
    if (isAsynchronous === undefined) this.#isAsynchronous.set(subject, false);
    if (trace) tracer.end(trace, straysBefore);
    if (!failure && (!collected || refuses(answer as T))) return answer as T;
    const outcome = failure ?? { result: answer as T };
    const dropped = collected?.find(isDropped);
    return thrownIn(outcome) ?? (dropped ? this.#refuse(subject, dropped) : resultOf(outcome));
  }

  async #runAfterTimer<T>(
    { subject, work, refuses, repeat }: GuardedCall<T>,
    pause?: Promise<void>,
  ): Promise<T | DroppedRefusal> {
    if (pause) await pause;
    await new Promise<void>((resolve) => this.#options.clock.setTimeout(resolve, 0));
    return this.#run(subject, work, undefined, refuses, repeat);
  }

  #await<T>(
    call: GuardedCall<T>,
    answer: PromiseLike<T>,
    { trace, straysBefore, collected }: Begun,
  ): Promise<T | DroppedRefusal> {
    const end = (outcome: Outcome<T>): MaybePromise<T | DroppedRefusal> => {
      const since = this.#tracer.end(trace, straysBefore);
      if ('result' in outcome && call.refuses(outcome.result)) return outcome.result;
      const thrown = thrownIn(outcome);
      if (thrown) return thrown;
      if (!collected && !trace.refusals.length && since === strayCount()) return resultOf(outcome);
      const traced = trace.refusals;
      const strays = straysSince(since);
      return this.#weighEvidence(
        call,
        outcome,
        trace.isComplete
          ? { own: [...(collected ?? []), ...traced], doubtful: strays }
          : { own: collected ?? [], doubtful: strays && [...traced, ...strays] },
      );
    };
    return Promise.resolve(answer).then(
      (result) => end({ result }),
      (error: unknown) => end({ error }),
    );
  }

  async #weighEvidence<T>(
    { subject, work, refuses, repeat }: GuardedCall<T>,
    outcome: Outcome<T>,
    { own, doubtful }: Evidence,
  ): Promise<T | DroppedRefusal> {
    // Other calls may be about to return them, also those that this run has made for a whole batch of calls.
    if (own.some(isDropped) || doubtful?.some(isDropped)) await grace();
    const dropped = own.find(isDropped);
    if (dropped) return this.#refuse(subject, dropped);
    const stray = doubtful?.findLast(isDropped);
    if (doubtful && !stray) return resultOf(outcome);
    const nowMs = this.#options.clock.monotonicMs();
    const { runNumber, sinceMs } = repeat ?? { runNumber: 1, sinceMs: nowMs };
    if (runNumber < RUNS_MAX)
      return this.#runAfterTimer({
        subject,
        work,
        refuses,
        repeat: { runNumber: runNumber + 1, sinceMs },
      });
    if ('error' in outcome || !outcome.result) return resultOf(outcome);
    this.#options.onDoubt?.(nowMs - sinceMs);
    throw new RefusalInDoubt(stray && reasonIn(new DroppedRefusal(stray)));
  }

  #refuse(subject: object, dropped: Refusal): DroppedRefusal {
    const refusal = new DroppedRefusal(dropped);
    if (!this.#reported.has(subject)) {
      this.#reported.add(subject);
      this.#options.onDropped?.(subject, reasonIn(refusal)!);
    }
    return refusal;
  }
}

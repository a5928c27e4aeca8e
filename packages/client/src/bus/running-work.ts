/** Knows which handlers of the application are running over a cluster, so that `Bus.close` can wait for them. */
import type { AbortSignalLike, TimerHandle } from '@odradek/ports';
import { AbortSource } from '../support/abort-source.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { HandlersAbandoned } from '../errors/errors.ts';
import { Activity } from './activity.ts';
import { callers, whenAwaited } from './callers.ts';

const TIMEOUT_MS = 30_000;
/** Where the callers are not known, the wait may be for the very handler that has called `close`. */
const BLIND_TIMEOUT_MS = 1000;
/** Timers overflow above this value. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/** A page may have two copies of this module: one in a prebuilt bundle, and one with `Transactions`. */
const WORK: unique symbol = /*@__PURE__*/ Symbol.for('odradek.runningWork');
let nextNumber = 1;

/** By cluster and not by bus, because `Transactions` is created from `bus.cluster`. */
export function runningWorkOf(cluster: Cluster): RunningWork {
  const owner: Cluster & { [WORK]?: RunningWork } = cluster;
  return (owner[WORK] ??= new RunningWork(cluster));
}

export function checkCloseTimeout(timeoutMs: number | undefined): void {
  if (timeoutMs !== undefined && !(timeoutMs >= 0))
    throw new RangeError(`the time limit of close must be at least 0 ms, and is ${timeoutMs}`);
}

/** Open, then stopping from the first call of `stop`, and over when no handler is waited for any more. */
export class RunningWork {
  readonly #cluster: Cluster;
  readonly #activities = new Set<Activity>();
  readonly #stopping = new AbortSource();
  readonly #over = new AbortSource();
  #limit: { readonly atMs: number; readonly timer: TimerHandle } | undefined;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get isStopping(): boolean {
    return this.#stopping.aborted;
  }

  /** Dispose of the activity at its end. */
  open(description: string, signal?: AbortSignalLike): Activity {
    const activity: Activity = new Activity({
      description,
      name: `odradekHandler${nextNumber++}`,
      signals: [signal, this.#stopping],
      report: this.#cluster.report,
      onChanged: () => this.#endIfIdle(),
      onDisposed: () => {
        this.#activities.delete(activity);
        this.#endIfIdle();
      },
    });
    this.#activities.add(activity);
    return activity;
  }

  /** Runs `work` as one handler. Its signal is aborted with `signal`, or when the bus begins to close. */
  async during<T>(
    description: string,
    signal: AbortSignalLike | undefined,
    work: (signal: AbortSignalLike) => Promise<T>,
  ): Promise<T> {
    const activity = this.open(description, signal);
    activity.begin();
    try {
      return await activity.marked(async () => await work(activity.signal))();
    } finally {
      activity.dispose();
    }
  }

  /** Calls `listener` when no handler is waited for any more. */
  onOver(listener: () => void): void {
    if (this.#over.aborted) listener();
    else this.#over.addEventListener('abort', listener);
  }

  /**
   * Starts no further message, and waits for the running handlers, at most for `timeoutMs`. A later call can shorten
   * the wait. Returns `closed` for the caller. If the caller is a handler and awaits the result, nobody waits for it.
   */
  stop(timeoutMs: number | undefined, closed: Promise<void>): Promise<void> {
    this.#stopping.abort(undefined);
    this.#endIfIdle();
    if (this.#over.aborted) return closed;
    const found = callers();
    this.#limitTo(Number(timeoutMs ?? (found === undefined ? BLIND_TIMEOUT_MS : TIMEOUT_MS)));
    const calling = [...this.#activities].filter((activity) => activity.isAmong(found ?? []));
    if (calling.length === 0) return closed;
    return whenAwaited(closed, () => {
      for (const activity of calling.splice(0)) activity.excuseOne();
    });
  }

  #limitTo(timeoutMs: number): void {
    const { clock } = this.#cluster.host;
    const atMs = clock.monotonicMs() + timeoutMs;
    if (timeoutMs > TIMEOUT_MS_MAX || atMs >= (this.#limit?.atMs ?? Infinity)) return;
    if (this.#limit !== undefined) clock.clearTimeout(this.#limit.timer);
    this.#limit = { atMs, timer: clock.setTimeout(() => this.#giveUp(timeoutMs), timeoutMs) };
  }

  #giveUp(timeoutMs: number): void {
    const running = [...this.#activities]
      .filter(({ awaited }) => awaited > 0)
      .map(({ awaited, description }) => `${awaited} of ${description}`);
    this.#end();
    // Whoever cuts the connections and then waits for nothing, as a sign-out does, means to abandon the handlers.
    if (timeoutMs === 0 && this.#cluster.isClosed) return;
    this.#cluster.report(
      new HandlersAbandoned(
        `the bus was closed although handlers were still running after ${timeoutMs} ms (${running.join(', ')}): their groups deliver the messages again. To wait longer, set closeTimeoutMs`,
      ),
    );
  }

  #endIfIdle(): void {
    if (!this.isStopping || this.#over.aborted) return;
    for (const { awaited } of this.#activities) if (awaited > 0) return;
    this.#end();
  }

  #end(): void {
    if (this.#limit !== undefined) this.#cluster.host.clock.clearTimeout(this.#limit.timer);
    for (const activity of this.#activities) activity.abandoned.abort(undefined);
    this.#over.abort(undefined);
  }
}

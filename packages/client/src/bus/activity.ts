/** One loop over messages, or one transaction, as `Bus.close` sees it: how many of its handlers are running. */
import type { AbortSignalLike } from '@odradek/ports';
import { AbortSource } from '../support/abort-source.ts';
import type { Caller } from './callers.ts';

export interface ActivityOptions {
  /** For error messages: "queue emails". */
  readonly description: string;
  /** Unique among all activities. */
  readonly name: string;
  /** The activity stops when one of them is aborted. */
  readonly signals: readonly (AbortSignalLike | undefined)[];
  readonly report: (error: unknown) => void;
  readonly onChanged: () => void;
  readonly onDisposed: () => void;
}

export class Activity {
  readonly description: string;
  /** Aborted when no further message may be started. */
  readonly signal = new AbortSource();
  /** Aborted when the bus no longer waits for the handlers. */
  readonly abandoned = new AbortSource();
  /** For `for await`: the place of the function that contains the loop. */
  loopPlace: string | undefined;
  readonly #options: ActivityOptions;
  #running = 0;
  /** Handlers that wait for `close`. */
  #excused = 0;

  constructor(options: ActivityOptions) {
    this.description = options.description;
    this.#options = options;
    for (const signal of options.signals) signal?.addEventListener('abort', this.#stop);
    if (options.signals.some((signal) => signal?.aborted)) this.#stop();
  }

  /** How many handlers `close` has to wait for. */
  get awaited(): number {
    return Math.max(0, this.#running - this.#excused);
  }

  begin(): void {
    this.#running += 1;
  }

  /** Call this after the outcome of the handler is noted, because the bus may close at once. */
  end(): void {
    this.#running -= 1;
    if (this.signal.aborted) this.#options.onChanged();
  }

  /** Marks the async function that awaits the handlers, so that `isAmong` finds it. */
  marked<F extends (...args: never[]) => Promise<unknown>>(work: F): F {
    return Object.defineProperty(work, 'name', { value: this.#options.name });
  }

  /** Whether a call with these callers comes from one of the running handlers. */
  isAmong(callers: readonly Caller[]): boolean {
    return (
      this.#running > 0 &&
      callers.some(({ name, place }) => name === this.#options.name || place === this.loopPlace)
    );
  }

  /** Once the handlers are abandoned, their loop has ended and cannot fail with their errors. */
  throwOrReport(error: unknown): void {
    if (!this.abandoned.aborted) throw error;
    this.#options.report(error);
  }

  excuseOne(): void {
    this.#excused += 1;
    this.#options.onChanged();
  }

  dispose(): void {
    for (const signal of this.#options.signals) signal?.removeEventListener('abort', this.#stop);
    this.#options.onDisposed();
  }

  readonly #stop = (): void =>
    this.signal.abort(this.#options.signals.find((signal) => signal?.aborted)?.reason);
}

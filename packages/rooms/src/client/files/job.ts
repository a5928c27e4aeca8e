/** Runs job.machine.ts. */
import { AbortSource } from '@odradek/client/abort-source';
import { Lifecycle } from '@odradek/client/lifecycle';
import type { AbortSignalLike, Clock, Random } from '@odradek/ports';
import { Waiting } from '../front/waiting.ts';
import { Timer, retryMs } from '../timer.ts';
import { jobMachine } from './job.machine.ts';

export interface Work {
  /** Resolves with the pause before the next step, or with nothing to wait for `wake`. */
  step(signal: AbortSignalLike): Promise<number | void>;
  /** `failures` counts those in a row, from 1. */
  onFailure(error: unknown, failures: number): void;
}

/** Rejects when `signal` is aborted. */
export async function pause(clock: Clock, pauseMs: number, signal: AbortSignalLike): Promise<void> {
  const timer = new Timer(clock);
  const waiting = new Waiting();
  timer.set(pauseMs, () => waiting.check());
  await waiting.until(() => !timer.isSet || undefined, { signal }).finally(() => timer.clear());
}

export class Job {
  readonly #state = new Lifecycle(
    jobMachine,
    { pauseMs: Infinity, failures: 0 },
    { run: () => void this.#run(), pause: () => this.#pause(), abort: () => this.#abort() },
  );
  readonly #random: Random;
  readonly #timer: Timer;
  readonly #work: Work;
  #running: AbortSource | undefined;

  constructor({ clock, random }: { readonly clock: Clock; readonly random: Random }, work: Work) {
    this.#random = random;
    this.#timer = new Timer(clock);
    this.#work = work;
  }

  /** With true, a new step replaces the one that runs. */
  setRunning(isRunning: boolean): void {
    this.#state.send(isRunning ? 'job.started' : 'job.stopped');
  }

  wake(): void {
    this.#state.send('work.arrived');
  }

  async #run(): Promise<void> {
    this.#abort();
    const signal = new AbortSource();
    this.#running = signal;
    // One step serves all calls of this turn, and no step runs within its caller.
    await Promise.resolve();
    if (signal.aborted) return;
    try {
      const pauseMs = (await this.#work.step(signal)) ?? Infinity;
      if (!signal.aborted) this.#state.send('step.ended', { pauseMs, failures: 0 });
    } catch (error) {
      if (signal.aborted) return;
      const failures = this.#state.getSnapshot().context.failures + 1;
      this.#state.send('step.failed', { pauseMs: retryMs(this.#random, failures - 1), failures });
      this.#work.onFailure(error, failures);
    }
  }

  #pause(): void {
    const { pauseMs } = this.#state.getSnapshot().context;
    // A hidden page has slow timers, so work that is due goes on without one.
    if (pauseMs <= 0) this.#state.send('time.elapsed');
    else if (pauseMs < Infinity) this.#timer.set(pauseMs, () => this.#state.send('time.elapsed'));
  }

  #abort(): void {
    this.#timer.clear();
    this.#running?.abort(new Error('the work is no longer wanted'));
  }
}

/**
 * Injects faults at random times and ends them again. Each run of the simulation omits some kinds of faults, because
 * one kind can hide bugs that another kind would reveal. The seed of the run determines the omitted kinds, how often
 * faults occur, and how long they last.
 */
import type { SeededRandom } from '../seeded-random.ts';
import type { Scheduler } from '../time/scheduler.ts';
import { once, type FaultContext } from './fault-context.ts';
import { MEAN_DURATION_MS, type FaultKind } from './fault-kinds.ts';
import { injectFault } from './inject-fault.ts';

export interface FaultInjectorOptions {
  readonly scheduler: Scheduler;
  readonly randomness: SeededRandom;
  readonly context: FaultContext;
  /** Each seed omits some of these. */
  readonly kinds: readonly FaultKind[];
  /** If given, exactly these of `kinds` are injected. */
  readonly only?: readonly FaultKind[] | undefined;
}

/** The average interval between two faults. */
const INTERVALS_MS = [2_000, 5_000, 10_000];
/** Factors for the duration. Some timeouts and lags need long faults. */
const DURATION_FACTORS = [1, 1, 4];
/** The probability that a seed has a kind of fault. */
const KIND_PROBABILITY = 0.6;

export class FaultInjector {
  readonly counts = new Map<FaultKind, number>();
  readonly #options: FaultInjectorOptions;
  readonly #kinds: readonly FaultKind[];
  readonly #intervalMs: number;
  readonly #durationFactor: number;
  readonly #undos = new Set<() => void>();
  #isStopped = false;

  constructor(options: FaultInjectorOptions) {
    const { randomness, kinds, only } = options;
    this.#options = options;
    const chosen = kinds.filter(() => randomness.happens(KIND_PROBABILITY));
    this.#kinds = only?.filter((it) => kinds.includes(it)) ?? (chosen.length > 0 ? chosen : kinds);
    this.#intervalMs = randomness.pick(INTERVALS_MS);
    this.#durationFactor = randomness.pick(DURATION_FACTORS);
  }

  start(): void {
    const { scheduler, randomness } = this.#options;
    if (this.#kinds.length === 0) return;
    scheduler.after(randomness.waitAround(this.#intervalMs), undefined, 'fault', () => {
      if (this.#isStopped) return;
      this.#inject(randomness.pick(this.#kinds));
      this.start();
    });
  }

  /** Ends all faults and injects no more. */
  stop(): void {
    this.#isStopped = true;
    for (const undo of [...this.#undos]) undo();
  }

  #inject(kind: FaultKind): void {
    const { scheduler, randomness, context } = this.#options;
    const undo = injectFault(kind, context);
    if (undo === undefined) return;
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
    const end = once(() => {
      this.#undos.delete(end);
      undo();
    });
    this.#undos.add(end);
    const durationMs = randomness.waitAround(MEAN_DURATION_MS[kind] * this.#durationFactor);
    scheduler.after(durationMs, undefined, 'end of a fault', end);
  }
}

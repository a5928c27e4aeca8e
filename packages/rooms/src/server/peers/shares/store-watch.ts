/**
 * Judges whether a server can write its stores. A server that cannot loses its shares, and deletes their stores. That may
 * free just enough space for the same failure to come again, so the pause before the next try doubles with each relapse.
 */
import { backoffMs, type Clock } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import type { Stores } from '../../../store/open-stores.ts';

/** A store repeats a failed write three times within this time. */
const LASTING_MS = 5000;
const PAUSE = { firstMs: 10_000, maxMs: 600_000 };
const PROBE_AGAIN_MS = 5000;
const CAUSE_LENGTH_MAX = 200;

type State =
  | { readonly name: 'well' }
  | { readonly name: 'failing'; readonly sinceMs: number }
  | { readonly name: 'unwell'; readonly problem: string; readonly probeAtMs: number }
  | { readonly name: 'probing'; readonly problem: string };

export class StoreWatch {
  readonly #stores: Stores;
  readonly #clock: Clock;
  #state: State = { name: 'well' };
  #relapses = 0;
  #recoveredMs = -Infinity;

  constructor(stores: Stores, clock: Clock) {
    this.#stores = stores;
    this.#clock = clock;
  }

  get problem(): string | undefined {
    return 'problem' in this.#state ? this.#state.problem : undefined;
  }

  /** Is called about once a second. */
  look(): void {
    const state = this.#state;
    const nowMs = this.#clock.monotonicMs();
    if (state.name === 'probing') return;
    if (state.name === 'unwell') {
      if (nowMs < state.probeAtMs) return;
      this.#state = { name: 'probing', problem: state.problem };
      return void this.probe();
    }
    const error = this.#stores.diskError();
    if (error === undefined) this.#state = { name: 'well' };
    else if (state.name === 'well') this.#state = { name: 'failing', sinceMs: nowMs };
    else if (nowMs - state.sinceMs >= LASTING_MS) {
      if (nowMs - this.#recoveredMs > PAUSE.maxMs) this.#relapses = 0;
      this.#fail(error, backoffMs(PAUSE, this.#relapses++));
    }
  }

  /** Finds out by a trial write. Never rejects. */
  async probe(): Promise<void> {
    try {
      await this.#stores.tryWrite();
    } catch (error) {
      return this.#fail(error, PROBE_AGAIN_MS);
    }
    const error = this.#stores.diskError();
    if (error !== undefined) return this.#fail(error, PROBE_AGAIN_MS);
    this.#state = { name: 'well' };
    this.#recoveredMs = this.#clock.monotonicMs();
  }

  #fail(error: unknown, pauseMs: number): void {
    this.#state = {
      name: 'unwell',
      problem: `it cannot write its store (${messageOf(error).slice(0, CAUSE_LENGTH_MAX)})`,
      probeAtMs: this.#clock.monotonicMs() + pauseMs,
    };
  }
}

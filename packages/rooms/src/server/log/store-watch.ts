/**
 * Judges whether a server can write its stores. A server with peers that cannot loses its shares, and deletes their stores. That may
 * free just enough space for the same failure to come again, so the pause before the next try doubles with each relapse.
 */
import { backoffMs, type Clock } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import type { Stores } from '../../store/open-stores.ts';

/** A store repeats a failed write three times within this time. */
const LASTING_MS = 5000;
/** If no work of the stores has ended for so long, a trial write tells a disk that hangs from one with a long task. */
const SILENCE_MS = 10_000;
const TRIAL_MS_MAX = 20_000;
/** On a disk that answers. The first write after a start may wait until large files have been checked. */
const WRITE_MS_MAX = 600_000;
const SILENT_DISK = `the disk has not answered for ${(SILENCE_MS + TRIAL_MS_MAX) / 1000} s`;
const ENDLESS_WRITE = `a write to the disk has not ended in ${WRITE_MS_MAX / 1000} s`;
const PAUSE = { firstMs: 10_000, maxMs: 600_000 };
const PROBE_AGAIN_MS = 5000;
const CAUSE_LENGTH_MAX = 200;

type State =
  | { readonly name: 'well' }
  | { readonly name: 'failing' | 'silent'; readonly sinceMs: number }
  | { readonly name: 'unwell'; readonly problem: string; readonly probeAtMs: number }
  | { readonly name: 'probing'; readonly problem: string };

export type Disk = Pick<Stores, 'diskError' | 'diskDelays' | 'tryWrite'>;

export class StoreWatch {
  readonly #stores: Disk;
  readonly #clock: Clock;
  #state: State = { name: 'well' };
  #relapses = 0;
  #recoveredMs = -Infinity;

  constructor(stores: Disk, clock: Clock) {
    this.#stores = stores;
    this.#clock = clock;
  }

  get problem(): string | undefined {
    return 'problem' in this.#state ? this.#state.problem : undefined;
  }

  /** Whether the server is unwell, and its stores still wait for the disk. */
  get isHanging(): boolean {
    const { silentMs, writeMs } = this.#stores.diskDelays();
    return this.problem !== undefined && (silentMs >= SILENCE_MS || writeMs >= WRITE_MS_MAX);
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
    const error = this.#error();
    if (error !== undefined) {
      if (state.name !== 'failing') this.#state = { name: 'failing', sinceMs: nowMs };
      else if (nowMs - state.sinceMs >= LASTING_MS) this.#relapse(error);
    } else if (this.#stores.diskDelays().silentMs < SILENCE_MS) this.#state = { name: 'well' };
    else if (state.name !== 'silent') {
      this.#state = { name: 'silent', sinceMs: nowMs };
      // Any end of it breaks the silence. If the disk is full, the stores report that.
      this.#stores.tryWrite().catch(() => {});
    } else if (nowMs - state.sinceMs >= TRIAL_MS_MAX) this.#relapse(SILENT_DISK);
  }

  /** Finds out by a trial write. Never rejects. */
  async probe(): Promise<void> {
    try {
      await this.#stores.tryWrite();
    } catch (error) {
      return this.#fail(error, PROBE_AGAIN_MS);
    }
    const error = this.#error();
    if (error !== undefined) return this.#fail(error, PROBE_AGAIN_MS);
    this.#state = { name: 'well' };
    this.#recoveredMs = this.#clock.monotonicMs();
  }

  #error(): unknown {
    const isEndless = this.#stores.diskDelays().writeMs >= WRITE_MS_MAX;
    return isEndless ? ENDLESS_WRITE : this.#stores.diskError();
  }

  #relapse(error: unknown): void {
    if (this.#clock.monotonicMs() - this.#recoveredMs > PAUSE.maxMs) this.#relapses = 0;
    this.#fail(error, backoffMs(PAUSE, this.#relapses++));
  }

  #fail(error: unknown, pauseMs: number): void {
    this.#state = {
      name: 'unwell',
      problem: `it cannot write its store (${messageOf(error).slice(0, CAUSE_LENGTH_MAX)})`,
      probeAtMs: this.#clock.monotonicMs() + pauseMs,
    };
  }
}

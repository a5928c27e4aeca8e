/**
 * Starts the sweeps. A row of the state topic has the time of the next one, so that time outlasts restarts, and the server that
 * moves it on is the one that sweeps. Two sweeps at once would do no harm.
 */
import { identityOf } from '../../log/lineage.ts';
import type { Services } from '../../services.ts';
import type { FileCollector, FileContents } from '../api.ts';
import type { ClaimKeeper } from './claim-keeper.ts';
import { Sweeper, sweepIntervalOf } from './sweep.ts';

/** A room of the state topic that no page can name. Its rows are by the app's identity, so a new copy claims its store at once. */
export const SWEEPS = '\u0000sweeps';
/** A sweep that has failed, or whose server has stopped, begins again after this time. */
const RETRY_MS_MAX = 3_600_000;

export class Collector implements FileCollector {
  nextSweepMs = 0;
  readonly #services: Services;
  readonly #claim: ClaimKeeper;
  readonly #sweeper: Sweeper;
  readonly #intervalMs: number;
  readonly #retryMs: number;

  constructor(services: Services, contents: FileContents, claim: ClaimKeeper) {
    this.#services = services;
    this.#claim = claim;
    this.#sweeper = new Sweeper(services, contents);
    this.#intervalMs = sweepIntervalOf(services.app.limits.unusedFileMs);
    this.#retryMs = Math.min(this.#intervalMs, RETRY_MS_MAX);
  }

  run(): Promise<never> {
    return Promise.race([this.#sweepForever(), this.#claim.run()]);
  }

  async #sweepForever(): Promise<never> {
    const { logs, clock, warnings } = this.#services;
    const { changes } = logs.state.partition;
    for (;;) {
      this.nextSweepMs = await this.#sweepIfDue().catch((error: unknown) => {
        if (!changes.isClosed) warnings.warn('unused files cannot be removed now', { error });
        return clock.wallTimeMs() + this.#retryMs;
      });
      await changes.pause(Math.max(1, this.nextSweepMs - clock.wallTimeMs()));
    }
  }

  /** Resolves with the time of the next sweep. */
  async #sweepIfDue(): Promise<number> {
    const { app, logs, clock } = this.#services;
    const key = identityOf(logs.lineage, app.environment, clock.wallTimeMs()).id;
    let laterMs: number | undefined;
    await logs.changeState(SWEEPS, key, (stored) => {
      const nowMs = clock.wallTimeMs();
      const dueMs = Number(stored);
      // A time that is far ahead comes from a wrong clock, or from a limit that was longer.
      laterMs = dueMs > nowMs && dueMs <= nowMs + 2 * this.#intervalMs ? dueMs : undefined;
      return laterMs === undefined ? String(Math.ceil(nowMs + this.#retryMs)) : undefined;
    });
    if (laterMs !== undefined) return laterMs;
    await this.#claim.renew();
    if ((await this.#claim.check()) === 'only') await this.#sweeper.sweep();
    const nextMs = Math.ceil(clock.wallTimeMs() + this.#intervalMs);
    await logs.changeState(SWEEPS, key, () => String(nextMs));
    return nextMs;
  }
}

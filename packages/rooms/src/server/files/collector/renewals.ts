/**
 * Decides when a server renews its claim between sweeps. Of two copies of a log, the first to renew keeps the claim. So a server
 * does not renew at its start, which lets an original that is running come first.
 */
import type { Services } from '../../services.ts';
import type { StoreClaims } from './store-claim.ts';

const PAUSE_MS_MIN = 5000;
const PAUSE_MS_MAX = 60_000;

export class Renewals {
  readonly #services: Services;
  readonly #claims: StoreClaims;
  #newFiles = 0;

  constructor(services: Services, claims: StoreClaims) {
    this.#services = services;
    this.#claims = claims;
  }

  /** To each earlier copy of the log a new file looks unused, and this server may stop soon. */
  noteNewFile(): void {
    this.#newFiles += 1;
    this.#services.logs.state.partition.changes.notify();
  }

  /** Runs until the server closes, and then rejects. */
  async run(): Promise<never> {
    const { changes } = this.#services.logs.state.partition;
    // This gives a restored log its new id, and tells the operator at once if the store has another claim.
    if (this.#claims.isRestored) await this.#claims.check().catch(() => this.#claims.renew());
    for (let waitMs = PAUSE_MS_MAX; ; waitMs = PAUSE_MS_MAX - PAUSE_MS_MIN) {
      await changes.until(() => this.#newFiles > 0, waitMs);
      this.#newFiles = 0;
      await this.#claims.renew();
      await changes.pause(PAUSE_MS_MIN);
    }
  }
}

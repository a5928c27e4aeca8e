/**
 * Decides when a server may rely on its claim, and when it renews it.
 *
 * To a server that starts, a snapshot of a running deployment looks like its own log after a crash. So the server is *on probation*
 * until a running original would have renewed the claim (docs/internals/files.md#claims).
 */
import { ClientClosed } from '@odradek/client';
import type { Services } from '../../services.ts';
import { inTime, sharingRuns } from '../../waiting.ts';
import type { ClaimHolder, StoreClaim } from '../api.ts';
import { isFull } from '../contents/errors.ts';
import type { StoreClaims } from './store-claim.ts';

const PAUSE_MS_MIN = 5000;
const PAUSE_MS_MAX = 60_000;
const PROBATION_MS = PAUSE_MS_MAX + 15_000;
const RELEASE_MS_MAX = 3000;

type State =
  /** `failure` is set while the store or the log cannot be read. */
  | { readonly name: 'probation'; readonly failure?: { readonly error: unknown } }
  | { readonly name: 'holding' }
  | { readonly name: 'released' }
  /** The server stops during its probation. A renewal would remove the mark of its predecessor's orderly stop. */
  | { readonly name: 'givenUp' };

export class ClaimKeeper implements ClaimHolder {
  readonly #services: Services;
  readonly #claims: StoreClaims;
  readonly #isShared: boolean;
  /** The renewal that releases the claim must be the last one. */
  readonly #renewInTurn: () => Promise<void>;
  #state: State;
  #newFiles = 0;
  #rowChanges = 0;

  constructor(services: Services, claims: StoreClaims, isShared: boolean) {
    this.#services = services;
    this.#claims = claims;
    this.#isShared = isShared;
    this.#state = { name: isShared ? 'probation' : 'holding' };
    this.#renewInTurn = sharingRuns(() =>
      claims.renew(this.#state.name === 'released' ? 'released' : undefined),
    );
  }

  /** To each earlier copy of the log a new file looks unused, and this server may stop soon. */
  noteNewFile(): void {
    this.#newFiles += 1;
    this.#services.logs.state.partition.changes.notify();
  }

  async check(): Promise<StoreClaim> {
    await this.#afterProbation();
    return this.#claims.check();
  }

  async renew(): Promise<void> {
    await this.#afterProbation();
    await this.#renewInTurn().catch((error: unknown) => this.#warn(error));
  }

  async release(): Promise<void> {
    if (this.#state.name === 'probation') this.#enter({ name: 'givenUp' });
    if (!this.#isShared || this.#state.name !== 'holding') return;
    const { clock, logger } = this.#services;
    this.#state = { name: 'released' };
    await inTime(clock, RELEASE_MS_MAX, this.#renewInTurn()).catch((error: unknown) => {
      logger.info('the claim to the store of files cannot be released', { error });
    });
  }

  /** Runs until the server closes, and then rejects. */
  async run(): Promise<never> {
    const { changes } = this.#services.logs.state.partition;
    if (!this.#isShared) return this.#renewRegularly(Infinity);
    this.#claims.listen(() => {
      this.#rowChanges += 1;
      changes.notify();
    });
    while (this.#state.name === 'probation')
      await this.#serveProbation().catch(async (error: unknown) => {
        this.#warn(error);
        this.#enter({ name: 'probation', failure: { error } });
        await changes.pause(PAUSE_MS_MIN);
      });
    await this.renew();
    return Promise.race([this.#renewRegularly(PAUSE_MS_MAX), this.#answerOthers()]);
  }

  async #serveProbation(): Promise<void> {
    const { clock, logs, logger } = this.#services;
    const { changes } = logs.state.partition;
    const claims = this.#claims;
    const endMs = clock.monotonicMs() + PROBATION_MS;
    if (await claims.mayBeHeldElsewhere()) {
      this.#enter({ name: 'probation' });
      await claims.ask();
      for (let waits = 0; clock.monotonicMs() < endMs; waits++) {
        const seen = this.#rowChanges;
        if ((await claims.mark()) !== 'asked' || !(await claims.mayBeHeldElsewhere())) break;
        if (waits === 2)
          logger.info('erasures of files wait for a minute, in case this log is a snapshot');
        await changes.until(() => this.#rowChanges !== seen, PAUSE_MS_MIN);
      }
    }
    this.#enter({ name: 'holding' });
  }

  async #renewRegularly(pauseMs: number): Promise<never> {
    const { changes } = this.#services.logs.state.partition;
    for (let waitMs = pauseMs; ; waitMs = pauseMs - PAUSE_MS_MIN) {
      await changes.until(() => this.#newFiles > 0, waitMs);
      this.#newFiles = 0;
      await this.renew();
      await changes.pause(PAUSE_MS_MIN);
    }
  }

  /** Ends the probation of a server of this log, and takes over from one that has released the claim. */
  async #answerOthers(): Promise<never> {
    const { changes } = this.#services.logs.state.partition;
    for (;;) {
      const seen = this.#rowChanges;
      const mark = await this.#claims.mark().catch((error: unknown) => this.#warn(error));
      if (mark && this.#state.name === 'holding') await this.renew();
      await changes.until(() => this.#rowChanges !== seen);
    }
  }

  async #afterProbation(): Promise<void> {
    const { changes } = this.#services.logs.state.partition;
    for (let state = this.#state; state.name === 'probation'; state = this.#state) {
      if (state.failure) throw state.failure.error;
      await changes.until(() => this.#state !== state);
    }
    if (this.#state.name === 'givenUp') throw new ClientClosed('the server stops');
  }

  #enter(state: State): void {
    if (this.#state.name === 'givenUp') return;
    this.#state = state;
    this.#services.logs.state.partition.changes.notify();
  }

  #warn(error: unknown): undefined {
    const { logs, warnings } = this.#services;
    if (logs.state.partition.changes.isClosed) throw error;
    const reason = isFull(error) ? 'is full' : 'cannot be claimed now';
    warnings.warn(`the store of files ${reason}`, { error });
  }
}

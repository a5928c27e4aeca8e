/**
 * Writes a quorum member's epoch and vote to the file quorum-state. The writes happen in the order in which they were
 * requested. A write is delayed while the metadata log is being truncated or replaced. If the disk is full, the write
 * is repeated until there is space.
 */
import { FullVolumeRetry } from '@odradek/ports';
import { asError, QuorumError } from '../errors.ts';
import type { ElectionState } from './election.ts';
import type { MemberCore } from './member-core.ts';
import { writeQuorumState } from './quorum-state-file.ts';

export class QuorumStateWriter {
  readonly #core: MemberCore;
  readonly #folder: string;
  readonly #logChange: () => Promise<void>;
  readonly #retry: FullVolumeRetry;
  #written: Promise<void> = Promise.resolve();

  constructor(core: MemberCore, folder: string, logChange: () => Promise<void>) {
    this.#core = core;
    this.#folder = folder;
    this.#logChange = logChange;
    this.#retry = new FullVolumeRetry(core.clock, (error) =>
      core.logger.warn('the disk is full: a vote waits for space', { error }),
    );
  }

  /** Called when the member closes. From then on, a write fails if the disk is full. */
  stopRetrying(): void {
    this.#retry.stop();
  }

  /** Settles when the last epoch or vote is on the disk or could not be written. */
  get written(): Promise<void> {
    return this.#written;
  }

  write(election: ElectionState): Promise<void> {
    const core = this.#core;
    const { volume, crc32c } = core.options;
    const written = Promise.allSettled([this.#written, this.#logChange()])
      .then(async () => {
        const beganMs = core.clock.monotonicMs();
        await this.#retry.run(() => writeQuorumState(volume, this.#folder, election, crc32c));
        core.timeouts.voteWriteMs = core.clock.monotonicMs() - beganMs;
      })
      .catch((cause: unknown) => {
        throw core.recordFailure(
          new QuorumError(
            'storage',
            `the vote could not be stored (${asError(cause).message}): this member does not vote until it is restarted with a working disk`,
            { cause },
          ),
        );
      });
    this.#written = written;
    core.observation.voteGranted(written, election);
    // The callers that need the result wait for it. Without a caller, a rejection would be unhandled.
    written.catch(() => {});
    return written;
  }
}

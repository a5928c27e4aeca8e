/**
 * Makes the leader of the metadata quorum resign unless a majority of the voters, counting the leader itself, has been
 * in contact with it recently. Without this rule, a leader that is cut off from the other voters would not notice that
 * they have elected a new leader.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import type { NodeId } from '@odradek/protocol';
import { holdsMajority } from './election.ts';
import type { ReplicaKey, ReplicaProgress } from './replica-progress.ts';
import { idsOf, type VoterHistory, type VoterSet } from './voters.ts';

const CHECKS_PER_TIMEOUT = 4;

export interface CheckQuorumOptions {
  readonly self: ReplicaKey;
  readonly clock: Clock;
  readonly voters: VoterHistory;
  readonly checkQuorumTimeoutMs: number;
  readonly events: {
    majorityLost(): void;
    /** These voters have not fetched in this epoch yet. They may have missed its announcement. */
    notFetching(voters: VoterSet): void;
  };
}

export class CheckQuorum {
  readonly #options: CheckQuorumOptions;
  readonly #progress: ReplicaProgress;
  #timer: TimerHandle | undefined;
  #isStopped = false;

  constructor(options: CheckQuorumOptions, progress: ReplicaProgress) {
    this.#options = options;
    this.#progress = progress;
  }

  /** Returns the voters that have sent a request within the timeout, and the leader itself. */
  aliveAmong(voters: VoterSet): readonly NodeId[] {
    const { self, checkQuorumTimeoutMs } = this.#options;
    return idsOf(
      voters.filter(
        (voter) =>
          (voter.id === self.id && voter.directoryId === self.directoryId) ||
          this.#progress.silentForMs(voter) < checkQuorumTimeoutMs,
      ),
    );
  }

  /** Starts the checks, unless they are running. A lone voter needs none and sets no timer. */
  watch(): void {
    const { clock, voters, self, checkQuorumTimeoutMs } = this.#options;
    if (this.#timer !== undefined || this.#isStopped) return;
    if (voters.latest.every((voter) => voter.id === self.id)) return;
    this.#timer = clock.setTimeout(() => {
      this.#timer = undefined;
      this.#check();
    }, checkQuorumTimeoutMs / CHECKS_PER_TIMEOUT);
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
  }

  #check(): void {
    const { voters, events, self } = this.#options;
    const { latest } = voters;
    if (!holdsMajority(this.aliveAmong(latest), idsOf(latest))) return events.majorityLost();
    const notFetching = latest.filter((it) => it.id !== self.id && !this.#progress.hasFetched(it));
    if (notFetching.length > 0) events.notFetching(notFetching);
    this.watch();
  }
}

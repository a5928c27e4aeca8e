/**
 * Adds and removes voters of the metadata quorum. Only the leader changes the voters. It adds or removes one voter at a
 * time: each change must be committed before the next one begins. A new leader must commit a record of its own epoch
 * before it changes the voters.
 */
import type { Clock, Crc32c, Logger } from '@odradek/ports';
import { ErrorCode, type LeaderEpoch, type NodeId, type Offset } from '@odradek/protocol';
import type { CheckQuorum } from './check-quorum.ts';
import { votersBatch } from './control-records.ts';
import { holdsMajority } from './election.ts';
import type { Outcome } from './proposals.ts';
import type { QuorumLog } from './quorum-log.ts';
import type { ReplicaKey, ReplicaProgress } from './replica-progress.ts';
import {
  idsOf,
  isVoterIn,
  withVoterAdded,
  withVoterRemoved,
  type Voter,
  type VoterHistory,
  type VoterSet,
} from './voters.ts';

export type VoterChange =
  | { readonly status: 'committed'; readonly offset: Offset }
  | { readonly status: 'refused'; readonly errorCode: ErrorCode; readonly message: string };

export interface VoterChangesOptions {
  readonly epoch: LeaderEpoch;
  readonly log: QuorumLog;
  readonly voters: VoterHistory;
  /** Ids of the configured voters. Those that are missing from the set are added when they have caught up. */
  readonly configuredVoters: readonly NodeId[];
  readonly autoJoin: boolean;
  readonly mayJoin?: (id: NodeId) => boolean;
  readonly checkQuorumTimeoutMs: number;
  readonly clock: Clock;
  readonly crc32c: Crc32c;
  readonly logger: Logger;
}

/** The parts of the leadership that a change needs. */
export interface VoterChangesHost {
  readonly progress: ReplicaProgress;
  readonly checkQuorum: CheckQuorum;
  readonly highWatermark: Offset;
  /** The leader accepts proposals. */
  readonly isActive: boolean;
  /** Appends a batch. Resolves when the batch is committed. */
  appendControl(batch: Uint8Array): Promise<Outcome>;
  votersChanged(): void;
}

const refused = (errorCode: ErrorCode, message: string): VoterChange => ({
  status: 'refused',
  errorCode,
  message,
});

export class VoterChanges {
  readonly #options: VoterChangesOptions;
  readonly #host: VoterChangesHost;

  constructor(options: VoterChangesOptions, host: VoterChangesHost) {
    this.#options = options;
    this.#host = host;
  }

  /** Whether the last change is not committed yet. */
  get isPending(): boolean {
    return this.#options.voters.latestOffset >= this.#host.highWatermark;
  }

  async add(voter: Voter): Promise<VoterChange> {
    const { progress, highWatermark } = this.#host;
    const { latest } = this.#options.voters;
    const refusal = this.#refusal();
    if (refusal !== undefined) return refusal;
    if (latest.some((it) => it.id === voter.id)) {
      return refused(
        ErrorCode.DUPLICATE_VOTER,
        `node ${voter.id} is a voter already: remove it before you add it with another directory id`,
      );
    }
    const isCaughtUp =
      progress.hasFetched(voter) &&
      progress.silentForMs(voter) < this.#options.checkQuorumTimeoutMs &&
      progress.endOffsetOf(voter) >= highWatermark;
    if (!isCaughtUp) {
      return refused(
        ErrorCode.REQUEST_TIMED_OUT,
        `node ${voter.id} (directory id ${voter.directoryId}) has not caught up with the metadata log: start it as an observer, and add it when it has caught up`,
      );
    }
    return await this.#change(withVoterAdded(latest, voter));
  }

  async remove({ id, directoryId }: ReplicaKey): Promise<VoterChange> {
    const { latest } = this.#options.voters;
    const refusal = this.#refusal();
    if (refusal !== undefined) return refusal;
    if (!isVoterIn(latest, id, directoryId)) {
      return refused(
        ErrorCode.VOTER_NOT_FOUND,
        `node ${id} (directory id ${directoryId}) is not a voter`,
      );
    }
    if (latest.length === 1) {
      return refused(
        ErrorCode.INVALID_REQUEST,
        `node ${id} is the only voter: add another voter first`,
      );
    }
    return await this.#change(withVoterRemoved(latest, id));
  }

  /**
   * Called for each fetch. A voter that has lost its storage follows the log as an observer with a new directory id.
   * When it has caught up and the old directory id has been silent for the timeout, the old voter is removed and then
   * the new one added. These are two changes, because the majorities before and after each change must overlap. A voter
   * is only removed if a majority of the others is running. A configured voter that is missing from the set is also
   * added when it has caught up.
   */
  replicaFetched({ id, directoryId }: ReplicaKey, fetchOffset: Offset): void {
    const { voters, autoJoin, mayJoin, configuredVoters, checkQuorumTimeoutMs } = this.#options;
    const { progress, checkQuorum, highWatermark } = this.#host;
    const { latest } = voters;
    if (!autoJoin || isVoterIn(latest, id, directoryId)) return;
    if (this.#refusal() !== undefined || fetchOffset < highWatermark) return;
    const old = latest.find((voter) => voter.id === id);
    if (old === undefined) {
      if (configuredVoters.includes(id) && mayJoin?.(id) !== false)
        this.#logFailure(this.add({ id, directoryId }), id);
      return;
    }
    const others = withVoterRemoved(latest, id);
    if (progress.silentForMs(old) < checkQuorumTimeoutMs) return;
    if (!holdsMajority(checkQuorum.aliveAmong(others), idsOf(others))) return;
    this.#logFailure(this.remove(old), id);
  }

  /** Refuses a change while the rules of Raft do not allow one (section 4.1, and its later correction). */
  #refusal(): VoterChange | undefined {
    if (!this.#host.isActive)
      return refused(ErrorCode.REQUEST_TIMED_OUT, 'the leader is not ready yet: try again');
    if (this.isPending)
      return refused(
        ErrorCode.REQUEST_TIMED_OUT,
        'voters change one at a time, and the last change is not committed yet: try again',
      );
    return undefined;
  }

  async #change(next: VoterSet): Promise<VoterChange> {
    const { epoch, log, voters, clock, crc32c, logger } = this.#options;
    const baseOffset = log.logEndOffset;
    const batch = votersBatch(next, epoch, { baseOffset, timestampMs: clock.wallTimeMs() }, crc32c);
    const committed = this.#host.appendControl(batch);
    voters.add(baseOffset, next);
    logger.info('the voters of the metadata quorum change', { voters: idsOf(next) });
    this.#host.votersChanged();
    this.#host.checkQuorum.watch();
    const outcome = await committed;
    return outcome.status === 'committed'
      ? { status: 'committed', offset: outcome.offset }
      : refused(ErrorCode.UNKNOWN_SERVER_ERROR, outcome.error.message);
  }

  #logFailure(change: Promise<VoterChange>, id: NodeId): void {
    change.catch((error: unknown) => {
      this.#options.logger.warn('a voter could not be replaced or added automatically', {
        nodeId: id,
        error,
      });
    });
  }
}

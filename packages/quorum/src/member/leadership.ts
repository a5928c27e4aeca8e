/**
 * Does the work of the metadata quorum's leader during its epoch. The leader:
 *
 * - writes the record that opens the epoch,
 * - accepts proposals, which are changes of the metadata,
 * - advances the high watermark,
 * - resigns when it has lost contact with the majority of the voters (check-quorum.ts),
 * - adds and removes voters (voter-changes.ts).
 *
 * Clients can open ZooKeeper-style sessions with the quorum. The leader ends a session when its client has been silent
 * for too long (session-clock.ts).
 */
import type { Clock, Crc32c, Logger } from '@odradek/ports';
import { offset, type LeaderEpoch, type NodeId, type Offset } from '@odradek/protocol';
import { asError, QuorumError } from '../errors.ts';
import type { QuorumLimits } from '../limits.ts';
import type { SessionId, TreeChange } from '../tree/node.ts';
import type { ProposalOptions, SessionOp, TreeOp } from '../tree/operation.ts';
import { CheckQuorum } from './check-quorum.ts';
import type { CommittedTree } from './committed-tree.ts';
import { leaderChangeBatch } from './control-records.ts';
import { majorityOffset } from './election.ts';
import { FetchPurgatory } from './fetch-purgatory.ts';
import { Proposals, type Outcome } from './proposals.ts';
import type { QuorumLog } from './quorum-log.ts';
import { ReplicaProgress, type ReplicaKey } from './replica-progress.ts';
import { SessionClock } from './session-clock.ts';
import { VoterChanges } from './voter-changes.ts';
import { isVoterIn, type VoterHistory, type VoterSet } from './voters.ts';

export interface LeadershipOptions {
  readonly self: ReplicaKey;
  readonly epoch: LeaderEpoch;
  /** The voters that have granted their vote. */
  readonly granted: readonly NodeId[];
  readonly highWatermark: Offset;
  readonly log: QuorumLog;
  readonly committed: CommittedTree;
  readonly voters: VoterHistory;
  readonly configuredVoters: readonly NodeId[];
  readonly autoJoin: boolean;
  readonly mayJoin?: (id: NodeId) => boolean;
  readonly checkQuorumTimeoutMs: number;
  readonly clock: Clock;
  readonly crc32c: Crc32c;
  readonly logger: Logger;
  readonly limits: QuorumLimits;
  readonly events: LeadershipEvents;
}

export interface LeadershipEvents {
  /** A record of this epoch is committed: the log up to this record can be applied to the tree. */
  epochStartCommitted(): void;
  advanced(highWatermark: Offset): void;
  /** Proposals were applied to the tree. */
  applied(): void;
  majorityLost(): void;
  /** These voters have not fetched in this epoch yet. They may have missed its announcement. */
  notFetching(voters: VoterSet): void;
  votersChanged(): void;
  /** A set of voters without this leader is committed. */
  removed(): void;
  sessionExpired(id: SessionId): void;
  failed(error: Error): void;
}

export class Leadership {
  readonly epoch: LeaderEpoch;
  readonly startOffset: Offset;
  readonly waiting: FetchPurgatory;
  readonly progress: ReplicaProgress;
  readonly checkQuorum: CheckQuorum;
  readonly voterChanges: VoterChanges;
  readonly #options: LeadershipOptions;
  readonly #sessionClock: SessionClock;
  #highWatermark: Offset;
  /** Undefined until the whole log is applied to the tree. */
  #proposals: Proposals | undefined;
  #stopFollowingSessions: (() => void) | undefined;
  #isStopped = false;

  /** Appends the record that opens the epoch. Throws QuorumError 'storage'. */
  constructor(options: LeadershipOptions) {
    const { clock, log, epoch } = options;
    this.#options = options;
    this.epoch = epoch;
    this.startOffset = log.logEndOffset;
    this.#highWatermark = options.highWatermark;
    this.waiting = new FetchPurgatory(clock);
    this.progress = new ReplicaProgress(clock);
    this.checkQuorum = new CheckQuorum(options, this.progress);
    this.voterChanges = new VoterChanges(options, this);
    this.#sessionClock = new SessionClock(clock, options.events.sessionExpired);
    this.#openEpoch();
    this.checkQuorum.watch();
  }

  #openEpoch(): void {
    const { log, epoch, voters, clock, self, granted, crc32c } = this.#options;
    const isFirst = voters.isProvisional && voters.latest.length > 1;
    const batch = leaderChangeBatch(
      { epoch, leaderId: self.id, voters: voters.latest, granted, isFirst },
      { baseOffset: this.startOffset, timestampMs: clock.wallTimeMs() },
      crc32c,
    );
    const appended = log.appendAsLeader(batch, { leaderEpoch: epoch, origin: 'coordinator' });
    if (appended.status === 'refused') {
      throw new QuorumError(
        'storage',
        `the metadata log does not accept the record that opens epoch ${epoch}: ${appended.message}`,
      );
    }
    if (isFirst) voters.add(offset(this.startOffset + 1), voters.latest);
  }

  get highWatermark(): Offset {
    return this.#highWatermark;
  }

  /** Whether the leader accepts proposals. */
  get isActive(): boolean {
    return this.#proposals !== undefined;
  }

  get overloadCount(): number {
    return this.#proposals?.overloadCount ?? 0;
  }

  /** Starts to accept proposals. The whole log must be applied to the tree. */
  activate(): void {
    const { epoch, log, committed, clock, crc32c, limits } = this.#options;
    this.#proposals = new Proposals({ epoch, log, committed, clock, crc32c, limits });
    for (const session of committed.tree.sessions()) this.#sessionClock.watch(session);
    this.#stopFollowingSessions = committed.onChange((changes) => this.#followSessions(changes));
  }

  /** Returns undefined if the leader is not active yet. Throws QuorumError 'storage'. */
  propose(
    ops: readonly (TreeOp | SessionOp)[],
    options: ProposalOptions,
  ): Promise<Outcome> | undefined {
    if (this.#proposals === undefined) return undefined;
    if (options.sessionId !== undefined) this.#sessionClock.touch(options.sessionId);
    const outcome = this.#proposals.propose(ops, options);
    this.#releaseFetches();
    return outcome;
  }

  /** The leader must be active. Throws QuorumError 'storage'. */
  shareBatches(propose: () => void): void {
    this.#proposals!.shareBatches(propose);
    this.#releaseFetches();
  }

  /** Appends a control batch. Resolves when it is committed. The leader must be active. */
  appendControl(batch: Uint8Array): Promise<Outcome> {
    const outcome = this.#proposals!.appendControl(batch);
    this.#releaseFetches();
    return outcome;
  }

  /** Called by `voterChanges`. */
  votersChanged(): void {
    this.#options.events.votersChanged();
  }

  touchSession(id: SessionId): boolean {
    return this.#sessionClock.touch(id);
  }

  /** Resolves when all proposals so far are answered. */
  async drained(): Promise<void> {
    await this.#proposals?.drained();
  }

  /** Rejects the waiting proposals with `error`. */
  stop(error: QuorumError): void {
    this.#isStopped = true;
    this.#sessionClock.stop();
    this.#stopFollowingSessions?.();
    this.checkQuorum.stop();
    const proposals = this.#proposals;
    this.#proposals = undefined;
    proposals?.abandon(error);
    this.waiting.releaseAll();
  }

  #followSessions(changes: readonly TreeChange[]): void {
    for (const change of changes) {
      if (change.kind === 'sessionOpened') this.#sessionClock.watch(change.session);
      else if (change.kind === 'sessionClosed') this.#sessionClock.forget(change.session.id);
    }
  }

  /** Called when the log has flushed more records. */
  flushed(): void {
    this.#advance();
  }

  /** Answers the waiting fetches of replicas that lack new records or the new high watermark. */
  #releaseFetches(): void {
    this.waiting.moved(this.#options.log.logEndOffset, this.#highWatermark);
  }

  /**
   * A replica fetches from `fetchOffset`. All records below this offset are on the replica's disk and match this log.
   */
  fetched(replica: ReplicaKey, fetchOffset: Offset): void {
    this.progress.fetched(replica, fetchOffset, this.#options.log.logEndOffset);
    this.#advance();
    this.voterChanges.replicaFetched(replica, fetchOffset);
  }

  /**
   * Advances the high watermark, but only to records of this epoch. Only flushed records count, also in the leader's
   * own log. The followers may flush sooner than the leader. The high watermark then waits for the leader, because a
   * snapshot of the tree must not be ahead of the log on its disk.
   */
  #advance(): void {
    if (this.#isStopped) return;
    const { log, self, voters, events } = this.#options;
    const endOffsets = voters.latest.map((voter) =>
      voter.id === self.id && voter.directoryId === self.directoryId
        ? log.flushedOffset
        : this.progress.endOffsetOf(voter),
    );
    const held = offset(Math.min(majorityOffset(endOffsets), log.flushedOffset));
    // Records of an older epoch are not committed when a majority has them. They are committed together with a later
    // record of this epoch (Raft, section 5.4.2).
    if (held <= this.startOffset) return;
    if (held <= this.#highWatermark) return;
    this.#highWatermark = held;
    log.setHighWatermark?.(held);
    events.advanced(held);
    try {
      this.#proposals?.advance(held);
    } catch (thrown) {
      events.failed(asError(thrown));
      return;
    }
    if (this.#proposals !== undefined) events.applied();
    else if (held > this.startOffset) events.epochStartCommitted();
    this.#releaseFetches();
    if (!this.voterChanges.isPending && !isVoterIn(voters.latest, self.id, self.directoryId))
      events.removed();
  }
}

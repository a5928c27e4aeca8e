/**
 * A member of the metadata quorum consists of several parts, which bootstrap the quorum, hold elections, act as leader
 * or follower, and serve reads (member-parts.ts creates and connects them). `MemberCore` holds the state that they
 * share, including the log, the high watermark, the voters, and the state machine for the member's role.
 */
import type { ActorRefFrom } from 'xstate';
import type { Clock, Logger } from '@odradek/ports';
import type { LeaderEpoch, NodeId, Offset } from '@odradek/protocol';
import { QuorumError } from '../errors.ts';
import type { SnapshotId } from '../tree/snapshot.ts';
import { CommittedTree } from './committed-tree.ts';
import type { ElectionState, LogEnd } from './election.ts';
import type { LeaderAndEpoch } from './messages.ts';
import { Observation } from './observation.ts';
import { noPeers, type QuorumPeers } from './peers.ts';
import type { MemberEvent } from './quorum-member.events.ts';
import type { quorumMemberMachine } from './quorum-member.machine.ts';
import type { QuorumLog } from './quorum-log.ts';
import type { QuorumMemberOptions } from './quorum-member.types.ts';
import type { Recovered } from './recovery.ts';
import type { ReplicaKey } from './replica-progress.ts';
import { Timeouts } from './timeouts.ts';
import { isVoterIn, type VoterHistory } from './voters.ts';
import { Waiters } from './waiting.ts';

export class MemberCore {
  readonly options: QuorumMemberOptions;
  readonly self: ReplicaKey;
  readonly log: QuorumLog;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly peers: QuorumPeers;
  readonly timeouts: Timeouts;
  readonly committed: CommittedTree;
  readonly voters: VoterHistory;
  readonly observation: Observation;
  /** Callers that wait for a change of this member's state. */
  readonly waiters = new Waiters();
  highWatermark: Offset;
  /** The snapshot that is just replacing the log. */
  installing: SnapshotId | undefined;
  /** The last epoch whose leader has answered that it does not lead any more. */
  #epochWithoutLeader: LeaderEpoch | undefined;
  #failure: Error | null = null;
  #actor: ActorRefFrom<typeof quorumMemberMachine> | undefined;

  constructor(options: QuorumMemberOptions, { election, snapshot, voters }: Recovered) {
    this.options = options;
    this.self = { id: options.nodeId, directoryId: options.directoryId };
    this.log = options.log;
    this.clock = options.clock;
    this.logger = options.logger;
    this.peers = options.peers ?? noPeers;
    this.timeouts = new Timeouts(options);
    this.voters = voters;
    this.observation = new Observation(this.self, options.probe?.observer);
    this.observation.voteRecovered(election);
    this.committed = new CommittedTree(snapshot, options.logger);
    this.highWatermark = this.committed.nextOffset;
  }

  /** Sets the state machine of the member's role. It is created last, because its effects need the parts. */
  attach(actor: ActorRefFrom<typeof quorumMemberMachine>): void {
    this.#actor = actor;
  }

  get actor(): ActorRefFrom<typeof quorumMemberMachine> {
    return this.#actor!;
  }

  get election(): ElectionState {
    return this.actor.getSnapshot().context.election;
  }

  get leaderAndEpoch(): LeaderAndEpoch {
    const { epoch, leaderId } = this.election;
    return { epoch, leaderId };
  }

  get isRunning(): boolean {
    return this.actor.getSnapshot().status === 'active';
  }

  readonly clusterId = (): string | null => this.options.clusterId?.() ?? null;

  /** Whether a request belongs to another cluster. Returns false if one of the two cluster ids is unknown. */
  isOtherCluster(clusterId: string | null): boolean {
    const own = this.clusterId();
    return clusterId !== null && own !== null && clusterId !== own;
  }

  /**
   * The end of the log for comparisons between logs. If the log is empty after a snapshot, the last epoch is that of
   * the snapshot. While a snapshot replaces the log, this is the end of the snapshot: a candidate without the
   * snapshot's records must not win.
   */
  readonly logEnd = (): LogEnd => {
    const { installing } = this;
    if (installing !== undefined)
      return { lastEpoch: installing.epoch, endOffset: installing.nextOffset };
    const { latestEpoch, logEndOffset } = this.log;
    const { epoch, nextOffset } = this.committed.snapshotId;
    const lastEpoch = latestEpoch < 0 && nextOffset === logEndOffset ? epoch : latestEpoch;
    return { lastEpoch: Math.max(lastEpoch, 0) as LeaderEpoch, endOffset: logEndOffset };
  };

  /**
   * The end of the flushed log, which a candidate sends in its vote requests. Records that are only in memory do not
   * count. If this member's disk is full, a member that has flushed these records should lead instead.
   */
  readonly flushedEnd = (): LogEnd => {
    const { flushedOffset, logEndOffset } = this.log;
    if (this.installing !== undefined || flushedOffset >= logEndOffset) return this.logEnd();
    const { epoch, nextOffset } = this.committed.snapshotId;
    const lastEpoch =
      flushedOffset > nextOffset ? this.log.epochAt((flushedOffset - 1) as Offset) : epoch;
    return { lastEpoch: Math.max(lastEpoch ?? 0, 0) as LeaderEpoch, endOffset: flushedOffset };
  };

  get isVoter(): boolean {
    return isVoterIn(this.voters.latest, this.self.id, this.self.directoryId);
  }

  /** Sends an event to the state machine. Does nothing if the state machine has stopped. */
  send(event: MemberEvent): void {
    if (this.isRunning) this.actor.send(event);
  }

  /** The leader of this epoch has answered that it does not lead any more. It will not lead again in this epoch. */
  leaderResigned(epoch: LeaderEpoch): void {
    this.#epochWithoutLeader = epoch;
    this.send({ type: 'leader.left', epoch, isSuccessor: false });
  }

  /** Passes the voters of the log to the state machine after they have changed. */
  votersChanged(): void {
    this.send({ type: 'voters.changed', voters: this.voters.latest });
  }

  /** Called with the epoch and the leader, if known, of each response from another member. */
  readonly epochSeen = (epoch: LeaderEpoch, namedLeaderId: NodeId | null): void => {
    // Other members may still name a leader that has resigned. Without this check, the member would ask the former
    // leader again, be rejected, and so on.
    const leaderId = epoch === this.#epochWithoutLeader ? null : namedLeaderId;
    // Nearly all responses contain known values. The state machine gets only new ones.
    const { election } = this;
    const isKnown = epoch === election.epoch && (leaderId === null || election.leaderId !== null);
    if (isKnown || epoch < election.epoch) return;
    if (leaderId !== null) this.send({ type: 'leader.discovered', epoch, leaderId });
    // An epoch without a known leader matters only to voters.
    else if (this.isVoter) this.send({ type: 'epoch.observed', epoch });
  };

  get failure(): Error | null {
    return this.#failure;
  }

  /** Records a failure. Returns the first one, because later failures may only follow from it. */
  recordFailure(error: Error): Error {
    this.#failure ??= error;
    return this.#failure;
  }

  /** Stops the member because of a failure. */
  fail(error: Error): void {
    if (!this.isRunning) return;
    this.logger.error('the metadata log has failed: this member stops', { error });
    this.send({ type: 'log.failed', reason: this.recordFailure(error).message });
  }

  /** Returns why the member has stopped, or undefined while it is running. */
  readonly stopReason = (): Error | undefined => {
    if (this.#failure !== null) return this.#failure;
    if (this.isRunning) return undefined;
    return new QuorumError('interrupted', 'this member of the metadata quorum was closed');
  };
}

/**
 * One member of the metadata quorum. Through this class, a broker reads and changes the cluster's metadata, which is a
 * tree of nodes as in ZooKeeper. The class also handles the requests that the broker receives from other members.
 *
 * The parts of a member:
 *
 *   role         quorum-member.machine.ts
 *   elections    election-requests.ts, election-handler.ts, quorum-state-writer.ts, bootstrap.ts
 *   leading      leader-role.ts, leadership.ts, proposals.ts, check-quorum.ts, voter-changes.ts, fetch-handler.ts
 *   following    follower-role.ts, fetcher.ts, follower-log.ts, snapshot-fetch.ts, applier.ts
 *   storage      recovery.ts, quorum-state-file.ts, snapshot-files.ts, snapshotter.ts
 *   reading      committed-tree.ts, linearizable-reads.ts, leadership-confirmation.ts
 *   all parts    member-core.ts (shared state), member-parts.ts (connects the parts)
 */
import { loadPeerParts, peerPartsAtHand } from '#peer-parts';
import { createActor, type AnyActorRef } from 'xstate';
import type {
  BeginQuorumEpochRequest,
  BeginQuorumEpochResponse,
  EndQuorumEpochRequest,
  EndQuorumEpochResponse,
  FetchRequest,
  FetchResponse,
  FetchSnapshotRequest,
  FetchSnapshotResponse,
  Offset,
  VoteRequest,
  VoteResponse,
} from '@odradek/protocol';
import { DRAIN_TIMEOUT_MS } from '../limits.ts';
import type { ReadonlyTree, SessionId, TreeChange } from '../tree/node.ts';
import type { ProposalOptions, TreeOp } from '../tree/operation.ts';
import { LinearizableReads } from './linearizable-reads.ts';
import { MemberCore } from './member-core.ts';
import { MemberParts } from './member-parts.ts';
import { MemberProposals } from './member-proposals.ts';
import type { PeerParts } from './peer-parts.ts';
import { roleOf } from './quorum-member.machine.ts';
import {
  METADATA_FOLDER,
  type MemberSnapshot,
  type NotLeader,
  type Proposal,
  type QuorumDescription,
  type QuorumMemberOptions,
  type SessionOpened,
} from './quorum-member.types.ts';
import { recover, type Recovered } from './recovery.ts';
import type { ReplicaKey } from './replica-progress.ts';
import { SnapshotFiles } from './snapshot-files.ts';
import type { VoterChange } from './voter-changes.ts';
import { idsOf, type Voter } from './voters.ts';
import { withTimeout } from './waiting.ts';

export class QuorumMember {
  /**
   * Recovers the state on the disk and starts the member. A lone voter leads when the promise resolves. If there are
   * several voters, the member has only started by then, because the others need its responses to elect a leader.
   * `ready` resolves when there is a leader and the tree is up to date.
   */
  static async start(options: QuorumMemberOptions): Promise<QuorumMember> {
    const folder = options.folder ?? METADATA_FOLDER;
    const snapshots = new SnapshotFiles({ ...options, folder });
    const recovered = await recover({ ...options, folder, snapshots });
    const isAlone =
      options.peers === undefined &&
      recovered.voters.latest.every(({ id }) => id === options.nodeId);
    const PartsForPeers = peerPartsAtHand ?? (isAlone ? undefined : await loadPeerParts());
    const member = new QuorumMember(options, folder, snapshots, recovered, PartsForPeers);
    await member.#join();
    return member;
  }

  readonly #core: MemberCore;
  readonly #parts: MemberParts;
  readonly #proposals: MemberProposals;
  readonly #reads: LinearizableReads;
  #closing: Promise<void> | undefined;

  private constructor(
    options: QuorumMemberOptions,
    folder: string,
    snapshots: SnapshotFiles,
    recovered: Recovered,
    PartsForPeers: typeof PeerParts | undefined,
  ) {
    const core = new MemberCore(options, recovered);
    this.#core = core;
    this.#proposals = new MemberProposals(core, () => this.#parts.leaderRole.leadership);
    this.#parts = new MemberParts(core, {
      folder,
      snapshots,
      PartsForPeers,
      sessionExpired: (id) => this.#proposals.expireSession(id),
    });
    this.#reads = new LinearizableReads(core, this.#parts.leaderRole);
    const { nodeId, directoryId, clock, log } = options;
    const input = {
      nodeId,
      directoryId,
      voters: core.voters.latest,
      election: recovered.election,
    };
    core.attach(createActor(this.#parts.machine(), { clock, input }));
    log.onFlushed = () => this.#parts.leaderRole.leadership?.flushed();
    log.onFailed = (error) => core.fail(error);
  }

  /**
   * The committed state that this member has received. It contains only complete multi-operations, in the order of the
   * log.
   */
  get tree(): ReadonlyTree {
    return this.#core.committed.tree;
  }

  /** The first offset whose record is not in `tree`. */
  get appliedOffset(): Offset {
    return this.#core.committed.nextOffset;
  }

  /** The state machine, for display. Code that depends on the state uses `snapshot`. */
  get actor(): AnyActorRef {
    return this.#core.actor;
  }

  get snapshot(): MemberSnapshot {
    const state = this.#core.actor.getSnapshot();
    const { election, voters } = state.context;
    return {
      role: roleOf(state),
      epoch: election.epoch,
      leaderId: election.leaderId,
      highWatermark: this.#core.highWatermark,
      logEndOffset: this.#core.log.logEndOffset,
      appliedOffset: this.#core.committed.nextOffset,
      voters: idsOf(voters),
      failure: this.#core.failure,
    };
  }

  /** Whether this member leads and has applied the whole log to its tree. */
  get acceptsProposals(): boolean {
    return this.#parts.leaderRole.leadership?.isActive === true;
  }

  /**
   * Grows as soon as this leader refuses proposals as `overloaded`. Their answers may come later. A caller whose
   * proposals depend on each other can use the count to stop in time.
   */
  get overloadCount(): number {
    return this.#parts.leaderRole.leadership?.overloadCount ?? 0;
  }

  /** Returns undefined if this member does not lead. */
  describe(): QuorumDescription | undefined {
    return this.#parts.leaderRole.describe();
  }

  /** The voters of the newest record, committed or not, with their endpoints if the record contains them. */
  get voterSet(): readonly Voter[] {
    return this.#core.voters.latest;
  }

  /**
   * Calls `listener` when the role, the epoch or the leader changes. It is not called for new offsets, because they
   * change with each flush. Read them from `snapshot`.
   */
  subscribe(listener: (snapshot: MemberSnapshot) => void): () => void {
    let last = this.snapshot;
    const compare = (): void => {
      const now = this.snapshot;
      if (now.role === last.role && now.epoch === last.epoch && now.leaderId === last.leaderId)
        return;
      last = now;
      listener(now);
    };
    const subscription = this.#core.actor.subscribe({ next: compare, complete: compare });
    return () => subscription.unsubscribe();
  }

  /**
   * Calls `listener` after each committed batch that has changed something, in the order of the log. `offset` is the
   * offset of the batch's last record.
   */
  onChange(listener: (changes: readonly TreeChange[], offset: Offset) => void): () => void {
    return this.#core.committed.onChange(listener);
  }

  /**
   * Resolves when there is a leader and this member has everything that was committed when the leader was found.
   * Rejects with QuorumError if the member fails or is closed first.
   */
  ready(): Promise<void> {
    return this.#reads.ready();
  }

  /**
   * Proposes a multi-operation: all operations take effect or none. The result arrives after the change is flushed,
   * committed and applied to the tree. The tree keeps the values, so the caller must not change their bytes.
   */
  propose(ops: readonly TreeOp[], options?: ProposalOptions): Promise<Proposal> {
    return this.#proposals.submit(ops, options);
  }

  /**
   * Calls `propose`, which must not throw. Its proposals share batches of the log, which is much cheaper than a batch for
   * each. Each proposal still takes effect or is refused on its own.
   */
  shareBatches(propose: () => void): void {
    this.#proposals.shareBatches(propose);
  }

  /** Opens a session. The result contains the timeout, which may differ from `timeoutMs` because of the limits. */
  openSession(options: { timeoutMs: number; password?: Uint8Array }): Promise<SessionOpened> {
    return this.#proposals.openSession(options);
  }

  /** Closes a session and deletes its ephemeral nodes. */
  closeSession(sessionId: SessionId): Promise<Proposal> {
    return this.#proposals.endSession(sessionId, 'closed');
  }

  /**
   * Records that the owner of a session has sent a request. A proposal of the session has the same effect. Returns
   * false if the session is not open or this member does not lead.
   */
  touchSession(sessionId: SessionId): boolean {
    return this.#parts.leaderRole.leadership?.touchSession(sessionId) ?? false;
  }

  /**
   * Resolves when the tree contains everything that was committed at the time of the call. The result is the end offset
   * of these records. Rejects with QuorumError 'unconfirmed' if no leader confirms the offset in time.
   */
  sync(): Promise<Offset> {
    return this.#reads.sync();
  }

  /** Resolves when `appliedOffset` is at least `nextOffset`. Rejects with QuorumError 'unconfirmed' after a timeout. */
  reach(nextOffset: number): Promise<void> {
    return this.#reads.reach(nextOffset);
  }

  /** Adds a voter, which must already follow the log as an observer. Voters change one at a time. */
  async addVoter(voter: Voter): Promise<VoterChange | NotLeader> {
    return (
      (await this.#parts.leaderRole.leadership?.voterChanges.add(voter)) ??
      this.#proposals.notLeader()
    );
  }

  /** Removes a voter. A leader that removes itself resigns when the change is committed. */
  async removeVoter(voter: ReplicaKey): Promise<VoterChange | NotLeader> {
    return (
      (await this.#parts.leaderRole.leadership?.voterChanges.remove(voter)) ??
      this.#proposals.notLeader()
    );
  }

  /** Gives up the leadership, if this member leads. The voter with the most complete log becomes the next candidate. */
  resign(): void {
    this.#core.send({ type: 'resignation.requested' });
  }

  // Requests of the other members

  answerVote(request: VoteRequest): Promise<VoteResponse> {
    return this.#parts.ofPeers.electionHandler.vote(request);
  }

  answerBeginQuorumEpoch(request: BeginQuorumEpochRequest): Promise<BeginQuorumEpochResponse> {
    return this.#parts.ofPeers.electionHandler.beginQuorumEpoch(request);
  }

  answerEndQuorumEpoch(request: EndQuorumEpochRequest): Promise<EndQuorumEpochResponse> {
    return this.#parts.ofPeers.electionHandler.endQuorumEpoch(request);
  }

  /** May take as long as the request's `maxWaitMs`. */
  answerFetch(request: FetchRequest): Promise<FetchResponse> {
    return this.#parts.ofPeers.fetchHandler.fetch(request);
  }

  answerFetchSnapshot(request: FetchSnapshotRequest): Promise<FetchSnapshotResponse> {
    return this.#parts.ofPeers.fetchHandler.fetchSnapshot(request);
  }

  /** Answers the proposals so far, then gives up the leadership and stops. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { clock, voters, actor, waiters } = this.#core;
    const { quorumState, leaderRole, electionRequests } = this.#parts;
    this.#proposals.close();
    quorumState.stopRetrying();
    const drained = leaderRole.leadership?.drained() ?? Promise.resolve();
    // With several voters, the majority may be unreachable, so the wait needs a timeout. A lone voter only waits for
    // its disk.
    if (voters.latest.length > 1)
      await withTimeout(clock, drained, DRAIN_TIMEOUT_MS).catch(() => {});
    else await drained;
    this.#core.send({ type: 'shutdown.requested' });
    actor.stop();
    waiters.changed();
    await electionRequests.epochEnded();
    await quorumState.written.catch(() => {});
    await this.#parts.lastChangeOfLog.catch(() => {});
    await this.#parts.applier.idle();
    await this.#parts.snapshotter.idle();
  }

  #join(): Promise<void> {
    const { actor, self, voters, waiters } = this.#core;
    const isAlone = voters.latest.length === 1 && voters.latest[0]!.id === self.id;
    const changed = (): void => waiters.changed();
    actor.subscribe({ next: changed, complete: changed });
    actor.start();
    return isAlone ? this.ready() : Promise.resolve();
  }
}

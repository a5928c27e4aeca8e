/**
 * One partition replica on this broker. A state machine (partition-replica.machine.ts) decides whether the replica
 * leads or follows, but appends and reads go to the log without passing through that machine.
 *
 * Invariants:
 * - A record is acknowledged only when it is committed (acks=all) or flushed (acks=1).
 * - The high watermark never moves back. Only followers read records above it.
 * - A follower flushes all its records before it fetches more.
 *
 * A replica can also be a mirror, a read-only copy of a partition in another cluster (mirroring.ts). A mirror fetches
 * like a follower, but may fetch more before its records are flushed.
 */
import type { AppendOutcome, PartitionLog } from '@odradek/log';
import { ErrorCode, type LeaderEpoch, type NodeId, type Offset } from '@odradek/protocol';
import { Acknowledgements, type Acknowledge } from './acknowledgements.ts';
import { append, type AppendRequest } from './appending.ts';
import type { PartitionAssignment } from './assignment.ts';
import { ALONE, type ReplicaCluster } from './cluster-view.ts';
import { advanceHighWatermark, isrChanged, roleFacts } from './committing.ts';
import {
  appendFetched,
  appendFirstBatch,
  divergenceFrom,
  followerPosition,
  whenFetchable,
  type FetchedOutcome,
  type FetchedRecords,
  type FollowerPosition,
  type Truncation,
} from './following.ts';
import { isFollowerIdle, type RepeatedFetch } from './idle-follower.ts';
import { mayEnterEpoch, whileTruncating } from './invariants.ts';
import { Leadership } from './leadership.ts';
import { commitFlushed, holdReads, truncated, type MirrorCleaning } from './mirroring.ts';
import { preferredReadReplica } from './read-replica.ts';
import type { EpochEnd, PartitionRead, ReadRequest } from './reading.ts';
import {
  accessError,
  assignmentOf,
  leadershipOf,
  readError,
  type ReplicaSettings,
  type ReplicaState,
  type Role,
} from './replica-state.ts';
import { endOffsetForEpoch, readPartition } from './serving-reads.ts';
import { SourceEnd } from './source-end.ts';
import { StallWatch } from './stall-watch.ts';
import { Watchers, type ReadWatcher } from './watchers.ts';

export interface PartitionReplicaOptions {
  readonly topic: string;
  readonly partition: number;
  readonly nodeId: NodeId;
  readonly settings: ReplicaSettings;
  /**
   * The log could not be read. The client receives only KAFKA_STORAGE_ERROR or CORRUPT_MESSAGE; this callback receives
   * the cause.
   */
  readonly onReadFailed: (error: unknown) => void;
  /**
   * Makes the log start offset outlast a crash. If the first attempt fails, it calls `onFailed`, and resolves when a later
   * one succeeds, unless a later call has taken its place. It never rejects.
   */
  readonly storeLogStart?: (onFailed: () => void) => Promise<void>;
  /** Absent in a broker without peers. */
  readonly cluster?: ReplicaCluster;
  /** The replica copies a partition of another cluster. Clients read it and cannot write to it (mirroring.ts). */
  readonly isMirror?: boolean;
}

export class PartitionReplica {
  /** The high watermark of a mirror's source. */
  readonly sourceEnd = new SourceEnd();
  /** Whether this follower or mirror makes no progress. */
  readonly stall = new StallWatch();
  /** Undefined until a mirror is fed. */
  cleaning: MirrorCleaning | undefined;
  readonly #state: ReplicaState;

  constructor(options: PartitionReplicaOptions) {
    const {
      cluster = ALONE,
      isMirror = false,
      topic,
      partition,
      nodeId,
      settings,
      onReadFailed,
    } = options;
    this.#state = {
      topic,
      partition,
      nodeId,
      settings,
      onReadFailed,
      cluster,
      mirror: isMirror
        ? { sourceEnd: this.sourceEnd, sourceStart: 0, areReadsHeld: false }
        : undefined,
      role: { kind: 'loading' },
      log: undefined,
      highWatermarkFloor: 0,
      firstBatch: undefined,
      storeLogStart: options.storeLogStart,
      unstoredStart: undefined,
      flushed: new Acknowledgements(),
      committed: new Acknowledgements(),
      watchers: new Watchers(),
    };
  }

  get topic(): string {
    return this.#state.topic;
  }

  get partition(): number {
    return this.#state.partition;
  }

  get nodeId(): NodeId {
    return this.#state.nodeId;
  }

  get isMirror(): boolean {
    return this.#state.mirror !== undefined;
  }

  get settings(): ReplicaSettings {
    return this.#state.settings;
  }

  set settings(settings: ReplicaSettings) {
    this.#state.settings = settings;
    this.leadership?.configured(settings.minInsyncReplicas);
  }

  /** Undefined until the log is open. */
  get log(): PartitionLog | undefined {
    return this.#state.log;
  }

  get role(): Role['kind'] {
    return this.#state.role.kind;
  }

  get assignment(): PartitionAssignment | undefined {
    return assignmentOf(this.#state);
  }

  /** Present while this replica leads. For descriptions, metrics and checks. */
  get leadership(): Leadership | undefined {
    return leadershipOf(this.#state);
  }

  /**
   * False for a new leader until its high watermark has reached the start of its epoch. Until then the leader does not
   * know which records are committed, and answers ListOffsets with OFFSET_NOT_AVAILABLE (KIP-207).
   */
  get isHighWatermarkKnown(): boolean {
    const { leadership, log } = this;
    return (
      leadership === undefined ||
      (log !== undefined && log.highWatermark >= leadership.epochStartOffset)
    );
  }

  /** The smallest log start offset of all running replicas: DeleteRecords waits for it (KIP-107). */
  get lowWatermark(): Offset | undefined {
    const { leadership, log } = this;
    if (leadership === undefined || log === undefined) return undefined;
    let low = log.logStartOffset;
    for (const replica of leadership.assignment.replicas) {
      const follower = leadership.follower(replica);
      const peer = this.#state.cluster.broker(replica);
      if (follower === undefined || peer === undefined || peer.isFenced) continue;
      if (follower.logStartOffset < low) low = follower.logStartOffset;
    }
    return low;
  }

  /** Produce requests that wait for a flush or for the in-sync replicas. */
  get waitingProduces(): number {
    return this.#state.flushed.size + this.#state.committed.size;
  }

  /** The log is open. */
  attach(log: PartitionLog): void {
    const state = this.#state;
    state.log = log;
    state.highWatermarkFloor = 0;
    log.onFlushed = (flushedOffset) => {
      state.flushed.reached(flushedOffset);
      if (state.role.kind === 'leader') advanceHighWatermark(state);
      else if (state.mirror !== undefined) commitFlushed(state);
    };
    log.onLogStartMoved = () => state.watchers.notify();
  }

  /** The log is closed, and another log will take its place. */
  detach(): void {
    this.leadership?.end();
    this.stall.forgetLog();
    this.#state.log = undefined;
  }

  /** Called by the state machine of the replica, like `follow` and `goOffline`. */
  lead(assignment: PartitionAssignment): void {
    const state = this.#state;
    const { log, watchers } = state;
    if (!mayEnterEpoch(state, assignment)) return;
    // Mirrors never lead, so the topic is an ordinary one now.
    state.mirror = undefined;
    if (log === undefined)
      throw new Error(`${this.topic}-${this.partition} cannot lead: its log is not open`);
    log.completed();
    this.stall.clear();
    const previous = this.leadership;
    if (previous?.assignment.leaderEpoch === assignment.leaderEpoch) previous.assigned(assignment);
    else {
      previous?.end();
      // A leader that leads again in the next epoch still has the records of waiting producers. It acknowledges them
      // when they are committed in the new epoch, as Kafka does. A replica that was a follower before answers them with
      // an error.
      if (previous === undefined) this.#failWaiting(ErrorCode.NOT_LEADER_OR_FOLLOWER);
      this.#beginLeadership(assignment, log);
    }
    isrChanged(state);
    watchers.notify();
  }

  #beginLeadership(assignment: PartitionAssignment, log: PartitionLog): void {
    const state = this.#state;
    const { nodeId, topic, partition, cluster } = state;
    const leadership = new Leadership({
      nodeId,
      topic,
      partition,
      assignment,
      log,
      cluster,
      minInsyncReplicas: state.settings.minInsyncReplicas,
      onIsrChanged: () => isrChanged(state),
    });
    state.role = { kind: 'leader', leadership };
    const { logEndOffset } = log;
    cluster.observer?.leaderBecame?.({ ...roleFacts(state, assignment), logEndOffset });
  }

  follow(assignment: PartitionAssignment): void {
    const state = this.#state;
    const { role, log } = state;
    if (!mayEnterEpoch(state, assignment)) return;
    const isSameEpoch =
      role.kind === 'follower' && role.assignment.leaderEpoch === assignment.leaderEpoch;
    this.leadership?.end();
    state.role = { kind: 'follower', assignment };
    // After an unclean stop, the next registration removes the broker from every ISR. So a replica in the ISR has
    // caught up since, and its log is complete.
    if (assignment.isr.includes(this.nodeId)) log?.completed();
    if (!isSameEpoch) this.#abandon(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    if (this.isMirror) commitFlushed(state);
  }

  /** The log of a mirror diverges from its source: clients cannot read it until it is truncated. */
  holdReads(): void {
    holdReads(this.#state);
  }

  /** After a shortage of disk space or file descriptors, a broker without peers goes on serving reads. */
  goOffline(reason: string, isShortage = false): void {
    const { leadership } = this;
    const servesReads = isShortage && this.#state.cluster === ALONE;
    const servedAs = servesReads ? leadership?.assignment : undefined;
    leadership?.end();
    this.#state.role = { kind: 'offline', reason, servedAs };
    this.#abandon(ErrorCode.KAFKA_STORAGE_ERROR);
  }

  /** The partition is deleted, or the broker stops. */
  retire(errorCode: ErrorCode): void {
    this.leadership?.end();
    this.#state.role = { kind: 'loading' };
    this.#abandon(errorCode);
  }

  /** NONE if a client with this leader epoch (-1: any epoch) may use this replica. */
  leaderError(currentLeaderEpoch: number, mayReadFollower = false): ErrorCode {
    return accessError(this.#state, currentLeaderEpoch, mayReadFollower);
  }

  /** As `leaderError`, for a request that changes nothing. */
  readError(currentLeaderEpoch: number): ErrorCode {
    return readError(this.#state, currentLeaderEpoch, false);
  }

  /**
   * Appends at once. `acknowledge` is called when the records are as safe as `acks` requires, never before this method
   * returns, and never for a refused append. With acks=0 it is not called at all.
   */
  append(request: AppendRequest, acknowledge: Acknowledge): AppendOutcome {
    return append(this.#state, request, acknowledge);
  }

  /** The end of a leader epoch in this log (KIP-101), for followers and clients that compare it with theirs. */
  endOffsetForEpoch(epoch: number): EpochEnd {
    return endOffsetForEpoch(this.#state, epoch);
  }

  /**
   * Reads whole batches, beginning with the batch that contains the fetch offset. Returns no promise if the batches are
   * in memory. Never rejects.
   */
  read(request: ReadRequest): PartitionRead | Promise<PartitionRead> {
    return readPartition(this.#state, request);
  }

  /**
   * Call this when another part of the broker could not read the log. The consequences are the same as for a client's
   * read.
   */
  readFailed(cause: unknown): void {
    if (this.leaderError(-1) === ErrorCode.NONE) this.#state.onReadFailed(cause);
  }

  /** The replica in the client's rack that the client should read instead of this leader (KIP-392), if there is one. */
  preferredReadReplica(clientRack: string, fetchOffset: Offset): NodeId | undefined {
    const { leadership, nodeId } = this;
    return leadership === undefined || clientRack === ''
      ? undefined
      : preferredReadReplica(leadership, nodeId, clientRack, fetchOffset, this.#state.cluster);
  }

  /**
   * Called twice in each replica.lag.time.max.ms. Proposes an ISR without the members that lag for too long. It also
   * advances the high watermark, which may have waited for a follower that was about to join the ISR and then stopped
   * fetching. No other event would advance it.
   */
  shrinkIsr(): void {
    this.leadership?.shrinkIsr();
    advanceHighWatermark(this.#state);
  }

  /** Whether the leader may skip this partition in the fetches of a follower. */
  isFollowerIdle(fetch: RepeatedFetch): boolean {
    return isFollowerIdle(this.#state, fetch);
  }

  /** For metrics, throttles and descriptions. */
  isInSync(nodeId: NodeId): boolean {
    return this.leadership?.isr.committed.includes(nodeId) ?? false;
  }

  /**
   * From where to fetch in this leader epoch. Undefined if the replica does not follow in the epoch, or has to flush
   * first.
   */
  followerPosition(epoch: LeaderEpoch): FollowerPosition | undefined {
    return followerPosition(this.#state, epoch);
  }

  /** Appends what the leader of this epoch sent for `fetchOffset`. */
  appendFetched(epoch: LeaderEpoch, fetchOffset: Offset, fetched: FetchedRecords): FetchedOutcome {
    return appendFetched(this.#state, epoch, fetchOffset, fetched);
  }

  /** Resolves when the next fetch may be sent. */
  whenFetchable(): Promise<void> {
    return whenFetchable(this.#state);
  }

  /** How to truncate the log, by the epoch end that the leader sent. */
  divergenceFrom(leaders: EpochEnd): Truncation {
    return divergenceFrom(this.#openLog('diverges'), leaders);
  }

  /** Resolves when the truncation is durable. `beforeAppend` runs after it, and before the log gets new records. */
  async truncate(truncation: Truncation, beforeAppend?: () => Promise<void>): Promise<void> {
    const log = this.#openLog('is truncated');
    await whileTruncating(this.#state, log, () =>
      truncation.kind === 'cut'
        ? log.truncateTo(truncation.endOffset)
        : log.truncateFullyAndStartAt(truncation.startOffset),
    );
    if (this.#state.mirror !== undefined) truncated(this.#state.mirror);
    await beforeAppend?.();
    await appendFirstBatch(this.#state, log);
  }

  #openLog(what: string): PartitionLog {
    const { log, topic, partition } = this.#state;
    if (log === undefined)
      throw new Error(`${topic}-${partition} ${what}, but its log is not open`);
    return log;
  }

  /**
   * With `ofAppends` the watcher is also called after each append. Followers need this, because they read uncommitted
   * records.
   */
  watch(watcher: ReadWatcher, { ofAppends = false } = {}): void {
    this.#state.watchers.add(watcher, ofAppends);
  }

  unwatch(watcher: ReadWatcher): void {
    this.#state.watchers.delete(watcher);
  }

  #abandon(errorCode: ErrorCode): void {
    this.#failWaiting(errorCode);
    this.#state.watchers.notify();
  }

  #failWaiting(errorCode: ErrorCode): void {
    this.#state.flushed.failAll(errorCode);
    this.#state.committed.failAll(errorCode);
  }
}

/**
 * Contains the state that the leader of a partition keeps during one leader epoch: the progress of the followers, the
 * ISR, and a proposed change of the ISR. `Leadership` calculates the high watermark from this state, and does no I/O.
 * `ReplicaCluster` (cluster-view.ts) sends the proposed changes to the controller.
 */
import type { PartitionLog } from '@odradek/log';
import { ErrorCode, type NodeId, type Offset } from '@odradek/protocol';
import { effectiveMinIsr, offlineOf, type PartitionAssignment } from './assignment.ts';
import type { IsrAnswer, ReplicaCluster } from './cluster-view.ts';
import { FollowerProgress, type FollowerFetch } from './follower-progress.ts';
import { nextHighWatermark } from './high-watermark.ts';
import { committedIsr, expanding, retracting, shrinking, type IsrState } from './isr-state.ts';

type LeaderLog = Pick<PartitionLog, 'topicId' | 'logEndOffset' | 'flushedOffset' | 'highWatermark'>;

export interface LeadershipOptions {
  readonly nodeId: NodeId;
  readonly topic: string;
  readonly partition: number;
  readonly assignment: PartitionAssignment;
  readonly log: LeaderLog;
  readonly cluster: ReplicaCluster;
  readonly minInsyncReplicas: number;
  /** The controller's answer changed the committed or the maximal ISR: the high watermark may advance. */
  readonly onIsrChanged: () => void;
}

/** Others only read the public fields. */
export class Leadership {
  /** The log end offset when the epoch began. Records before it are of earlier epochs. */
  readonly epochStartOffset: Offset;
  assignment: PartitionAssignment;
  isr: IsrState;
  /** Records are committed only while the ISR has at least this size. */
  minIsr = 1;
  /** The ISR is too small for the high watermark to advance. */
  isUnderMinIsr = false;
  /** The epoch has ended on this broker. */
  isOver = false;
  readonly #options: LeadershipOptions;
  readonly #log: LeaderLog;
  readonly #followers = new Map<NodeId, FollowerProgress>();
  #minInsyncReplicas: number;
  /** The number of the last proposal: answers to older ones are ignored. */
  #proposal = 0;
  #isOutstanding = false;

  constructor(options: LeadershipOptions) {
    this.#options = options;
    this.#log = options.log;
    this.#minInsyncReplicas = options.minInsyncReplicas;
    this.assignment = options.assignment;
    this.isr = committedIsr(options.assignment.isr);
    this.epochStartOffset = options.log.logEndOffset;
    this.#keepFollowers();
    this.#compareIsr();
  }

  follower(nodeId: NodeId): FollowerProgress | undefined {
    return this.#followers.get(nodeId);
  }

  /** The topic's settings have changed. */
  configured(minInsyncReplicas: number): void {
    this.#minInsyncReplicas = minInsyncReplicas;
    this.#compareIsr();
  }

  /**
   * The registration changed within the epoch. That settles the proposal: either it was committed, or the new partition
   * epoch fences it.
   */
  assigned(assignment: PartitionAssignment): void {
    const known = this.assignment.partitionEpoch;
    // An answer of the controller may have brought a newer registration already.
    if (assignment.partitionEpoch < known) return;
    this.assignment = assignment;
    if (assignment.partitionEpoch > known) this.#settle(assignment.isr);
    this.#keepFollowers();
    this.#compareIsr();
  }

  /** The epoch has ended on this broker: later answers are ignored. */
  end(): void {
    this.isOver = true;
  }

  /**
   * Whether the broker has registered again since it got this epoch (KIP-903). A broker epoch above the known one is
   * accepted: the metadata of this broker may lag.
   */
  isOfOldBrokerEpoch(nodeId: NodeId, brokerEpoch: number): boolean {
    const { cluster } = this.#options;
    const known = cluster.broker(nodeId)?.brokerEpoch ?? -1;
    return brokerEpoch >= 0 && brokerEpoch < known;
  }

  /** The follower's log agrees with this one up to the fetch offset. */
  noteFetch(fetch: FollowerFetch): void {
    const follower = this.#followers.get(fetch.nodeId);
    if (follower === undefined) return;
    follower.fetched(fetch, this.#log.logEndOffset, this.#options.cluster.clock.monotonicMs());
    this.#expandBy(follower);
  }

  /**
   * The high watermark advances only if the ISR has at least min.insync.replicas members. Only fetches of this leader
   * epoch count. While a change of the ISR is not committed, the high watermark waits for the replicas of the old and
   * the new ISR (docs/internals/cluster.md, replication rules 2 to 4).
   */
  nextHighWatermark(): Offset {
    const { highWatermark } = this.#log;
    if (this.isUnderMinIsr) return highWatermark;
    const next = nextHighWatermark(highWatermark, this.isr.maximal, this.#endOf);
    const mayWait = next > highWatermark && this.#followers.size > 0;
    return mayWait ? this.#waitingForJoiners(next) : next;
  }

  readonly #endOf = (member: NodeId): Offset | undefined =>
    member === this.#options.nodeId
      ? this.#log.flushedOffset
      : this.#followers.get(member)?.endOffset;

  /** Called periodically: proposes an ISR without the members that have lagged for too long. */
  shrinkIsr(): void {
    const { cluster, nodeId } = this.#options;
    if (this.isr.change !== null) {
      // The retraction was refused. Either a new registration is on its way, or the leader must propose again.
      if (!this.#isOutstanding && this.isr.change.kind === 'retracting') this.#propose();
      return;
    }
    const nowMs = cluster.clock.monotonicMs();
    const lagTimeMaxMs = cluster.lagTimeMaxMs();
    const lagging = this.isr.committed.filter((member) => {
      if (member === nodeId) return false;
      const follower = this.#followers.get(member);
      return !follower?.isCaughtUp(this.#log.logEndOffset, nowMs, lagTimeMaxMs);
    });
    if (lagging.length === 0) return;
    this.isr = shrinking(this.isr, new Set(lagging));
    this.#propose();
  }

  /**
   * The high watermark waits for a follower that is about to join the ISR, for at most replica.lag.time.max.ms.
   * Otherwise the follower might never reach it.
   */
  #waitingForJoiners(next: Offset): Offset {
    const { cluster } = this.#options;
    const nowMs = cluster.clock.monotonicMs();
    let highWatermark = next;
    for (const follower of this.#followers.values()) {
      const { endOffset, nodeId } = follower;
      if (
        endOffset === undefined ||
        endOffset >= highWatermark ||
        this.isr.maximal.includes(nodeId)
      ) {
        continue;
      }
      if (!follower.isCaughtUp(this.#log.logEndOffset, nowMs, cluster.lagTimeMaxMs())) continue;
      if (this.#isEligible(follower)) highWatermark = endOffset;
    }
    return highWatermark < this.#log.highWatermark ? this.#log.highWatermark : highWatermark;
  }

  /**
   * A follower joins the ISR when it has all committed records and has reached the start of this leader epoch. Its
   * fetches must contain the broker epoch that is in the metadata.
   */
  #expandBy(follower: FollowerProgress): void {
    const { nodeId, endOffset } = follower;
    if (this.isr.change !== null || this.isr.committed.includes(nodeId)) return;
    if (endOffset === undefined || endOffset < this.#log.highWatermark) return;
    if (endOffset < this.epochStartOffset || !this.#isEligible(follower)) return;
    this.isr = expanding(this.isr, nodeId);
    this.#reportJoiner(follower, endOffset);
    this.#propose();
  }

  #reportJoiner(follower: FollowerProgress, endOffset: Offset): void {
    const { cluster, nodeId, topic, partition } = this.#options;
    cluster.observer?.joinProposed?.({
      nodeId,
      topic,
      partition,
      leaderEpoch: this.assignment.leaderEpoch,
      followerId: follower.nodeId,
      brokerEpoch: follower.brokerEpoch ?? -1,
      endOffset,
    });
  }

  /**
   * A follower may join the ISR if its log has not failed, its broker is not fenced or shutting down, and its broker
   * epoch is current (KIP-903).
   */
  #isEligible({ nodeId, brokerEpoch }: FollowerProgress): boolean {
    const { cluster } = this.#options;
    if (offlineOf(this.assignment).includes(nodeId)) return false;
    const peer = cluster.broker(nodeId);
    if (peer === undefined || peer.isFenced || peer.isShuttingDown) return false;
    return brokerEpoch === -1 || brokerEpoch === peer.brokerEpoch;
  }

  #propose(): void {
    const { cluster, partition, nodeId } = this.#options;
    const own = ++this.#proposal;
    this.#isOutstanding = true;
    cluster.proposeIsr(
      {
        topicId: this.#log.topicId,
        partition,
        leaderEpoch: this.assignment.leaderEpoch,
        partitionEpoch: this.assignment.partitionEpoch,
        isr: this.isr.change!.proposed.map((brokerId) => ({
          brokerId,
          // -1 for this broker and for members that have not fetched in this epoch: the controller has checked them
          // earlier.
          brokerEpoch:
            brokerId === nodeId ? -1 : (this.#followers.get(brokerId)?.brokerEpoch ?? -1),
        })),
      },
      (answer) => {
        if (own === this.#proposal && !this.isOver) this.#answered(answer);
      },
    );
  }

  #answered(answer: IsrAnswer): void {
    this.#isOutstanding = false;
    const { leaderEpoch, partitionEpoch } = this.assignment;
    if (answer.errorCode === ErrorCode.NONE) {
      if (answer.leaderEpoch !== leaderEpoch || answer.partitionEpoch < partitionEpoch) return;
      this.assignment = {
        ...this.assignment,
        isr: answer.isr,
        partitionEpoch: answer.partitionEpoch,
      };
      this.#settle(answer.isr);
      this.#options.onIsrChanged();
      return;
    }
    switch (answer.errorCode) {
      case ErrorCode.INELIGIBLE_REPLICA:
      case ErrorCode.OPERATION_NOT_ATTEMPTED:
        if (this.isr.change?.kind === 'retracting') return;
        if (!answer.isAmbiguous) {
          this.isr = committedIsr(this.isr.committed);
          this.#options.onIsrChanged();
          return;
        }
        this.isr = retracting(this.isr);
        this.#propose();
        return;
      default:
      // The registration has changed. The metadata log brings the new one, which may contain the proposed ISR. Until
      // then all replicas that may be members count.
    }
  }

  #settle(isr: readonly NodeId[]): void {
    this.#proposal++;
    this.#isOutstanding = false;
    this.isr = committedIsr(isr);
    this.#compareIsr();
  }

  /** Must follow each change of the committed ISR, the replicas or min.insync.replicas. */
  #compareIsr(): void {
    this.minIsr = effectiveMinIsr(this.#minInsyncReplicas, this.assignment.replicas.length);
    this.isUnderMinIsr = this.isr.committed.length < this.minIsr;
  }

  #keepFollowers(): void {
    const { nodeId, cluster } = this.#options;
    const { replicas } = this.assignment;
    for (const known of this.#followers.keys()) {
      if (!replicas.includes(known)) this.#followers.delete(known);
    }
    const nowMs = cluster.clock.monotonicMs();
    for (const replica of replicas) {
      if (replica === nodeId || this.#followers.has(replica)) continue;
      const isInSync = this.isr.committed.includes(replica);
      this.#followers.set(
        replica,
        new FollowerProgress(replica, isInSync, this.#log.logEndOffset, nowMs),
      );
    }
  }
}

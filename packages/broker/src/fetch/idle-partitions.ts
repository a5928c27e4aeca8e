/**
 * Skips the idle partitions in a follower's fetch session, so that the cost of a fetch depends on the number of active
 * partitions and not on the size of the session.
 *
 * A partition is idle while the follower is in sync, has all records, and knows the leader's high watermark and log
 * start offset (replication/src/idle-follower.ts). It becomes active again when a request names it, or when it changes
 * on the leader: through an append, a new assignment or a new log start offset.
 */
import { offset, type NodeId } from '@odradek/protocol';
import type { PartitionReplica } from '@odradek/replication';
import type { FetchTarget, SessionPartition } from './fetch-target.ts';

export interface SessionFollower {
  readonly nodeId: NodeId;
  readonly brokerEpoch: number;
}

/** Finds the replica of a target on this broker. */
export type ReplicaFinder = (target: FetchTarget) => PartitionReplica | undefined;

/** The partitions that one request reads. Both lists grow if partitions become active while the request waits. */
export interface ActivePartitions {
  readonly partitions: SessionPartition[];
  readonly targets: FetchTarget[];
  /** See `GatherHost`. Undefined if no partition is idle. */
  readonly onTargetAdded?: (listener: (() => void) | undefined) => void;
}

export class IdlePartitions {
  readonly follower: SessionFollower;
  /** In the order in which they must be read. */
  readonly #active: Set<SessionPartition>;
  /** Each function stops the skipping of its partition. */
  readonly #idle = new Map<SessionPartition, () => void>();
  /** Adds a partition to the latest request. */
  #onActive: ((partition: SessionPartition) => void) | undefined;
  #lastFetchMs = -Infinity;

  constructor(follower: SessionFollower, partitions: Iterable<SessionPartition>) {
    this.follower = follower;
    this.#active = new Set(partitions);
  }

  /** A request has added or changed the partition. */
  activate(partition: SessionPartition): void {
    this.#endIdle(partition);
    this.#active.add(partition);
  }

  remove(partition: SessionPartition): void {
    this.#endIdle(partition);
    this.#active.delete(partition);
  }

  readLast(partition: SessionPartition): void {
    if (this.#active.delete(partition)) this.#active.add(partition);
  }

  /** The session has ended: stops watching the replicas. */
  close(): void {
    for (const partition of this.#idle.keys()) this.#endIdle(partition);
  }

  /** Call this once for each request, after its changes were applied to the session. */
  beginFetch(nowMs: number, replicaOf: ReplicaFinder): ActivePartitions {
    this.#onActive = undefined;
    this.#lastFetchMs = nowMs;
    for (const partition of this.#active)
      if (partition.isQuiet) this.#skipIfIdle(partition, replicaOf);
    const partitions = [...this.#active];
    const targets = partitions.map((it) => it.target);
    if (this.#idle.size === 0) return { partitions, targets };
    let onAdded: (() => void) | undefined;
    this.#onActive = (partition) => {
      partitions.push(partition);
      targets.push(partition.target);
      onAdded?.();
    };
    return { partitions, targets, onTargetAdded: (listener) => void (onAdded = listener) };
  }

  #skipIfIdle(partition: SessionPartition, replicaOf: ReplicaFinder): void {
    const { target, sentHighWatermark, sentLogStartOffset } = partition;
    const fetch = {
      nodeId: this.follower.nodeId,
      brokerEpoch: this.follower.brokerEpoch,
      fetchOffset: offset(target.fetchOffset),
      logStartOffset: offset(Math.max(0, target.logStartOffset)),
      currentLeaderEpoch: target.currentLeaderEpoch,
      sentHighWatermark,
      sentLogStartOffset,
    };
    const replica = replicaOf(target);
    if (replica?.isFollowerIdle(fetch) !== true) return;
    const wake = (): void => {
      if (!this.#idle.has(partition)) return;
      this.activate(partition);
      this.#onActive?.(partition);
    };
    this.#active.delete(partition);
    const progress = replica.leadership!.follower(fetch.nodeId)!;
    // A fetch that skips the partition still counts as a fetch of it. Otherwise the follower would seem to lag, and
    // could be removed from the ISR when the first record arrives after a long pause.
    const skipping = { lastFetchMs: () => this.#lastFetchMs, onReplaced: wake };
    progress.beginSkipping(skipping);
    replica.watch(wake, { ofAppends: true });
    this.#idle.set(partition, () => {
      progress.endSkipping(skipping);
      replica.unwatch(wake);
    });
  }

  #endIdle(partition: SessionPartition): void {
    this.#idle.get(partition)?.();
    this.#idle.delete(partition);
  }
}

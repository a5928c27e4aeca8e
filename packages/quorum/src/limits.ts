/**
 * The metadata quorum stores the cluster's metadata in a ZooKeeper-like tree. This file defines the limits of that
 * tree, and the quorum's own limits and timeouts.
 */

/**
 * Only the leader checks these limits, before it accepts a change. They are not checked again when the log is replayed,
 * so members with different limits still build the same tree.
 */
export interface TreeLimits {
  /** Size of a node's value. ZooKeeper's `jute.maxbuffer` has the same default, 1 MiB. */
  readonly valueBytesMax: number;
  /** In UTF-16 code units. */
  readonly pathLengthMax: number;
  readonly pathDepthMax: number;
  readonly childrenMax: number;
  readonly nodesMax: number;
  readonly opsPerMultiMax: number;
  /**
   * Paths and values of one multi-operation together. A multi-operation becomes one record batch, which must fit into
   * one read of the log.
   */
  readonly multiBytesMax: number;
  readonly sessionsMax: number;
  readonly sessionTimeoutMsMin: number;
  readonly sessionTimeoutMsMax: number;
}

export const TREE_LIMITS: TreeLimits = {
  valueBytesMax: 1024 * 1024,
  pathLengthMax: 1024,
  pathDepthMax: 32,
  childrenMax: 250_000,
  nodesMax: 1_000_000,
  opsPerMultiMax: 10_000,
  multiBytesMax: 8 * 1024 * 1024,
  sessionsMax: 10_000,
  sessionTimeoutMsMin: 100,
  sessionTimeoutMsMax: 30 * 60_000,
};

/** Limits for proposals that wait for their commit. Above one of them, a proposal is refused as `overloaded`. */
export interface QuorumLimits extends TreeLimits {
  readonly pendingProposalsMax: number;
  readonly pendingBytesMax: number;
}

export const QUORUM_LIMITS: QuorumLimits = {
  ...TREE_LIMITS,
  pendingProposalsMax: 100_000,
  pendingBytesMax: 64 * 1024 * 1024,
};

/** Kafka's default of `metadata.log.max.record.bytes.between.snapshots`. */
export const SNAPSHOT_INTERVAL_BYTES = 20 * 1024 * 1024;
/** The newest snapshot and the one before it, in case the newest is damaged. The log starts at the older one. */
export const SNAPSHOTS_KEPT = 2;

/** Size of one read while the log is replayed. A larger batch is read whole. */
export const REPLAY_READ_BYTES = 1024 * 1024;

/**
 * Kafka's `controller.quorum.fetch.max.bytes` is 8 MiB. This limit is smaller, because a follower holds a response and
 * a copy of its records in memory. A larger batch is sent whole.
 */
export const FETCH_BYTES_MAX = 1024 * 1024;
/** How long a fetch waits at the leader for new records. The same as in Kafka. */
export const FETCH_WAIT_MS_MAX = 500;
/** Number of fetches that may wait at a leader. The leader answers further fetches at once. */
export const WAITING_FETCHES_MAX = 10_000;
/**
 * Number of replicas whose progress a leader stores, including the voters. A new replica replaces the one that has been
 * silent longest.
 */
export const OBSERVERS_MAX = 10_000;
/** An observer that has been silent for this time is missing from DescribeQuorum. The same as in Kafka. */
export const OBSERVER_SESSION_TIMEOUT_MS = 5 * 60_000;
/** Size of one part of a snapshot in FetchSnapshot. */
export const SNAPSHOT_PART_BYTES = 1024 * 1024;
/** The largest snapshot that a member accepts from another member. Volumes accept no larger file. */
export const SNAPSHOT_BYTES_MAX = 256 * 1024 * 1024;

/**
 * Pause between failed requests to one peer, without a random part of up to RETRY_JITTER_MS. Kafka's
 * `controller.quorum.retry.backoff.ms` is 20 ms.
 */
export const RETRY_BACKOFF_MS = 50;
export const RETRY_JITTER_MS = 100;
/** Minimum pause between two rounds in which a member asks others for the leader. */
export const SEARCH_INTERVAL_MS = 50;
/**
 * Number of consecutive failed fetches after which a follower regards its leader as unreachable, without waiting for
 * the fetch timeout: a refused connection is a stronger sign than silence. If only this follower's link has failed, the
 * pre-vote keeps this follower from disturbing the others.
 */
export const UNREACHABLE_FAILURES = 3;
/**
 * Multiple of the fetch timeout. A leader resigns when no majority of the voters has fetched from it for this time. The
 * same as in Kafka.
 */
export const CHECK_QUORUM_FACTOR = 1.5;
/**
 * How long a leader that shuts down waits for the commit of its proposals. The remaining ones fail with `interrupted`.
 */
export const DRAIN_TIMEOUT_MS = 500;
/** How long a leader that shuts down waits for answers to EndQuorumEpoch. */
export const END_EPOCH_TIMEOUT_MS = 500;

/** Kafka's defaults of `controller.quorum.election.timeout.ms` and `controller.quorum.fetch.timeout.ms`. */
export const ELECTION_TIMEOUT_MS = 1_000;
export const FETCH_TIMEOUT_MS = 2_000;

/**
 * If the disk takes at least SLOW_WRITE_MS to store an epoch or a vote, all timeouts grow by that time multiplied by
 * SLOW_WRITE_FACTOR, at most by SLOW_WRITE_EXTENSION_MS_MAX.
 */
export const SLOW_WRITE_MS = 100;
export const SLOW_WRITE_FACTOR = 4;
export const SLOW_WRITE_EXTENSION_MS_MAX = 20_000;

/**
 * Fraction of the election timeout. A member that searches for a leader and finds none waits for a random time up to
 * this before it stands for election.
 */
export const ELECTION_DELAY_FACTOR = 0.1;

/**
 * Fraction of the election timeout. A candidate that was not elected waits for a random time up to this before its next
 * pre-vote.
 */
export const ELECTION_BACKOFF_FACTOR = 0.25;

/** Resolution of session timeouts. A session ends within one tick after its timeout. */
export const SESSION_TICK_MS = 100;

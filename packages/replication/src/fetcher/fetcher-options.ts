import type { Clock, Logger } from '@odradek/ports';
import type { LeaderEpoch, NodeId } from '@odradek/protocol';
import type { Truncation } from '../following.ts';
import type { ReplicaKey } from '../partition-replica.machine.ts';
import type { LeaderLink } from './leader-link.ts';
import type { ReplicationQuota } from './replication-quota.ts';

/** Kafka's `replica.fetch.*`. */
export interface FetcherConfig {
  readonly maxWaitMs: number;
  readonly minBytes: number;
  /** For one response: `replica.fetch.response.max.bytes`. */
  readonly maxBytes: number;
  /** For one partition: `replica.fetch.max.bytes`. */
  readonly partitionMaxBytes: number;
  readonly backoffMs: number;
}

export const FETCHER_DEFAULTS: FetcherConfig = {
  maxWaitMs: 500,
  minBytes: 1,
  maxBytes: 10 * 1024 * 1024,
  partitionMaxBytes: 1024 * 1024,
  backoffMs: 1_000,
};

export interface LeaderFetcherOptions {
  readonly nodeId: NodeId;
  readonly leader: NodeId;
  /** The current broker epoch of this broker (KIP-903). */
  readonly brokerEpoch: () => number;
  readonly link: LeaderLink;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: () => FetcherConfig;
  /**
   * Called when the partition's log diverges from the leader's and must be truncated. Never called within `add` or
   * `remove` of the fetcher.
   */
  readonly onDiverged: (key: ReplicaKey, leaderEpoch: LeaderEpoch, truncation: Truncation) => void;
  /** Whether the request in flight may be abandoned when a partition is added. By default it may. */
  readonly mayAbandonPoll?: () => boolean;
  /** The quota for replicas that a reassignment adds. Absent: nothing is throttled. */
  readonly throttle?: {
    readonly quota: ReplicationQuota;
    isThrottled(topic: string, partition: number): boolean;
  };
}

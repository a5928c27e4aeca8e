/**
 * Defines a follower's fetch state for one partition, such as the back-off after an error. `LeaderFetcher` does the
 * actual fetching from the leader.
 */
import { backoffMs } from '@odradek/ports';
import type { LeaderEpoch } from '@odradek/protocol';
import type { ReplicaKey } from '../partition-replica.machine.ts';
import type { PartitionReplica } from '../partition-replica.ts';
import type { LeaderFetcherOptions } from './fetcher-options.ts';

/**
 * A new leader often takes its role a moment later than its followers. So the first back-off is short, and then
 * doubles.
 */
const FIRST_BACKOFF_MS = 10;

export interface FetchedPartition {
  readonly key: ReplicaKey;
  readonly replica: PartitionReplica;
  readonly leaderEpoch: LeaderEpoch;
  /** The partition backs off until this time. */
  notBeforeMs: number;
  failures: number;
  isFlushAwaited: boolean;
  /** Watches the replica, because its position can also change without a response, for example by retention. */
  readonly watcher: () => void;
}

export const backOff = (
  partition: FetchedPartition,
  { clock, config }: LeaderFetcherOptions,
): void => {
  const backoff = { firstMs: FIRST_BACKOFF_MS, maxMs: config().backoffMs };
  partition.notBeforeMs = clock.monotonicMs() + backoffMs(backoff, partition.failures++);
};

/** Call this after a fetch with which the log has not gone on (stall-watch.ts). */
export const noteSetback = (
  { key, replica }: FetchedPartition,
  { clock, logger, leader }: LeaderFetcherOptions,
  reason: string,
): void => {
  if (replica.stall.noteSetback(reason, clock))
    logger.warn('a replica makes no progress', { ...key, leader, reason });
};

export const noteProgress = (
  { key, replica }: FetchedPartition,
  { logger }: LeaderFetcherOptions,
): void => {
  if (replica.stall.clear()) logger.info('a replica makes progress again', { ...key });
};

/** In-sync replicas are never throttled: acknowledgements wait for them, and they fetch no more than producers send. */
export const mayBeThrottled = (
  { replica }: FetchedPartition,
  { throttle, nodeId }: LeaderFetcherOptions,
): boolean => throttle !== undefined && !replica.assignment?.isr.includes(nodeId);

export const isThrottled = (partition: FetchedPartition, options: LeaderFetcherOptions): boolean =>
  mayBeThrottled(partition, options) &&
  options.throttle!.isThrottled(partition.key.topic, partition.key.partition);

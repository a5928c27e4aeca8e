/**
 * Tracks which partitions a follower can include in its next fetch request to a leader, and the fetch position of each.
 * `LeaderFetcher` refreshes this set before every request. Since most partitions are idle most of the time, a refresh
 * examines only those that may have changed.
 */
import type { Uuid } from '@odradek/protocol';
import { isThrottled, mayBeThrottled, type FetchedPartition } from './fetched-partition.ts';
import type { LeaderFetcherOptions } from './fetcher-options.ts';
import { isSamePosition, type WantedPartition } from './follower-session.ts';

/** A throttled partition checks at this interval whether the rate has changed. */
const RATE_CHECK_MS = 1_000;

export class FetchablePartitions {
  readonly #options: LeaderFetcherOptions;
  readonly #partitions: ReadonlyMap<string, FetchedPartition>;
  readonly #awaitFlush: (partition: FetchedPartition) => void;
  readonly #wanted = new Map<string, WantedPartition>();
  /** The keys of the partitions that the next refresh examines. */
  readonly #unsettled = new Set<string>();
  /** The keys whose entry in `wanted` was added, changed or removed since the last request. */
  #changed = new Set<string>();

  constructor(
    options: LeaderFetcherOptions,
    partitions: ReadonlyMap<string, FetchedPartition>,
    awaitFlush: (partition: FetchedPartition) => void,
  ) {
    this.#options = options;
    this.#partitions = partitions;
    this.#awaitFlush = awaitFlush;
  }

  /** The partitions that could be fetched at the last refresh, by key. */
  get wanted(): ReadonlyMap<string, WantedPartition> {
    return this.#wanted;
  }

  /** The partition was added or removed, a response has named it, or its replica has changed. */
  touch(key: string): void {
    this.#unsettled.add(key);
  }

  /** The keys of the partitions that have changed since the last call. */
  takeChanged(): ReadonlySet<string> {
    const changed = this.#changed;
    this.#changed = new Set();
    return changed;
  }

  /** Updates `wanted`. Returns the time at which the next back-off or throttle ends, or Infinity. */
  refresh(): number {
    const { clock, throttle } = this.#options;
    const nowMs = clock.monotonicMs();
    const throttledMs = Math.min(throttle?.quota.waitMs() ?? 0, RATE_CHECK_MS);
    let nextMs = Infinity;
    for (const key of this.#unsettled) {
      const partition = this.#partitions.get(key);
      if (partition === undefined) {
        this.#unsettled.delete(key);
        this.#set(key, undefined);
        continue;
      }
      let wanted: WantedPartition | undefined;
      if (partition.notBeforeMs > nowMs) nextMs = Math.min(nextMs, partition.notBeforeMs);
      else if (throttledMs > 0 && isThrottled(partition, this.#options))
        nextMs = Math.min(nextMs, nowMs + throttledMs);
      else wanted = this.#positionOf(key, partition);
      this.#set(key, wanted);
      // A throttle can begin at any time, for example when other partitions have used up the quota.
      if (wanted !== undefined && !mayBeThrottled(partition, this.#options))
        this.#unsettled.delete(key);
    }
    return nextMs;
  }

  /** Returns the object in `wanted` if the position has not changed. Undefined if the replica has to flush first. */
  #positionOf(key: string, fetched: FetchedPartition): WantedPartition | undefined {
    const { leaderEpoch } = fetched;
    const position = fetched.replica.followerPosition(leaderEpoch);
    if (position === undefined) {
      this.#awaitFlush(fetched);
      return undefined;
    }
    const known = this.#wanted.get(key);
    if (known?.currentLeaderEpoch === leaderEpoch && isSamePosition(known, position)) return known;
    const { topic, topicId, partition } = fetched.key;
    return {
      key,
      topic,
      topicId: topicId as Uuid,
      partition,
      currentLeaderEpoch: leaderEpoch,
      ...position,
    };
  }

  #set(key: string, wanted: WantedPartition | undefined): void {
    if (wanted === this.#wanted.get(key)) return;
    this.#changed.add(key);
    if (wanted === undefined) this.#wanted.delete(key);
    else this.#wanted.set(key, wanted);
  }
}

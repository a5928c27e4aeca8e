/**
 * Tracks the replicas that fetch from the leader of the metadata quorum. For each replica, the leader stores the end
 * offset of the replica's log and the time of the replica's last request. The leader uses these values to compute the
 * high watermark, to check that it is still in contact with a majority of the voters (check-quorum.ts), and to answer
 * DescribeQuorum.
 */
import type { Clock } from '@odradek/ports';
import { offset, type NodeId, type Offset, type Uuid } from '@odradek/protocol';
import { OBSERVERS_MAX, OBSERVER_SESSION_TIMEOUT_MS } from '../limits.ts';
import { isVoterIn, type VoterSet } from './voters.ts';

/**
 * Identifies a replica. A node with new storage has a new directory id, so it starts without the progress of its old
 * storage.
 */
export interface ReplicaKey {
  readonly id: NodeId;
  readonly directoryId: Uuid;
}

/** A replica in DescribeQuorum. Unknown times are -1. */
export interface ReplicaDescription extends ReplicaKey {
  readonly logEndOffset: Offset;
  readonly lastFetchTimestampMs: number;
  readonly lastCaughtUpTimestampMs: number;
}

/** Timeouts use the monotonic clock (`lastRequestMs`). Only DescribeQuorum contains wall-clock times. */
interface Progress extends ReplicaKey {
  logEndOffset: Offset;
  lastRequestMs: number;
  lastFetchTimestampMs: number;
  lastCaughtUpTimestampMs: number;
  /**
   * The end of the leader's log at the last fetch. If the next fetch starts at this offset or later, the replica had
   * caught up at the time of the last fetch.
   */
  leaderEndOffset: Offset;
}

const keyOf = ({ id, directoryId }: ReplicaKey): string => `${id} ${directoryId}`;

export class ReplicaProgress {
  readonly #clock: Clock;
  readonly #replicas = new Map<string, Progress>();
  /** The start of the leadership. A voter that has never fetched counts as silent since then. */
  readonly #sinceMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#sinceMs = clock.monotonicMs();
  }

  /**
   * The replica has fetched from `fetchOffset`: all records before this offset are on its disk and match the leader's.
   */
  fetched(key: ReplicaKey, fetchOffset: Offset, leaderEndOffset: Offset): void {
    const progress = this.#of(key);
    const wallTimeMs = this.#clock.wallTimeMs();
    if (fetchOffset >= leaderEndOffset) progress.lastCaughtUpTimestampMs = wallTimeMs;
    else if (progress.lastFetchTimestampMs >= 0 && fetchOffset >= progress.leaderEndOffset)
      progress.lastCaughtUpTimestampMs = progress.lastFetchTimestampMs;
    progress.logEndOffset = fetchOffset;
    progress.lastRequestMs = this.#clock.monotonicMs();
    progress.lastFetchTimestampMs = wallTimeMs;
    progress.leaderEndOffset = leaderEndOffset;
  }

  /** The replica follows this leader, but the end of its log is unknown or does not match the leader's log. */
  requestReceived(key: ReplicaKey): void {
    this.#of(key).lastRequestMs = this.#clock.monotonicMs();
  }

  #of(key: ReplicaKey): Progress {
    const known = this.#replicas.get(keyOf(key));
    if (known !== undefined) return known;
    if (this.#replicas.size >= OBSERVERS_MAX) this.#removeMostSilent();
    const progress: Progress = {
      id: key.id,
      directoryId: key.directoryId,
      logEndOffset: offset(0),
      lastRequestMs: this.#clock.monotonicMs(),
      lastFetchTimestampMs: -1,
      lastCaughtUpTimestampMs: -1,
      leaderEndOffset: offset(0),
    };
    this.#replicas.set(keyOf(key), progress);
    return progress;
  }

  endOffsetOf(key: ReplicaKey): Offset {
    return this.#replicas.get(keyOf(key))?.logEndOffset ?? offset(0);
  }

  /** Returns the time since the last request of the replica. */
  silentForMs(key: ReplicaKey): number {
    const lastRequestMs = this.#replicas.get(keyOf(key))?.lastRequestMs ?? this.#sinceMs;
    return this.#clock.monotonicMs() - lastRequestMs;
  }

  hasFetched(key: ReplicaKey): boolean {
    return this.#replicas.has(keyOf(key));
  }

  describe(key: ReplicaKey): ReplicaDescription {
    const progress = this.#replicas.get(keyOf(key));
    return {
      id: key.id,
      directoryId: key.directoryId,
      logEndOffset: progress?.logEndOffset ?? offset(-1),
      lastFetchTimestampMs: progress?.lastFetchTimestampMs ?? -1,
      lastCaughtUpTimestampMs: progress?.lastCaughtUpTimestampMs ?? -1,
    };
  }

  /** Returns all other replicas that have sent a request recently, sorted by id. */
  observers(voters: VoterSet): ReplicaDescription[] {
    return [...this.#replicas.values()]
      .filter(
        (it) =>
          !isVoterIn(voters, it.id, it.directoryId) &&
          this.silentForMs(it) < OBSERVER_SESSION_TIMEOUT_MS,
      )
      .map((it) => this.describe(it))
      .sort((a, b) => a.id - b.id || (a.directoryId < b.directoryId ? -1 : 1));
  }

  #removeMostSilent(): void {
    const [silent] = [...this.#replicas.entries()].sort(
      ([, a], [, b]) => a.lastRequestMs - b.lastRequestMs,
    );
    this.#replicas.delete(silent![0]);
  }
}

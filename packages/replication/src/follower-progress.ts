/**
 * Contains what a leader knows about a follower: the follower's fetch offset, and when the follower last caught up
 * (KIP-16). These values are reset for each leader epoch. So only fetches of the current epoch advance the high
 * watermark.
 */
import type { NodeId, Offset } from '@odradek/protocol';

export interface FollowerFetch {
  readonly nodeId: NodeId;
  /** -1 if the follower does not send it. */
  readonly brokerEpoch: number;
  /** The follower has all records before this offset, and has flushed them as its flush policy requires. */
  readonly fetchOffset: Offset;
  readonly logStartOffset: Offset;
}

export class FollowerProgress {
  readonly nodeId: NodeId;
  /** Undefined before the first fetch of this epoch. */
  endOffset: Offset | undefined;
  logStartOffset = 0 as Offset;
  brokerEpoch: number | undefined;
  /**
   * For a member of the ISR this is initially the start of the epoch. So the member has replica.lag.time.max.ms for its
   * first fetch.
   */
  #lastCaughtUpMs: number;
  #lastFetchMs: number;
  #leaderEndAtLastFetch: Offset;

  constructor(nodeId: NodeId, isInSync: boolean, leaderEnd: Offset, nowMs: number) {
    this.nodeId = nodeId;
    this.#lastCaughtUpMs = isInSync ? nowMs : -Infinity;
    this.#lastFetchMs = isInSync ? nowMs : -Infinity;
    this.#leaderEndAtLastFetch = leaderEnd;
  }

  get lastCaughtUpMs(): number {
    return this.#lastCaughtUpMs;
  }

  fetched(fetch: FollowerFetch, leaderEnd: Offset, nowMs: number): void {
    if (this.brokerEpoch !== undefined && this.brokerEpoch !== fetch.brokerEpoch) {
      // The follower has restarted since its last fetch. Its earlier progress does not count any more.
      this.#lastCaughtUpMs = -Infinity;
      this.#lastFetchMs = -Infinity;
    }
    if (fetch.fetchOffset >= leaderEnd) {
      this.#lastCaughtUpMs = nowMs;
    } else if (fetch.fetchOffset >= this.#leaderEndAtLastFetch) {
      // The follower has everything that the leader had at the follower's last fetch: it was caught up at that time.
      this.#lastCaughtUpMs = Math.max(this.#lastCaughtUpMs, this.#lastFetchMs);
    }
    this.endOffset = fetch.fetchOffset;
    this.logStartOffset = fetch.logStartOffset;
    this.brokerEpoch = fetch.brokerEpoch;
    this.#lastFetchMs = nowMs;
    this.#leaderEndAtLastFetch = leaderEnd;
  }

  isCaughtUp(leaderEnd: Offset, nowMs: number, lagTimeMaxMs: number): boolean {
    return this.endOffset === leaderEnd || nowMs - this.#lastCaughtUpMs <= lagTimeMaxMs;
  }
}

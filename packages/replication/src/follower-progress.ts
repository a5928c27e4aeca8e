/**
 * Holds what a partition's leader knows about one follower: its fetch offset, and when it last caught up (KIP-16). The
 * leader resets these values in each new leader epoch, so that a fetch from an earlier epoch cannot advance the high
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

/** A fetch session of a follower that skips the partition because it is idle (idle-follower.ts). */
export interface Skipping {
  lastFetchMs(): number;
  /** Another session of the follower has fetched the partition, so this session must read it again. */
  onReplaced(): void;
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
  #skipping: Skipping | undefined;

  constructor(nodeId: NodeId, isInSync: boolean, leaderEnd: Offset, nowMs: number) {
    this.nodeId = nodeId;
    this.#lastCaughtUpMs = isInSync ? nowMs : -Infinity;
    this.#lastFetchMs = isInSync ? nowMs : -Infinity;
    this.#leaderEndAtLastFetch = leaderEnd;
  }

  get lastCaughtUpMs(): number {
    return Math.max(this.#lastCaughtUpMs, this.#skipping?.lastFetchMs() ?? -Infinity);
  }

  fetched(fetch: FollowerFetch, leaderEnd: Offset, nowMs: number): void {
    this.#replaceSkipping(undefined);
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

  /** Whether the last fetch had the same values. */
  hasRecorded(fetch: FollowerFetch): boolean {
    return (
      this.endOffset === fetch.fetchOffset &&
      this.logStartOffset === fetch.logStartOffset &&
      this.brokerEpoch === fetch.brokerEpoch
    );
  }

  /** Until `endSkipping`, each fetch of the session counts as a fetch at the end of the leader's log. */
  beginSkipping(skipping: Skipping): void {
    this.#replaceSkipping(skipping);
  }

  /** Must be called as soon as the leader's log grows. */
  endSkipping(skipping: Skipping): void {
    if (skipping !== this.#skipping) return;
    this.#lastCaughtUpMs = this.lastCaughtUpMs;
    this.#lastFetchMs = Math.max(this.#lastFetchMs, skipping.lastFetchMs());
    this.#skipping = undefined;
  }

  #replaceSkipping(next: Skipping | undefined): void {
    const previous = this.#skipping;
    if (previous !== undefined) this.endSkipping(previous);
    this.#skipping = next;
    previous?.onReplaced();
  }

  isCaughtUp(leaderEnd: Offset, nowMs: number, lagTimeMaxMs: number): boolean {
    return this.endOffset === leaderEnd || nowMs - this.lastCaughtUpMs <= lagTimeMaxMs;
  }
}

/**
 * Notices that a follower or a mirror makes no progress. A *setback* is a fetch after which the log has not gone on: an
 * error, refused records, or a truncation. Single setbacks are normal, for example after an election. A replica is
 * *stalled* when it has had nothing but setbacks for `STALLED_AFTER_MS`, or when its disk has flushed nothing for that time.
 */
import type { PartitionLog } from '@odradek/log';
import type { Clock } from '@odradek/ports';

export const STALLED_AFTER_MS = 15_000;
/** Without a setback for this time, the replica is idle or no longer fetched. A leader leaves idle partitions out of its responses. */
const FORGOTTEN_AFTER_MS = 60_000;

interface Setbacks {
  readonly clock: Clock;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly lastReason: string;
}

/** A log that had unflushed records, and the same flushed offset, at each check since `sinceMs`. */
interface FlushWait {
  readonly log: FlushedLog;
  readonly flushedOffset: number;
  readonly sinceMs: number;
  readonly checkedMs: number;
}

type FlushedLog = Pick<PartitionLog, 'flushedOffset' | 'logEndOffset'>;

export class StallWatch {
  #flushWait: FlushWait | undefined;
  #setbacks: Setbacks | undefined;

  /** Why the replica is stalled. Undefined if it is not. */
  get reason(): string | undefined {
    const wait = this.#flushWait;
    if (wait !== undefined && isWaiting(wait) && wait.checkedMs - wait.sinceMs >= STALLED_AFTER_MS)
      return `the disk does not flush the records from offset ${wait.flushedOffset} on`;
    const setbacks = this.#recent();
    if (setbacks === undefined) return undefined;
    return setbacks.lastMs - setbacks.firstMs >= STALLED_AFTER_MS ? setbacks.lastReason : undefined;
  }

  /** Returns true if the replica has become stalled with this setback. */
  noteSetback(reason: string, clock: Clock): boolean {
    const wasStalled = this.reason !== undefined;
    const nowMs = clock.monotonicMs();
    const firstMs = this.#recent()?.firstMs ?? nowMs;
    this.#setbacks = { clock, firstMs, lastMs: nowMs, lastReason: reason };
    return !wasStalled && this.reason !== undefined;
  }

  /**
   * Call this periodically: a replica that waits for its disk does not fetch, and so has no setbacks. Returns true if
   * the replica has become stalled.
   */
  checkFlush(log: FlushedLog, clock: Clock): boolean {
    const wasStalled = this.reason !== undefined;
    const checkedMs = clock.monotonicMs();
    const earlier = this.#flushWait;
    const sinceMs = earlier?.log === log && isWaiting(earlier) ? earlier.sinceMs : checkedMs;
    const wait = { log, flushedOffset: log.flushedOffset, sinceMs, checkedMs };
    this.#flushWait = isWaiting(wait) ? wait : undefined;
    return !wasStalled && this.reason !== undefined;
  }

  /** Forgets the setbacks. Returns true if the replica is no longer stalled. */
  clear(): boolean {
    if (this.#setbacks === undefined) return false;
    const wasStalled = this.reason !== undefined;
    this.#setbacks = undefined;
    return wasStalled && this.reason === undefined;
  }

  /** Call this when the replica's log is closed. */
  forgetLog(): void {
    this.#flushWait = undefined;
  }

  #recent(): Setbacks | undefined {
    const setbacks = this.#setbacks;
    if (setbacks === undefined) return undefined;
    const silentMs = setbacks.clock.monotonicMs() - setbacks.lastMs;
    return silentMs > FORGOTTEN_AFTER_MS ? undefined : setbacks;
  }
}

const isWaiting = ({ log, flushedOffset }: FlushWait): boolean =>
  log.flushedOffset === flushedOffset && flushedOffset < log.logEndOffset;

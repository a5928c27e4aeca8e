/**
 * Chooses the records of a partition that get a landmark (landmarks.ts), and stores these. Nothing tells a server of a restore, so it
 * takes each record that may be the first after one: the first since it has attached to the log or its machine has resumed or stood still,
 * and any that follows a long pause.
 */
import type { Clock } from '@odradek/ports';
import type { RareWarnings } from '../rare-warnings.ts';
import type { Changes } from '../waiting.ts';
import type { Checkpoint } from './checkpoint.ts';
import { hashOfWrite, rowKeyOf, secondOf, type Landmark, type Landmarks } from './landmarks.ts';
import type { BatchHeader, Place } from './log-port.ts';
import { isOfPage, type LogRecord } from './log-record.ts';
import { JUMP_MS, type Watcher } from './watcher.ts';

/** As far as Kafka lets the clock of a program be ahead by default. */
export const PROGRAM_AHEAD_MS = 3_600_000;
export const SERVER_AHEAD_MS = 10_000;
/** If no server has watched the log being refilled, a restore shows as a pause since the backup's last record. */
const PAUSE_MS = 600_000;
/** Among older records, compaction leaves pauses that never were. */
const AGE_MS_MAX = 7 * 86_400_000;
/** The leader answers a fetch every 10 seconds. After a longer silence, the machine may have resumed with both of its clocks set. */
const SILENCE_MS_MAX = 12_000;
const WAITING_MAX = 100_000;
const RETRY_MS = 2000;

interface Candidate {
  readonly landmark: Landmark;
  /** Set if it is needed only in case its second is later, or earlier, than that of the landmark in front. */
  readonly onlyIf?: 'later' | 'earlier';
}

export interface WatchParts {
  readonly landmarks: Landmarks;
  readonly place: Place;
  readonly clock: Clock;
  readonly changes: Changes;
  readonly warnings: RareWarnings;
  /** Hears of all that happens here. Undefined unless the topic has a view. */
  readonly watcher: Watcher | undefined;
}

export class LandmarkWatch {
  readonly #parts: WatchParts;
  /** Whose first batch is yet to come. The time of a program's batch proves less, so a server's counts after it. */
  #awaited: 'anybody' | 'server' | 'nobody' = 'anybody';
  /** The latest time of the batches that were read. */
  #latestMs = 0;
  /** When the server has last seen the end of the log. */
  #endSeenMs = -Infinity;
  /** How far the wall clock was ahead of the monotonic one when the server last heard of the log. */
  #wallLeadMs = Infinity;
  /** When the server has last got a batch or seen the end of the log, by the monotonic clock. */
  #heardMs = Infinity;
  /** The second of the last batch that was behind an earlier one. */
  #slowSecond: number | undefined;
  /** Not empty while they are being stored. */
  readonly #waiting: Candidate[] = [];

  constructor(parts: WatchParts) {
    this.#parts = parts;
    parts.landmarks.unstored = this.#waiting;
  }

  /** The log may have been replaced. */
  onAttached(): void {
    this.#awaited = 'anybody';
    this.#latestMs = 0;
    this.#parts.watcher?.onAttached();
  }

  onEnd(end: number): void {
    this.#endSeenMs = this.#hear();
    this.#parts.watcher?.onEnd(end);
  }

  onRecord(record: LogRecord): void {
    const { offset, timestampMs, writer, sequence } = record;
    if (record.acceptedMs === timestampMs || record.group?.hasMore) return;
    const isAcceptedWrite = record.author !== null && record.mark !== 'refused';
    if (!isAcceptedWrite || writer === undefined || !isOfPage(writer)) return;
    if (this.#parts.clock.wallTimeMs() - timestampMs > AGE_MS_MAX) return;
    this.#push({ landmark: [offset, secondOf(timestampMs), hashOfWrite({ writer, sequence })] });
  }

  /**
   * Comes before the batch's records. The server had come up to `before`. `hasServersTime` tells that the batch's time is from the
   * clock of a room server. A Kafka program can give its records any time.
   */
  onBatch(
    batch: BatchHeader,
    before: Checkpoint,
    hasCaughtUp: boolean,
    hasServersTime: boolean,
  ): void {
    const nowMs = this.#hear();
    if (hasCaughtUp) this.#parts.watcher?.onBatch(batch);
    const { baseOffset, maxTimestampMs } = batch;
    const timeMs = Math.min(maxTimestampMs, nowMs);
    const lastMs = Math.max(this.#latestMs, before.lastBatch?.maxTimestampMs ?? 0);
    this.#latestMs = Math.max(this.#latestMs, timeMs);
    const isFirst =
      hasCaughtUp &&
      (this.#awaited === 'anybody' || (this.#awaited === 'server' && hasServersTime));
    const isRecent = hasCaughtUp || nowMs - timeMs <= AGE_MS_MAX;
    const second = secondOf(maxTimestampMs);
    if (isFirst || (isRecent && timeMs - lastMs >= PAUSE_MS)) {
      this.#slowSecond = undefined;
      if (hasCaughtUp) this.#awaited = hasServersTime ? 'nobody' : 'server';
      if (hasServersTime) this.#push({ landmark: [baseOffset, second] });
      else this.#push({ landmark: [baseOffset, this.#earliestSecond(timeMs)], onlyIf: 'later' });
    } else if (hasServersTime && isRecent && second < secondOf(before.highMs ?? 0)) {
      // A clock is behind another one, or was set back. The landmark in front would make this batch's writes look lost.
      if (second !== this.#slowSecond)
        this.#push({ landmark: [baseOffset, second], onlyIf: 'earlier' });
      this.#slowSecond = second;
    }
  }

  /** Returns the wall time. */
  #hear(): number {
    const { clock } = this.#parts;
    const nowMs = clock.wallTimeMs();
    const monotonicMs = clock.monotonicMs();
    const wallLeadMs = nowMs - monotonicMs;
    if (wallLeadMs - this.#wallLeadMs > JUMP_MS || monotonicMs - this.#heardMs > SILENCE_MS_MAX)
      this.onAttached();
    this.#wallLeadMs = wallLeadMs;
    this.#heardMs = monotonicMs;
    return nowMs;
  }

  /** For a batch of a program, which can give it any time. */
  #earliestSecond(timeMs: number): number {
    const watchedMs = Math.min(timeMs, this.#endSeenMs) - SERVER_AHEAD_MS;
    return secondOf(Math.max(watchedMs, timeMs - PROGRAM_AHEAD_MS));
  }

  #push(candidate: Candidate): void {
    if (this.#waiting.length >= WAITING_MAX) return this.#warn('too many of them wait');
    // It rejects only when the server leaves the partition.
    if (this.#waiting.push(candidate) === 1) this.#storeAll().catch(() => {});
  }

  async #storeAll(): Promise<void> {
    const { changes } = this.#parts;
    while (this.#waiting.length > 0)
      try {
        this.#waiting.splice(0, await this.#storeRow());
      } catch (error) {
        if (changes.isClosed) return;
        this.#warn(error);
        await changes.pause(RETRY_MS);
      }
  }

  /** Resolves with the number of candidates that it has dealt with. */
  async #storeRow(): Promise<number> {
    const { landmarks } = this.#parts;
    const key = rowKeyOf(this.#waiting[0]!.landmark[0]);
    const added: Landmark[] = [];
    let count = 0;
    for (const candidate of this.#waiting) {
      const [offset] = candidate.landmark;
      const last = added.at(-1);
      if (rowKeyOf(offset) !== key || (last !== undefined && offset < last[0])) break;
      if (isNeeded(candidate, last ?? (await landmarks.at(offset)))) added.push(candidate.landmark);
      count++;
    }
    if (added.length > 0) await landmarks.add(added);
    return count;
  }

  #warn(error: unknown): void {
    const { warnings, place } = this.#parts;
    const message =
      'landmarks cannot be stored in the state topic: after compaction, a restore of this topic may go unnoticed';
    warnings.warn(message, { topic: place.topic, partition: place.partition, error });
  }
}

function isNeeded({ landmark, onlyIf }: Candidate, known: Landmark | undefined): boolean {
  const [offset, second, resent] = landmark;
  if (known === undefined) return onlyIf !== 'earlier';
  if (resent !== undefined) return known[0] !== offset || known[2] !== resent;
  if (onlyIf === undefined) return second !== known[1];
  return onlyIf === 'later' ? second > known[1] : second < known[1];
}

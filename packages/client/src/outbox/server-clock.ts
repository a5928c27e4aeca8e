/**
 * Tells an outbox's sender what time it is on the server. The server's retention goes by the timestamps of records, and
 * so does its memory of producers. The clock of the device must not decide about either.
 */
import type { Clock } from '@odradek/ports';
import type { RecordInput } from '@odradek/protocol';
import { createdHeader } from '../records/created-at.ts';
import { Stopwatch } from './stopwatch.ts';

const ASK_AGAIN_MS = 10 * 60_000;
/** A record whose own time is this close to the server's is sent unchanged. */
const CLOSE_ENOUGH_MS = 1_000;
/** The default of `message.timestamp.after.max.ms` in Odradek and in Apache Kafka 4. */
const AFTER_MAX_MS = 3_600_000;
/** Time for an upload, during which the earliest accepted time moves on. */
const MARGIN_MS = 60_000;
/** Odradek and Apache Kafka name the accepted times in this form when they refuse a timestamp. */
const ACCEPTED_TIMES = /within \[(-?\d+), ?(-?\d+)\]/;

export class ServerClock {
  readonly #clock: Clock;
  readonly #ask: () => Promise<number | undefined>;
  /** How far the server's clock is ahead of the device's. */
  #aheadMs = 0;
  #sinceAsked: Stopwatch | undefined;

  /** `ask` resolves with undefined if the server does not tell its time. */
  constructor(clock: Clock, ask: () => Promise<number | undefined>) {
    this.#clock = clock;
    this.#ask = ask;
  }

  /** The last known difference applied to the device's clock. Asks nothing. */
  get estimateMs(): number {
    return this.#clock.wallTimeMs() + this.#aheadMs;
  }

  async nowMs(): Promise<number> {
    const since = this.#sinceAsked;
    if (since === undefined || since.hasJumped || since.elapsedMs > ASK_AGAIN_MS) {
      const toldMs = await this.#ask();
      if (toldMs !== undefined) this.#set(toldMs);
      else this.#set(since?.hasJumped === true ? this.#clock.wallTimeMs() : this.estimateMs);
    }
    return this.estimateMs;
  }

  /** Learns from the reason for which the server has refused a timestamp. */
  refused(reason: string): void {
    const accepted = ACCEPTED_TIMES.exec(reason);
    if (accepted === null) return;
    const [minMs, maxMs] = [Number(accepted[1]), Number(accepted[2])];
    // Without an upper limit, the timestamp was too old, and the earliest accepted time is all that is known.
    // Apache Kafka's sum for such a limit overflows.
    if (maxMs >= Number.MAX_SAFE_INTEGER || maxMs < minMs) return this.#set(minMs + MARGIN_MS);
    this.#set(Math.max(maxMs - AFTER_MAX_MS, Math.floor((minMs + maxMs) / 2)));
  }

  #set(nowMs: number): void {
    this.#aheadMs = nowMs - this.#clock.wallTimeMs();
    this.#sinceAsked = new Stopwatch(this.#clock);
  }
}

/** Returns the record with the server's time. `isExact` is for a server that has refused a timestamp. */
export const stamped = (record: RecordInput, nowMs: number, isExact: boolean): RecordInput =>
  Math.abs(record.timestampMs - nowMs) <= (isExact ? 0 : CLOSE_ENOUGH_MS)
    ? record
    : {
        ...record,
        timestampMs: nowMs,
        headers: [...(record.headers ?? []), createdHeader(record.timestampMs)],
      };

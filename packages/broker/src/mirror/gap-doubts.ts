/**
 * Tracks whether a mirror's partition may have missed a tombstone. That is possible only if the mirror has passed a
 * gap: offsets whose records the source had removed by compaction. A tombstone stays for `delete.retention.ms` after it
 * was written. So a gap is harmless if less time has passed since the mirror had all records, or none.
 */
import type { Clock } from '@odradek/ports';

/** A time on both clocks. The wall clock may be changed, and the monotonic clock may stop while the device sleeps. */
export interface Moment {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

export const momentOf = (clock: Clock): Moment => ({
  wallMs: clock.wallTimeMs(),
  monotonicMs: clock.monotonicMs(),
});

const msBetween = (from: Moment | undefined, to: Moment): number =>
  from === undefined
    ? Infinity
    : Math.max(Math.abs(to.wallMs - from.wallMs), to.monotonicMs - from.monotonicMs);

/** During a longer pause, `delete.retention.ms` may have been lowered and raised again. */
const PAUSE_MS_MAX = 120_000;

export interface CopiedResponse {
  readonly requested: Moment;
  readonly received: Moment;
  /** The end of the mirror before the response, and whether the mirror has no records. */
  readonly logEndOffset: number;
  readonly isLogEmpty: boolean;
  readonly highWatermark: number;
  readonly hasGap: boolean;
}

export class GapDoubts {
  /** For how long the mirror had been behind when it passed a gap, at most. Undefined without a gap. */
  #behindMs: number | undefined;
  #completeAt: Moment | undefined;
  /** The mirror has everything that the source had at this time as soon as it reaches the offset. */
  #goal: { readonly offset: number; readonly at: Moment } | undefined;
  #lastReceived: Moment | undefined;

  get hasDoubt(): boolean {
    return this.#behindMs !== undefined;
  }

  /** The rows must be compared, whatever the time. */
  doubt(): void {
    this.#behindMs = Infinity;
  }

  note(response: CopiedResponse): void {
    const { requested, received, logEndOffset } = response;
    if (this.#goal !== undefined && logEndOffset >= this.#goal.offset) {
      this.#completeAt = this.#goal.at;
      this.#goal = undefined;
    }
    if (msBetween(this.#lastReceived, requested) > PAUSE_MS_MAX)
      this.#completeAt = this.#goal = undefined;
    if (response.isLogEmpty) this.#completeAt = requested;
    this.#lastReceived = received;
    this.#goal ??= { offset: response.highWatermark, at: requested };
    if (response.hasGap)
      this.#behindMs = Math.max(this.#behindMs ?? 0, msBetween(this.#completeAt, received));
  }

  /** Hands the doubts so far to the caller, who must resolve them. See `isHarmless`. */
  take(): number | undefined {
    const behindMs = this.#behindMs;
    this.#behindMs = undefined;
    return behindMs;
  }
}

/** Half of the time is a margin: the source counts from the start of a round of compaction, with its own clock. */
export const isHarmless = (behindMs: number, deleteRetentionMs: number | undefined): boolean =>
  deleteRetentionMs !== undefined && behindMs < deleteRetentionMs / 2;

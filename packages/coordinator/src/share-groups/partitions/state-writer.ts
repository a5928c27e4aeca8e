/**
 * A share partition (a topic partition as read by one share group) tracks a delivery state for each record, such as
 * available or acknowledged. This class persists changes to those states. Only one write is in flight at a time, and
 * changes made in the meantime are batched into the next write. If a write fails, its changes are rolled back in
 * memory.
 */
import { backoffMs, type Backoff, type Clock } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import type { Deliveries } from './deliveries.ts';
import { withGivenUp, type GivenUp } from './given-up.ts';
import { addInterval, united, type Interval } from './offset-intervals.ts';
import { changeOf, forEachRange, givenUpBy, type StoredChange } from './stored-state.ts';

/**
 * After a failed write, the writer waits before it tries again. The pause gets longer with each failure. A new
 * acknowledgement ends the pause.
 */
const RETRY: Backoff = { firstMs: 1_000, maxMs: 60_000 };

export interface StateWriterOptions {
  readonly deliveries: Deliveries;
  readonly clock: Clock;
  readonly write: (change: StoredChange) => Promise<ErrorCode>;
  readonly deliveriesMax: () => number;
  /** As it is stored at the beginning. */
  readonly givenUp: GivenUp;
  /** Called after each write, when the deliveries show its outcome. */
  readonly onWritten: (errorCode: ErrorCode) => void;
}

export class StateWriter {
  readonly #options: StateWriterOptions;
  #changed: Interval[] = [];
  #nextWrite = 1;
  #isWriting = false;
  #failures = 0;
  #retry: ReturnType<Clock['setTimeout']> | undefined;
  /** The callers that wait for the outcome of the next write. */
  #waiting: ((errorCode: ErrorCode) => void)[] = [];
  #givenUp: GivenUp;
  /** A failed write may have stored another value. */
  #isGivenUpInDoubt = false;
  #isClosed = false;

  constructor(options: StateWriterOptions) {
    this.#options = options;
    this.#givenUp = options.givenUp;
  }

  /** The number of the write that stores the changes that are made now. */
  get nextWrite(): number {
    return this.#nextWrite;
  }

  get isIdle(): boolean {
    return !this.#isWriting && this.#changed.length === 0;
  }

  /** Whether the last write has failed. */
  get isFailing(): boolean {
    return this.#failures > 0;
  }

  readonly changed = (first: number, last: number): void => {
    addInterval(this.#changed, first, last);
  };

  /** Stores all changes until now. Resolves with the outcome. */
  store(): Promise<ErrorCode> {
    if (this.#changed.length === 0) return Promise.resolve(ErrorCode.NONE);
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#begin();
    });
  }

  /** Stores all changes until now without a report. Failures are retried. */
  storeLater(): void {
    if (this.#changed.length > 0 && this.#retry === undefined) this.#begin();
  }

  /** Callers whose changes are not being written yet get this error. */
  close(errorCode: ErrorCode): void {
    this.#isClosed = true;
    this.#stopRetry();
    this.#changed = [];
    for (const resolve of this.#waiting.splice(0)) resolve(errorCode);
  }

  #begin(): void {
    if (this.#isWriting || this.#isClosed) return;
    this.#stopRetry();
    this.#isWriting = true;
    const write = this.#nextWrite++;
    const changed = united(this.#changed);
    const waiting = this.#waiting;
    this.#changed = [];
    this.#waiting = [];
    const { deliveries, clock } = this.#options;
    const change = changeOf(deliveries, write, changed);
    const added = givenUpBy(deliveries, write, changed);
    const givenUp =
      added.length > 0 || this.#isGivenUpInDoubt
        ? withGivenUp(this.#givenUp, added, clock.wallTimeMs())
        : undefined;
    void this.#options.write(givenUp ? { ...change, givenUp } : change).then((errorCode) => {
      this.#isGivenUpInDoubt = givenUp !== undefined && errorCode !== ErrorCode.NONE;
      if (errorCode === ErrorCode.NONE) this.#givenUp = givenUp ?? this.#givenUp;
      this.#isWriting = false;
      this.#failures = errorCode === ErrorCode.NONE ? 0 : this.#failures + 1;
      if (!this.#isClosed) {
        if (errorCode === ErrorCode.NONE) this.#commit(write, changed);
        else this.#takeBack(write, changed, change.startOffset);
      }
      for (const resolve of waiting) resolve(errorCode);
      this.#options.onWritten(errorCode);
      this.#continue(errorCode);
    });
  }

  #continue(errorCode: ErrorCode): void {
    if (this.#isClosed || this.#changed.length === 0) return;
    if (errorCode === ErrorCode.NONE || this.#waiting.length > 0) this.#begin();
    else
      this.#retry = this.#options.clock.setTimeout(
        () => {
          this.#retry = undefined;
          this.#begin();
        },
        backoffMs(RETRY, this.#failures - 1),
      );
  }

  #stopRetry(): void {
    if (this.#retry !== undefined) this.#options.clock.clearTimeout(this.#retry);
    this.#retry = undefined;
  }

  #commit(write: number, changed: readonly Interval[]): void {
    const { deliveries } = this.#options;
    forEachRange(deliveries, changed, (range) => {
      if (range.write === write) deliveries.commit(range);
    });
    deliveries.advance();
  }

  /**
   * Undoes the changes of a failed write. The write may have been stored in spite of the error. So the next write
   * stores the present states of the same records.
   */
  #takeBack(write: number, changed: readonly Interval[], startOffset: number): void {
    const { deliveries, deliveriesMax } = this.#options;
    forEachRange(deliveries, changed, (range) => {
      if (range.write !== write) return;
      if (range.lock === undefined) deliveries.archive(range, this.#nextWrite);
      else if (range.lock.hasEnded) deliveries.lose(range, deliveriesMax(), this.#nextWrite);
      else deliveries.takeBack(range);
    });
    for (const [first, last] of changed) this.changed(first, last);
    // If the write was stored after all, it has removed the states below its start offset.
    if (startOffset > deliveries.startOffset) this.changed(deliveries.startOffset, startOffset - 1);
  }
}

/**
 * A queue of a coordinator's in-flight appends to one partition, in log order. An append stays in the queue until it is
 * committed or has failed. When an append is committed, the queue applies its records to the coordinator's in-memory
 * state, and only then reports success to the code that requested the append.
 */
import { ErrorCode } from '@odradek/protocol';
import type { Clock } from '@odradek/ports';
import { TIMER_DELAY_MS_MAX } from './timer-delay.ts';

export type Settled = (errorCode: ErrorCode) => void;

export interface AppendQueueOptions<Written> {
  readonly clock: Clock;
  /** Resolves when the outcome of the records is known. Never rejects. */
  append(records: readonly Written[]): Promise<ErrorCode>;
  /**
   * Applies a committed record to the state in memory. The caller is notified afterwards, and so already sees the
   * result of its records.
   */
  replay(record: Written): void;
  /**
   * Called when the outcome of the records is final: they were replayed, or they are not in the log. Unlike `settled`,
   * this call has no timeout. It does not happen if the queue is closed while the outcome is unknown.
   */
  concluded?(records: readonly Written[]): void;
  inFlightMax(): number;
  /**
   * If the outcome stays unknown for longer, the caller is notified of a timeout. The records stay in the queue, and
   * are still applied if they are committed.
   */
  timeoutMs(): number;
}

interface Entry<Written> {
  /** Empty for a barrier, which only waits for earlier entries. */
  readonly records: readonly Written[];
  readonly deadlineMs: number;
  settled: Settled | undefined;
  readonly concluded: Settled | undefined;
  /** Undefined until the outcome is known. */
  outcome: ErrorCode | undefined;
}

export class AppendQueue<Written> {
  readonly #options: AppendQueueOptions<Written>;
  #entries: Entry<Written>[] = [];
  #timer: ReturnType<Clock['setTimeout']> | undefined;
  #isClosed = false;

  constructor(options: AppendQueueOptions<Written>) {
    this.#options = options;
  }

  /**
   * `settled` is called once, and never before this function has returned.
   *
   * `concluded` is called with the final outcome, before `settled` if there was no timeout. It is not called if the
   * queue is closed while the outcome is unknown.
   */
  append(records: readonly Written[], settled: Settled, concluded?: Settled): void {
    const refusal = this.#refusal();
    if (refusal !== ErrorCode.NONE) {
      // Refused appends do not enter the queue. Otherwise it would grow without limit while the log does not respond.
      void Promise.resolve().then(() => {
        this.#options.concluded?.(records);
        concluded?.(refusal);
        settled(refusal);
      });
      return;
    }
    const entry = this.#enqueue(records, settled, concluded);
    void this.#options.append(records).then((errorCode) => this.#conclude(entry, errorCode));
  }

  #refusal(): ErrorCode {
    if (this.#isClosed) return ErrorCode.NOT_COORDINATOR;
    return this.#entries.length >= this.#options.inFlightMax()
      ? ErrorCode.COORDINATOR_NOT_AVAILABLE
      : ErrorCode.NONE;
  }

  /** Settles when the outcome of all earlier appends is known, or after the timeout. */
  barrier(settled: Settled): void {
    const entry = this.#enqueue([], settled);
    void Promise.resolve(ErrorCode.NONE).then((errorCode) => this.#conclude(entry, errorCode));
  }

  /** Records that may still be committed, in order. */
  *pending(): Generator<Written, void, undefined> {
    for (const { records } of this.#entries) yield* records;
  }

  /** Notifies all callers. The next leader determines whether the records were committed. */
  close(errorCode: ErrorCode): void {
    this.#isClosed = true;
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    for (const entry of this.#entries.splice(0)) settle(entry, errorCode);
  }

  #enqueue(records: readonly Written[], settled: Settled, concluded?: Settled): Entry<Written> {
    const deadlineMs = this.#options.clock.monotonicMs() + this.#options.timeoutMs();
    const entry: Entry<Written> = { records, deadlineMs, settled, concluded, outcome: undefined };
    if (this.#isClosed) return entry;
    this.#entries.push(entry);
    if (this.#timer === undefined) this.#startTimer(deadlineMs);
    return entry;
  }

  #conclude(entry: Entry<Written>, outcome: ErrorCode): void {
    entry.outcome = outcome;
    if (this.#isClosed) return settle(entry, ErrorCode.NOT_COORDINATOR);
    let head = this.#entries[0];
    while (head?.outcome !== undefined) {
      this.#entries.shift();
      if (head.outcome === ErrorCode.NONE)
        for (const record of head.records) this.#options.replay(record);
      this.#options.concluded?.(head.records);
      head.concluded?.(head.outcome);
      settle(head, head.outcome);
      head = this.#entries[0];
    }
  }

  /**
   * Deadlines increase along the queue, so one timer is sufficient. It keeps running when the queue is empty. Otherwise
   * almost every append would set a new timer, because most appends settle before it fires.
   */
  #startTimer(deadlineMs: number): void {
    const { clock } = this.#options;
    const delayMs = Math.min(Math.max(deadlineMs - clock.monotonicMs(), 0), TIMER_DELAY_MS_MAX);
    this.#timer = clock.setTimeout(() => this.#expire(), delayMs);
  }

  #expire(): void {
    this.#timer = undefined;
    const nowMs = this.#options.clock.monotonicMs();
    for (const entry of [...this.#entries]) {
      if (entry.settled === undefined) continue;
      if (entry.deadlineMs > nowMs) {
        this.#startTimer(entry.deadlineMs);
        break;
      }
      settle(entry, ErrorCode.REQUEST_TIMED_OUT);
    }
    // Timed-out barriers have no records, so they can leave the queue.
    this.#entries = this.#entries.filter((it) => it.records.length > 0 || it.settled !== undefined);
  }
}

function settle(entry: Entry<unknown>, errorCode: ErrorCode): void {
  const { settled } = entry;
  entry.settled = undefined;
  settled?.(errorCode);
}

/**
 * Tracks the pending changes of one consumer group or share group. A change takes effect in memory at once, so that the
 * next request sees it, and is then appended to __consumer_offsets. It is pending until its records are committed
 * (fully replicated). Only then is the request that caused it answered.
 */
import { ErrorCode } from '@odradek/protocol';
import type { Settled } from '../shards/append-queue.ts';

export interface PendingChangesOptions<Written> {
  /** `concluded` is called once with the final outcome. `settled` may be called earlier, after a timeout. */
  append(records: readonly Written[], settled: Settled, concluded: Settled): void;
  /** Applies a record that undoes another one. */
  undo(record: Written): void;
  /** All changes that were not committed are undone. */
  onUndone(): void;
  /** Nothing is pending any more. */
  onIdle(): void;
}

/** The records of one request, and for each of them the record that undoes it. */
export interface Change<Written> {
  readonly records: readonly Written[];
  readonly undoing: readonly Written[];
}

interface Batch<Written> {
  readonly records: Written[];
  readonly undoing: Written[];
  answers: Settled[];
}

/**
 * Each group has only one append in progress. Changes that arrive meanwhile wait, and are then appended together. So if
 * many members join at the same time, few appends are needed.
 *
 * If an append fails, its changes and all waiting changes are undone in memory. Their senders get an error and have to
 * repeat the requests.
 */
export class PendingChanges<Written> {
  readonly #options: PendingChangesOptions<Written>;
  #inFlight: Batch<Written> | undefined;
  #waiting: Batch<Written> | undefined;
  #isOverdue = false;

  constructor(options: PendingChangesOptions<Written>) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#inFlight === undefined;
  }

  /** The log has not answered for so long that no further change is accepted. */
  get isOverdue(): boolean {
    return this.#isOverdue;
  }

  /**
   * Appends the records of a change that has already taken effect in memory. A change without records waits for the
   * earlier ones, because its response depends on them. `answer` is called once.
   */
  add({ records, undoing }: Change<Written>, answer: Settled): void {
    if (records.length === 0) {
      const last = this.#waiting ?? this.#inFlight;
      if (last === undefined) answer(ErrorCode.NONE);
      else last.answers.push(answer);
      return;
    }
    this.#waiting ??= { records: [], undoing: [], answers: [] };
    for (const record of records) this.#waiting.records.push(record);
    for (const record of undoing) this.#waiting.undoing.push(record);
    this.#waiting.answers.push(answer);
    if (this.#inFlight === undefined) this.#appendNext();
  }

  #appendNext(): void {
    const batch = this.#waiting;
    this.#waiting = undefined;
    this.#inFlight = batch;
    if (batch === undefined) return this.#options.onIdle();
    this.#options.append(
      batch.records,
      (errorCode) => this.#settle(batch, errorCode),
      (errorCode) => this.#conclude(batch, errorCode),
    );
  }

  /** The outcome is known, or the senders have waited long enough. */
  #settle(batch: Batch<Written>, errorCode: ErrorCode): void {
    const isOverdue = this.#inFlight === batch && errorCode !== ErrorCode.NONE;
    if (isOverdue) {
      this.#isOverdue = true;
      if (this.#waiting !== undefined) answerAll(this.#waiting, errorCode);
    }
    answerAll(batch, errorCode);
  }

  #conclude(batch: Batch<Written>, errorCode: ErrorCode): void {
    this.#isOverdue = false;
    if (errorCode === ErrorCode.NONE) {
      answerAll(batch, errorCode);
      return this.#appendNext();
    }
    const undone = [batch, ...(this.#waiting === undefined ? [] : [this.#waiting])];
    this.#inFlight = undefined;
    this.#waiting = undefined;
    for (const { undoing } of undone.toReversed())
      for (const record of undoing.toReversed()) this.#options.undo(record);
    this.#options.onUndone();
    for (const it of undone) answerAll(it, errorCode);
    if (this.#inFlight === undefined) this.#options.onIdle();
  }
}

function answerAll(batch: Batch<unknown>, errorCode: ErrorCode): void {
  const { answers } = batch;
  batch.answers = [];
  for (const answer of answers) answer(errorCode);
}

/**
 * A queue of produce requests. Each request waits until its records are flushed (acks=1) or committed (acks=all). The
 * queue is sorted by offset, so the requests that can be acknowledged first are at its head.
 */
import { ErrorCode, type Offset } from '@odradek/protocol';

/** May call `wait` or `failAll` itself: the queue is consistent before each call. It must not throw. */
export type Acknowledge = (errorCode: ErrorCode) => void;

interface Waiting {
  readonly nextOffset: Offset;
  readonly acknowledge: Acknowledge;
}

/** Answered entries are removed when there are more than this, and they are more than half of the queue. */
const ANSWERED_KEPT_MAX = 1024;

export class Acknowledgements {
  /**
   * Two limits bound the queue. The log refuses appends when too many bytes wait for the disk, and a broker limits the
   * requests that it handles at once.
   */
  #queue: Waiting[] = [];
  #head = 0;

  get size(): number {
    return this.#queue.length - this.#head;
  }

  /**
   * Calls `acknowledge` when everything below `nextOffset`, the offset after the last record, is flushed or committed.
   * A duplicate may have a lower offset than requests that already wait, so the queue is sorted by offset.
   */
  wait(nextOffset: Offset, acknowledge: Acknowledge): void {
    const queue = this.#queue;
    queue.push({ nextOffset, acknowledge });
    for (let i = queue.length - 1; i > this.#head && queue[i - 1]!.nextOffset > nextOffset; i--) {
      [queue[i - 1], queue[i]] = [queue[i]!, queue[i - 1]!];
    }
  }

  /** Everything below `upTo` is now flushed, or committed. */
  reached(upTo: Offset, errorCode: ErrorCode = ErrorCode.NONE): void {
    while (this.#head < this.#queue.length && this.#queue[this.#head]!.nextOffset <= upTo) {
      this.#queue[this.#head++]!.acknowledge(errorCode);
    }
    if (this.#head === this.#queue.length) {
      // Unlike a new array, this keeps the memory for the next request.
      for (; this.#head > 0; this.#head--) this.#queue.pop();
    } else if (this.#head > ANSWERED_KEPT_MAX && this.#head * 2 > this.#queue.length) {
      this.#queue = this.#queue.slice(this.#head);
      this.#head = 0;
    }
  }

  /** Answers all waiting requests with an error: this broker no longer leads, or its log has failed. */
  failAll(errorCode: ErrorCode): void {
    const rest = this.#queue.slice(this.#head);
    this.#queue = [];
    this.#head = 0;
    for (const waiting of rest) waiting.acknowledge(errorCode);
  }
}

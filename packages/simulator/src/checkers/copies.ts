/**
 * Checks that records are copied correctly in a simulation. The simulated clients use transactions to copy each record
 * of one source partition to every partition of a target topic. In each target partition, a read_committed consumer
 * must see exactly one copy of each record, in the original order.
 */
import type { History } from './history.ts';

export class CopiesCheck {
  readonly #history: History;
  readonly #topic: string;

  constructor(history: History, topic: string) {
    this.#history = history;
    this.#topic = topic;
  }

  /**
   * `reader` has read the copy of the source's `offset`. Returns the offset that must come next. The offsets are 0, 1,
   * 2 and so on, because the copied partition has no gaps.
   */
  read(reader: string, partition: number, offset: number, expected: number): number {
    const where = `${this.#topic}-${partition}`;
    if (offset < expected)
      this.#history.violate(
        'copied-twice',
        `${reader} reads the copy of ${offset} in ${where} a second time`,
      );
    if (offset > expected)
      this.#history.violate(
        'not-copied',
        `${reader} reads the copy of ${offset} in ${where}, but the copy of ${expected} is missing`,
      );
    return expected + 1;
  }
}

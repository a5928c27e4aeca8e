/**
 * Checks that a consumer in a simulation receives the records of each partition in order, without gaps or duplicates.
 * The consumer may start at any offset.
 */
import type { History, PartitionHistory } from './history.ts';

export class ReaderCheck {
  readonly #history: History;
  readonly #name: string;
  readonly #next = new Map<PartitionHistory, number>();

  constructor(history: History, name: string) {
    this.#history = history;
    this.#name = name;
  }

  /** The reader starts again at `atOffset`. Without `atOffset`, its next record may have any offset. */
  restarted(partition: PartitionHistory, atOffset?: number): void {
    if (atOffset === undefined) this.#next.delete(partition);
    else this.#next.set(partition, atOffset);
  }

  polled(partition: PartitionHistory, offset: number, value: string): void {
    const next = this.#next.get(partition);
    if (next !== undefined && offset < next)
      this.#history.violate(
        'nonmonotonic-poll',
        `${this.#name} reads ${partition.name}@${offset} after ${next - 1}`,
      );
    // The topics are neither compacted nor transactional, so their offsets have no gaps.
    if (next !== undefined && offset > next)
      this.#history.violate(
        'skipped-poll',
        `${this.#name} reads ${partition.name}@${offset} after ${next - 1}`,
      );
    this.#next.set(partition, offset + 1);
    this.#history.polled(partition, offset, value, this.#name);
  }

  next(partition: PartitionHistory): number | undefined {
    return this.#next.get(partition);
  }
}

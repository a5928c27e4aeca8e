/** Finds out where a log ends, with one request for all who ask together. */
import { sharingRuns, type Changes } from '../waiting.ts';
import { emptyMark } from './log-record.ts';
import type { PartitionClient } from './partition-client.ts';

/** Pages can ask for offsets that never were. This limits the marks that they cause. */
const INTERVAL_MS = 1000;

export class LogEnd {
  /** Resolves with the answer of a request that was sent after the call. */
  readonly ask: () => Promise<number> = sharingRuns(() => this.#client.offsetAt('end'));
  /** How many marks `prove` has sent. */
  proofCount = 0;
  readonly #client: PartitionClient;
  readonly #changes: Changes;
  #sentMs = -Infinity;
  /** The mark that has not been sent yet, which all callers share. */
  #next: Promise<number> | undefined;

  constructor(client: PartitionClient, changes: Changes) {
    this.#client = client;
    this.#changes = changes;
  }

  /**
   * All records that were committed before the call lie below the result. A former leader that is cut off still answers
   * `ask`, with an end that is too early. But it cannot commit a record. So this appends a mark, and takes its offset.
   */
  prove(): Promise<number> {
    return (this.#next ??= this.#append());
  }

  async #append(): Promise<number> {
    const { clock } = this.#client.cluster.host;
    await this.#changes.pause(Math.max(0, this.#sentMs + INTERVAL_MS - clock.monotonicMs()));
    [this.#next, this.#sentMs] = [undefined, clock.monotonicMs()];
    this.proofCount++;
    return this.#client.append([emptyMark(clock.wallTimeMs())]);
  }
}

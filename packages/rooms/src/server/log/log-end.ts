/** Finds out where a log ends, with one request for all who ask together. */
import { sharingRuns, type Changes } from '../waiting.ts';
import { LeaderReplaced } from './leader-watch.ts';
import { emptyMark } from './log-record.ts';
import type { PartitionClient } from './partition-client.ts';

/** Pages can ask for offsets that never were. This limits the marks that they cause. */
const INTERVAL_MS = 1000;

export class LogEnd {
  /** Resolves with the answer of a request that was sent after the call. */
  readonly ask: () => Promise<number> = sharingRuns(() =>
    this.#settledDoubts === this.#doubts ? this.#client.offsetAt('end') : this.#settleDoubts(),
  );
  /** How many marks `prove` has sent. */
  proofCount = 0;
  readonly #client: PartitionClient;
  readonly #changes: Changes;
  #sentMs = -Infinity;
  /** The mark that has not been sent yet, which all callers share. */
  #next: Promise<number> | undefined;
  #doubts = 0;
  #settledDoubts = 0;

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

  /** Makes `ask` as certain as `prove`, until it has once succeeded. A single broker has no former leader. */
  doubt(): void {
    if (this.#client.cluster.nodeIds.length > 1) this.#doubts++;
  }

  async #settleDoubts(): Promise<number> {
    const doubts = this.#doubts;
    const end = await this.#mark().catch((error: unknown) => {
      if (!(error instanceof LeaderReplaced)) throw error;
      return this.#mark();
    });
    this.#settledDoubts = doubts;
    return end;
  }

  async #append(): Promise<number> {
    const { clock } = this.#client.cluster.host;
    await this.#changes.pause(Math.max(0, this.#sentMs + INTERVAL_MS - clock.monotonicMs()));
    [this.#next, this.#sentMs] = [undefined, clock.monotonicMs()];
    this.proofCount++;
    return this.#mark();
  }

  #mark(): Promise<number> {
    return this.#client.append([emptyMark(this.#client.cluster.host.clock.wallTimeMs())]);
  }
}

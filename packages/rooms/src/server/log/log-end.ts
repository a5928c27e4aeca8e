/** Finds out where a log ends, with one request for all who ask together. */
import type { Changes } from '../waiting.ts';
import { emptyMark } from './log-record.ts';
import type { PartitionClient } from './partition-client.ts';

/** Pages can ask for offsets that never were. This limits the marks that they cause. */
const INTERVAL_MS = 1000;

export class LogEnd {
  readonly #client: PartitionClient;
  readonly #changes: Changes;
  #askedEnd: Promise<void> | undefined;
  #nextEnd: Promise<number> | undefined;
  #sentMs = -Infinity;
  /** The mark that has not been sent yet, which all callers share. */
  #next: Promise<number> | undefined;

  constructor(client: PartitionClient, changes: Changes) {
    this.#client = client;
    this.#changes = changes;
  }

  /** An answer that is on its way may be too old for this caller. Those who come meanwhile share the next one. */
  ask(): Promise<number> {
    const request = (): Promise<number> => {
      const asked = this.#client.offsetAt('end');
      const done = (): void => {
        if (this.#askedEnd === answered) this.#askedEnd = undefined;
      };
      const answered: Promise<void> = asked.then(done, done);
      [this.#askedEnd, this.#nextEnd] = [answered, undefined];
      return asked;
    };
    return (
      this.#nextEnd ?? (this.#askedEnd ? (this.#nextEnd = this.#askedEnd.then(request)) : request())
    );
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
    return this.#client.append([emptyMark(clock.wallTimeMs())]);
  }
}

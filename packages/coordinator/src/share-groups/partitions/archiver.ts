/**
 * Writes the records that a share group gives up to its dead-letter topic, and only then archives them (KIP-1191). If
 * the leader fails in between, the next leader writes them again. While the topic cannot be written, the records stay
 * unfinished.
 */
import { backoffMs, type Backoff, type Clock } from '@odradek/ports';
import { GiveUpReason } from '@odradek/protocol';
import type { Deliveries } from './deliveries.ts';
import type { GivenUpRecords } from './given-up.ts';
import type { StateWriter } from './state-writer.ts';

/** The dead-letter topic of a group, for one partition that the group reads. */
export interface DeadLetters {
  /** Whether the group has such a topic now. */
  isSet(): boolean;
  /**
   * Writes a dead letter for each entry, beginning with the first. An entry has one offset, unless its records are
   * deleted. Resolves with the number of entries that are committed. Never rejects.
   */
  write(letters: readonly GivenUpRecords[]): Promise<number>;
}

export interface ArchiverOptions {
  readonly deliveries: Deliveries;
  readonly writer: StateWriter;
  readonly deadLetters: DeadLetters;
  readonly clock: Clock;
  /** Called after each attempt. */
  readonly onChanged: () => void;
}

const LETTERS_MAX = 500;
const RETRY: Backoff = { firstMs: 250, maxMs: 15_000 };

export class Archiver {
  /** Attempts that have failed in a row. */
  failures = 0;
  readonly #options: ArchiverOptions;
  #isWriting = false;
  #retry: ReturnType<Clock['setTimeout']> | undefined;
  #isClosed = false;

  constructor(options: ArchiverOptions) {
    this.#options = options;
  }

  /** Call this when records may have been given up. */
  proceed(): void {
    const { deliveries } = this.#options;
    if (this.#isWriting || this.#retry !== undefined || this.#isClosed) return;
    if (deliveries.archivingAt(0) !== undefined) void this.#write(nextLetters(deliveries));
  }

  close(): void {
    this.#isClosed = true;
    if (this.#retry !== undefined) this.#options.clock.clearTimeout(this.#retry);
  }

  async #write(letters: readonly GivenUpRecords[]): Promise<void> {
    const { deliveries, writer, deadLetters, clock, onChanged } = this.#options;
    this.#isWriting = true;
    const written = await deadLetters.write(letters);
    this.#isWriting = false;
    if (this.#isClosed) return;
    for (const { firstOffset, lastOffset } of letters.slice(0, written)) {
      const range = deliveries.carve(deliveries.at(firstOffset)!, firstOffset, lastOffset);
      deliveries.archive(range, writer.nextWrite);
      writer.changed(firstOffset, lastOffset);
    }
    writer.storeLater();
    this.failures = written > 0 ? 0 : this.failures + 1;
    if (written > 0) this.proceed();
    else
      this.#retry = clock.setTimeout(
        () => {
          this.#retry = undefined;
          this.proceed();
        },
        backoffMs(RETRY, this.failures - 1),
      );
    onChanged();
  }
}

function nextLetters(deliveries: Deliveries): readonly GivenUpRecords[] {
  const letters: GivenUpRecords[] = [];
  for (let offset = 0; letters.length < LETTERS_MAX;) {
    const range = deliveries.archivingAt(offset);
    if (range === undefined) break;
    const { deliveryCount } = range;
    const reason = range.reason!;
    const firstOffset = Math.max(offset, range.first);
    // Retention may delete millions of records at once, and nothing of them is left to copy.
    const lastOffset = reason === GiveUpReason.DELETED ? range.last : firstOffset;
    letters.push({ firstOffset, lastOffset, deliveryCount, reason });
    offset = lastOffset + 1;
  }
  return letters;
}

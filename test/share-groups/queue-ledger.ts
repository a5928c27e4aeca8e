/**
 * Counts how often the members of a share group have accepted each record. The tests use these counts to check that
 * each record was accepted exactly once.
 */
import type { Acquired } from './wire-member.ts';

export class QueueLedger {
  /** For each partition and offset, how often the record was accepted. */
  readonly #accepted: readonly Uint8Array[];
  readonly #doubtful: readonly Uint8Array[];
  readonly #deliveries: readonly Uint8Array[];
  #acceptedRecords = 0;
  #doubtfulRecords = 0;

  /** `counts` are the numbers of records in the partitions. */
  constructor(counts: readonly number[]) {
    const empty = (): Uint8Array[] => counts.map((it) => new Uint8Array(it));
    [this.#accepted, this.#doubtful, this.#deliveries] = [empty(), empty(), empty()];
  }

  /** The number of records whose acknowledgement the broker has confirmed. */
  get acceptedRecords(): number {
    return this.#acceptedRecords;
  }

  /** The number of records whose acknowledgement got no response. The broker may or may not have processed it. */
  get doubtfulRecords(): number {
    return this.#doubtfulRecords;
  }

  deliver(acquired: readonly Acquired[]): void {
    mark(this.#deliveries, acquired);
  }

  accept(acquired: readonly Acquired[]): void {
    this.#acceptedRecords += mark(this.#accepted, acquired);
  }

  /**
   * Counts the records of an acknowledgement that got no response, because the member crashed before. The test cannot
   * know whether the broker has processed this acknowledgement.
   */
  doubt(acquired: readonly Acquired[]): void {
    this.#doubtfulRecords += mark(this.#doubtful, acquired);
  }

  /**
   * Returns the number of records that were not accepted, the number of records that were accepted twice, and the
   * totals.
   */
  summary() {
    const totals = { missing: 0, twice: 0, doubtful: 0, redelivered: 0 };
    const examples: string[] = [];
    for (const [partition, accepted] of this.#accepted.entries())
      for (let offset = 0; offset < accepted.length; offset++) {
        const count = accepted[offset]!;
        const isDoubtful = this.#doubtful[partition]![offset]! > 0;
        if (this.#deliveries[partition]![offset]! > 1) totals.redelivered += 1;
        if (count === 0 && isDoubtful) totals.doubtful += 1;
        else if (count !== 1) {
          totals[count === 0 ? 'missing' : 'twice'] += 1;
          if (examples.length < 10) examples.push(`${partition}:${offset} accepted ${count} times`);
        }
      }
    return { ...totals, examples };
  }
}

function mark(counts: readonly Uint8Array[], acquired: readonly Acquired[]): number {
  let records = 0;
  for (const { partition, firstOffset, lastOffset } of acquired) {
    const of = counts[partition]!;
    for (let offset = firstOffset; offset <= lastOffset; offset++) of[offset]! += 1;
    records += lastOffset - firstOffset + 1;
  }
  return records;
}

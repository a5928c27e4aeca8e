/**
 * Remembers the indexes whose entries have disagreed with their schema. Such an index is built again. If it disagrees again
 * soon, the schema gives other values each time and no build can help, so the index is given up until the server restarts.
 */
import type { Clock, Logger } from '@odradek/ports';

const REBUILD_PAUSE_MS = 3_600_000;

interface IndexName {
  readonly table: string;
  readonly fields: readonly string[];
}

interface Finding {
  state: 'stale' | 'rebuilt' | 'unstable';
  readonly atMs: number;
}

const keyOf = ({ table, fields }: IndexName): string => JSON.stringify([table, fields]);

export class IndexDisagrees extends Error {
  override readonly name = 'IndexDisagrees';

  constructor({ fields }: IndexName) {
    super(
      `an entry of the index over ${fields.join(', ')} is not what the schema gives for its row`,
    );
  }
}

/** It outlives the loads of its store. */
export class StaleIndexes {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #store: string;
  readonly #findings = new Map<string, Finding>();
  readonly #unsorted = new Set<string>();

  constructor(clock: Clock, logger: Logger, store: string) {
    this.#clock = clock;
    this.#logger = logger;
    this.#store = store;
  }

  note(index: IndexName): void {
    const atMs = this.#clock.monotonicMs();
    const before = this.#findings.get(keyOf(index));
    if (before !== undefined && before.state !== 'rebuilt') return;
    const isRepeated = before !== undefined && atMs - before.atMs < REBUILD_PAUSE_MS;
    this.#findings.set(keyOf(index), { state: isRepeated ? 'unstable' : 'stale', atMs });
    this.#logger.warn(
      isRepeated
        ? 'a schema gives an indexed field another value each time, so the queries of the index fail: let the value depend only on the row'
        : 'a schema gives an indexed field other values than before, so the index is built again',
      { store: this.#store, index: `${index.table}(${index.fields.join(', ')})` },
    );
  }

  /** For an index with an unsorted run (long-entries.ts). One build is sure to mend that. */
  noteUnsorted(index: IndexName): void {
    this.#unsorted.add(keyOf(index));
  }

  /** Returns whether the index has to be built again, and counts on the caller to do that. */
  take(index: IndexName): boolean {
    const isUnsorted = this.#unsorted.delete(keyOf(index));
    const finding = this.#findings.get(keyOf(index));
    if (finding?.state !== 'stale') return isUnsorted;
    finding.state = 'rebuilt';
    return true;
  }

  isGivenUp(index: IndexName): boolean {
    return this.#findings.size > 0 && this.#findings.get(keyOf(index))?.state === 'unstable';
  }

  /** Says why the output of a schema cannot be read from this index, if it was given up. */
  whyUnstable(index: IndexName): string | undefined {
    if (!this.isGivenUp(index)) return undefined;
    return `the index over ${index.fields.join(', ')} cannot work, because the schema gives these fields other values each time`;
  }
}

/**
 * A gallery's row is searched once for each of its files. Views and `referencesIn` parse the same object only once, so
 * searches that follow each other share their records.
 */
import type { FollowedPartition } from './followed-partition.ts';
import type { LogRecord } from './log-record.ts';

/** A smaller record has only a few references. */
const RECORD_BYTES_MIN = 1024;
const BYTES_MAX = 1024 * 1024;
const SHARED_MS = 1000;

export class ReferrerCache {
  readonly #records = new Map<string, LogRecord>();
  #bytes = 0;

  get(name: string): LogRecord | undefined {
    return this.#records.get(name);
  }

  /** Returns a copy to use instead, so that what is parsed from it does not stay in memory with the log's recent records. */
  add(name: string, record: LogRecord | undefined): LogRecord | undefined {
    const copy = record?.with({ value: record.value && record.value.subarray() });
    if (copy === undefined || copy.sizeBytes < RECORD_BYTES_MIN) return copy;
    if (this.#bytes > BYTES_MAX) {
      this.#records.clear();
      this.#bytes = 0;
    }
    this.#records.set(name, copy);
    this.#bytes += copy.sizeBytes;
    return copy;
  }
}

const shared = /*@__PURE__*/ new WeakMap<FollowedPartition, ReferrerCache>();

/** It is dropped soon, so that an idle server holds no record. */
export function referrerCacheOf(partition: FollowedPartition): ReferrerCache {
  if (!shared.has(partition)) {
    const drop = (): void => void shared.delete(partition);
    shared.set(partition, new ReferrerCache());
    partition.changes.pause(SHARED_MS).then(drop, drop);
  }
  return shared.get(partition)!;
}

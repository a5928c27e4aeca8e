/** The options of `readTopic` and `readRanges`, and the records that these functions return. */
import type { AbortSignalLike } from '@odradek/ports';
import type { RecordHeader } from '@odradek/protocol';

/**
 * A position in a partition:
 *
 * - `{ at: 'earliest' }` is the first record, `{ at: 'latest' }` the end of the log.
 * - `{ offset }` is that offset. A negative offset counts from the end of the log: -10 is ten offsets before the end.
 * - `{ timestampMs }` is the first record at or after that time, in milliseconds since 1970; the end of the log when
 *   there is none.
 */
export type StartingPoint =
  | { readonly at: 'earliest' | 'latest' }
  | { readonly offset: number }
  | { readonly timestampMs: number };

/** What `readTopic` reads. */
export interface ReadOptions {
  readonly topic: string;
  /** The partitions to read; all of the topic when left out. */
  readonly partitions?: readonly number[];
  /** Where to begin, in each partition. */
  readonly from: StartingPoint;
  /**
   * Where to stop, in each partition: the record at this position is not read. If you set `until`, the reader also
   * never goes past the point where the log ended when reading began. Without `until`, reading never ends: it waits for
   * new records.
   */
  readonly until?: StartingPoint;
  /** Ends reading: the generator throws `ClientClosed` before its next request. */
  readonly signal?: AbortSignalLike;
  /**
   * How long a broker waits for new records before it answers, in milliseconds.
   *
   * @defaultValue 500
   */
  readonly maxWaitMs?: number;
  /**
   * About how many bytes a broker returns at once, of all partitions together.
   *
   * @defaultValue 52428800
   */
  readonly maxBytes?: number;
  /**
   * Selects a separate set of connections for reading. Get the name from `Cluster.newLane`.
   *
   * If you set neither `lane` nor `until`, each call of `readTopic` opens connections of its own, and closes them when
   * reading ends. If you make such calls often, pass the same `lane` so that they reuse the connections.
   */
  readonly lane?: string;
}

/**
 * A record as `readTopic` yields it. Key and value are views of the fetched bytes: copy them if you keep them for long.
 */
export interface ReadRecord {
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  readonly key: Uint8Array | null;
  /** Null is a tombstone. */
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
  /** The leader epoch in which the record was appended. */
  readonly leaderEpoch: number;
}

/** A range of offsets in one partition. */
export interface OffsetRange {
  readonly partition: number;
  readonly from: number;
  /** The offset after the last one to read. */
  readonly until: number;
}

/** What `readRanges` reads. */
export interface ReadRangesOptions {
  readonly topic: string;
  /**
   * At most one range for each partition. A range must begin within the log. It may end beyond the current end of the
   * log: `readRanges` then waits until the remaining records are written.
   */
  readonly ranges: readonly OffsetRange[];
  /** Ends reading: the generator throws `ClientClosed` before its next request. */
  readonly signal?: AbortSignalLike;
  /**
   * About how many bytes a broker returns at once for each partition. Ask for few bytes if you need few records.
   *
   * @defaultValue 1048576
   */
  readonly partitionMaxBytes?: number;
  /**
   * Selects a separate set of connections for reading. Get the name from `Cluster.newLane`. By default, all calls of
   * `readRanges` on a cluster share one set.
   */
  readonly lane?: string;
}

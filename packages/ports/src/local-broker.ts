/** What a broker offers to servers in its own process: the partitions that it leads, without requests. */

export interface LocalBroker {
  /** No other broker can ever lead a partition, so the end of a log here is its true end. */
  readonly isStandalone: boolean;
  readonly nodeId: number;
  /** Undefined if the broker does not lead the partition now, or its records have to come as requests. */
  leaderOf(topic: string, partition: number): LocalLeader | undefined;
}

/** A partition in one epoch of its leader. Error codes are Kafka's. Callbacks must not throw. */
export interface LocalLeader {
  readonly epoch: number;
  /** Once false, it stays so, and nothing else may be used. */
  readonly isLeading: boolean;
  readonly logStartOffset: number;
  /** -1 until a new leader knows which records are committed. */
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  /**
   * Appends one batch as with `acks=all`, and copies it. Unless it is refused, `onFlushed` is called later: when this
   * broker has flushed it, or has stopped leading. The batch is committed when the high watermark has passed it.
   */
  append(batch: Uint8Array, onFlushed: () => void): LocalAppend;
  /** Reads committed batches, at least one if there is any. Never rejects. */
  read(offset: number, maxBytes: number): LocalRead | Promise<LocalRead>;
  /** Returns a view of the first committed batch that ends at or behind the offset, if the log has it in memory. */
  readCached(offset: number): Uint8Array | undefined;
  /** The watcher is called when one of the offsets has moved, and when the leadership may have ended. */
  watch(watcher: () => void): void;
  unwatch(watcher: () => void): void;
}

export type LocalAppend =
  | {
      /** The offset of a duplicate is that of the earlier batch with the same sequence numbers. */
      readonly status: 'appended' | 'duplicate';
      readonly baseOffset: number;
      /** -1 unless it has replaced the timestamps of the records. */
      readonly logAppendTimeMs: number;
    }
  | { readonly status: 'refused'; readonly errorCode: number; readonly message: string };

export interface LocalRead {
  readonly errorCode: number;
  readonly records: readonly Uint8Array[];
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly abortedTransactions:
    | readonly { readonly producerId: number; readonly firstOffset: number }[]
    | null;
}

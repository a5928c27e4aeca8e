/**
 * The interface of the log in which the metadata quorum stores its records. It is implemented by `PartitionLog`, which
 * must be configured with `flush.messages=1` (see `flushedOffset`).
 */
import type { ErrorCode, LeaderEpoch, Offset } from '@odradek/protocol';

export interface QuorumLog {
  readonly logStartOffset: Offset;
  readonly logEndOffset: Offset;
  /**
   * All records below this offset must be on disk and survive a crash, because the quorum relies on the offset to
   * elect a leader and to commit records. `PartitionLog` guarantees this only with `flush.messages=1`.
   */
  readonly flushedOffset: Offset;
  /** The epoch of the last batch; -1 if the log is empty. */
  readonly latestEpoch: LeaderEpoch;
  /**
   * Appends the batch in memory and returns at once. `onFlushed` or `onFailed` reports later, in order, what has
   * happened on the disk.
   */
  appendAsLeader(
    records: Uint8Array,
    options: { readonly leaderEpoch: LeaderEpoch; readonly origin: 'coordinator' },
  ): QuorumAppend;
  /** Appends batches as the leader has sent them. */
  appendAsFollower(records: Uint8Array): QuorumAppend;
  onFlushed: (flushedOffset: Offset) => void;
  onFailed: (error: Error) => void;
  /** Resolves when everything that was appended before the call is on the disk. */
  flush(): Promise<void>;
  /** Returns the largest known epoch that is not above `epoch`, and its end offset. Both are -1 if there is none. */
  endOffsetForEpoch(epoch: LeaderEpoch): {
    readonly epoch: LeaderEpoch;
    readonly endOffset: Offset;
  };
  /** Returns the epoch of the record at this offset, or undefined if the log has no epoch for it (any more). */
  epochAt(at: Offset): LeaderEpoch | undefined;
  /** The truncation is durable when the promise resolves. */
  truncateTo(target: Offset): Promise<unknown>;
  /** Empties the log, which then continues at `start`. The change is durable when the promise resolves. */
  truncateFullyAndStartAt(start: Offset): Promise<void>;
  /** Returns complete batches, beginning with the one that contains `from`. */
  read(
    from: Offset,
    options: {
      readonly maxBytes: number;
      readonly atLeastOneBatch: boolean;
      readonly below: Offset;
    },
  ): QuorumRead | Promise<QuorumRead>;
  setHighWatermark?(highWatermark: Offset): void;
  /**
   * Moves the start of the log to `before`, because a snapshot contains the earlier records. The next retention run
   * deletes their files.
   */
  deleteRecordsBefore?(before: Offset): unknown;
  enforceRetention?(): Promise<unknown>;
}

export type QuorumAppend =
  | {
      readonly status: 'appended' | 'duplicate';
      readonly baseOffset: Offset;
    }
  /** The log has not changed. */
  | { readonly status: 'refused'; readonly errorCode: ErrorCode; readonly message: string };

export type QuorumRead =
  | {
      readonly status: 'ok';
      readonly records: readonly Uint8Array[];
    }
  | { readonly status: 'outOfRange' };

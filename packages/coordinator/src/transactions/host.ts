/** The services that the broker provides to its transaction coordinator. */
import type { Clock, Compression, Logger } from '@odradek/ports';
import type { ErrorCode } from '@odradek/protocol';
import type { RecordBytes } from '../shards/record-bytes.ts';
import type { ProducerIdentity, TransactionPartition, TransactionVersion } from './metadata.ts';

/** Kafka's configuration keys. */
export interface TransactionConfig {
  /**
   * transaction.state.log.num.partitions. It cannot change after the topic is created, because it determines the
   * partition of each id.
   */
  readonly topicPartitions: number;
  /** transaction.max.timeout.ms */
  readonly timeoutMsMax: number;
  /** transaction.abort.timed.out.transaction.cleanup.interval.ms */
  readonly timeoutCheckIntervalMs: number;
  /** transactional.id.expiration.ms */
  readonly idExpirationMs: number;
  /** transaction.remove.expired.transaction.cleanup.interval.ms */
  readonly idExpirationCheckIntervalMs: number;
  /** Maximum number of transactional ids on one broker. Further ids are refused with POLICY_VIOLATION. */
  readonly idsMax: number;
}

/** A control batch that ends the transaction of a producer in a partition. */
export interface TransactionMarker extends ProducerIdentity {
  readonly isCommit: boolean;
  /** Leader epoch of the partition of __transaction_state. It fences replaced coordinators. */
  readonly coordinatorEpoch: number;
  /** From version 2 on, the epoch of the marker is above the epoch of the records in the transaction. */
  readonly version: TransactionVersion;
}

export interface MarkerOutcome extends TransactionPartition {
  readonly errorCode: ErrorCode;
}

export interface TransactionHost {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Read again for each use, so it may change at any time. */
  readonly config: TransactionConfig;
  /** For logs that Kafka wrote with compression. */
  readonly compression: Compression;
  /** Like GroupHost.append, for `__transaction_state-<partition>`. */
  append(partition: number, records: readonly RecordBytes[]): Promise<ErrorCode>;
  /** Returns an unused producer id, or the error if none is available now. */
  nextProducerId(): Promise<{ readonly producerId: number } | { readonly errorCode: ErrorCode }>;
  /**
   * Sends the marker to the leader of each partition. Resolves when each marker is committed or has failed. Never
   * rejects.
   */
  writeMarkers(
    marker: TransactionMarker,
    partitions: readonly TransactionPartition[],
  ): Promise<readonly MarkerOutcome[]>;
}

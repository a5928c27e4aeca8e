/** The services that the broker provides to its share coordinator. */
import type { Clock, Compression, Logger } from '@odradek/ports';
import type { ErrorCode, Uuid } from '@odradek/protocol';
import type { RecordBytes } from '../../shards/record-bytes.ts';

/** Kafka's configuration keys. */
export interface ShareStateConfig {
  /**
   * share.coordinator.state.topic.num.partitions. It cannot change after the topic is created, because it determines
   * the partition of each state.
   */
  readonly topicPartitions: number;
  /** share.coordinator.snapshot.update.records.per.snapshot */
  readonly updatesPerSnapshot: number;
  /** share.coordinator.write.timeout.ms */
  readonly writeTimeoutMs: number;
  /** share.coordinator.state.topic.prune.interval.ms */
  readonly pruneIntervalMs: number;
  /** share.coordinator.cold.partition.snapshot.interval.ms */
  readonly coldSnapshotIntervalMs: number;
}

export interface AppendedRecords {
  readonly errorCode: ErrorCode;
  /** The offset of the first record. Only valid with the error code NONE. */
  readonly baseOffset: number;
}

export interface ShareStateHost {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Read again for each use, so it may change at any time. */
  readonly config: ShareStateConfig;
  /** For logs that Kafka wrote with compression. */
  readonly compression: Compression;
  /** Like GroupHost.append, for `__share_group_state-<partition>`. */
  append(partition: number, records: readonly RecordBytes[]): Promise<AppendedRecords>;
  /** Deletes the records below the offset from `__share_group_state-<partition>`. Never rejects. */
  deleteRecords(partition: number, below: number): Promise<ErrorCode>;
  /** The number of partitions of a topic. Undefined if the topic does not exist. */
  partitionCount(topicId: Uuid): number | undefined;
}

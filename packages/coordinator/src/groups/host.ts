/** The services that the broker provides to its group coordinator. */
import type { ErrorCode, Uuid } from '@odradek/protocol';
import type { Clock, Compression, Logger, Random } from '@odradek/ports';
import type { GroupConfig } from './config.ts';
import type { RecordBytes } from '../shards/record-bytes.ts';
import type { GroupKindName } from './records/codec.ts';
import type { TransactionMarker } from '../transactions/host.ts';
import type { ProducerIdentity } from '../transactions/metadata.ts';

export interface GroupHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Read again for each use, so it may change at any time. */
  readonly config: GroupConfig;
  /** For logs that Kafka wrote with compression. */
  readonly compression: Compression;
  /**
   * Appends the records to `__consumer_offsets-<partition>` as one batch, in call order. Resolves in call order when
   * the outcome is known. NONE means that the high watermark has passed the records. An error code means that they are
   * not in the log, or that this broker lost the leadership of the partition (`unload` follows). There is no timeout
   * here: the coordinator itself ensures that clients wait no longer than offsets.commit.timeout.ms. With `producer`
   * the batch belongs to a transaction of that producer.
   */
  append(
    partition: number,
    records: readonly RecordBytes[],
    producer?: ProducerIdentity,
  ): Promise<ErrorCode>;
  /** Appends the marker that ends a transaction, with the same rules. */
  appendMarker(partition: number, marker: TransactionMarker): Promise<ErrorCode>;
  topicExists(topic: string, partition: number): boolean;
  /** For requests that identify topics by id (OffsetCommit and OffsetFetch from version 10 on). */
  topicName(topicId: Uuid): string | undefined;
  topicId(topic: string): Uuid | undefined;
  /** 0 if the topic does not exist. */
  partitionCount(topic: string): number;
  /** Whether consumer groups get no partitions of the topic for now. */
  isPaused?(topic: string): boolean;
  /** All topics. Patterns may select internal ones, too, as in Kafka. */
  topicNames(): Iterable<string>;
  /**
   * Loads the code for a kind of group, and adds the kind to the coordinator. The coordinator calls this when it finds
   * a record of a kind that it lacks, and calls it again after a failure. Without it, such a log cannot be loaded.
   */
  loadKind?(kind: GroupKindName): Promise<unknown>;
}

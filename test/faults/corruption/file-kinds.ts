/**
 * Lists the kinds of files that corruption.test.ts damages by flipping bits. Each entry also says how the broker may
 * react to the damage.
 */

/** The state of the data folder: the broker was killed, or was stopped cleanly. */
export type Image = 'killed' | 'stopped';

export interface FileKind {
  readonly name: string;
  /** The files of this kind. */
  readonly files: RegExp;
  /** A run damages at most this many of the files. */
  readonly filesTried: number;
  readonly positionsTried: number;
  readonly images?: readonly Image[];
  /**
   * The message that reports the damage must match this. It is in the broker's log, or in the error with which the
   * broker refuses to start.
   */
  readonly reason: RegExp;
  /** Kafka's format stores a leader epoch here without a checksum. */
  readonly hasEpochsUnchecked?: boolean;
  /** Deleted records may return, because only this file stores up to which offset records were deleted. */
  readonly mayBringBackDeleted?: boolean;
  /**
   * No checksum covers the base offset of the last batch, and no later batch contradicts it. So the broker can detect a
   * wrong offset only with the help of other files. This field says when it can. The test damages this offset only in
   * these cases. Without the field, the test treats the offset like all other bytes.
   */
  readonly lastOffsetIsKnown?: 'always' | 'after a clean stop';
}

export const KINDS: readonly FileKind[] = [
  {
    name: 'a sealed segment',
    files: /^rolled-0\/0+\.log$/,
    filesTried: 1,
    positionsTried: 12,
    reason: /rolled-0/,
    hasEpochsUnchecked: true,
  },
  {
    name: 'a segment after the first one',
    files: /^rolled-0\/.*[1-9].*\.log$/,
    filesTried: 3,
    positionsTried: 4,
    reason: /rolled-0/,
    lastOffsetIsKnown: 'after a clean stop',
    hasEpochsUnchecked: true,
  },
  {
    name: 'an active segment',
    files: /^small-0\/.*\.log$/,
    filesTried: 1,
    positionsTried: 12,
    reason: /small-0/,
    lastOffsetIsKnown: 'after a clean stop',
    hasEpochsUnchecked: true,
  },
  {
    name: 'an offset index',
    files: /^rolled-0\/.*\.index$/,
    filesTried: 3,
    positionsTried: 6,
    reason: /rolled-0/,
  },
  {
    name: 'a time index',
    files: /^rolled-0\/.*\.timeindex$/,
    filesTried: 3,
    positionsTried: 6,
    reason: /rolled-0/,
  },
  {
    name: 'a producer snapshot',
    files: /^rolled-0\/.*\.snapshot$/,
    filesTried: 3,
    positionsTried: 4,
    reason: /rolled-0/,
  },
  {
    name: 'a leader epoch checkpoint',
    files: /^rolled-0\/leader-epoch-checkpoint$/,
    filesTried: 1,
    positionsTried: 14,
    reason: /rolled-0/,
    hasEpochsUnchecked: true,
  },
  {
    name: 'partition.metadata',
    files: /^rolled-0\/partition\.metadata$/,
    filesTried: 1,
    positionsTried: 8,
    reason: /rolled-0/,
  },
  {
    name: 'meta.properties',
    files: /^meta\.properties$/,
    filesTried: 1,
    positionsTried: 12,
    reason: /meta\.properties|belongs to broker/,
  },
  {
    name: 'the recovery point checkpoint',
    files: /^recovery-point-offset-checkpoint$/,
    filesTried: 1,
    positionsTried: 10,
    reason: /recovery-point-offset-checkpoint/,
  },
  {
    name: 'the log start checkpoint',
    files: /^log-start-offset-checkpoint$/,
    filesTried: 1,
    positionsTried: 12,
    reason: /log-start-offset-checkpoint/,
    mayBringBackDeleted: true,
  },
  {
    name: 'the high watermark checkpoint',
    files: /^replication-offset-checkpoint$/,
    filesTried: 1,
    positionsTried: 4,
    reason: /replication-offset-checkpoint/,
  },
  {
    name: "the log cleaner's checkpoint",
    files: /^cleaner-offset-checkpoint$/,
    filesTried: 1,
    positionsTried: 4,
    reason: /cleaner-offset-checkpoint/,
  },
  {
    name: 'the checksums of the checkpoints',
    files: /^checkpoint-checksums$/,
    filesTried: 1,
    positionsTried: 8,
    reason: /checkpoint-checksums/,
  },
  {
    name: 'the metadata log',
    files: /^__cluster_metadata-0\/.*\.log$/,
    filesTried: 1,
    positionsTried: 10,
    lastOffsetIsKnown: 'always',
    reason: /__cluster_metadata-0|metadata log/,
  },
  {
    name: "the metadata log's checkpoints",
    files: /^__cluster_metadata-0\/(leader-epoch-checkpoint|partition.metadata)$/,
    filesTried: 2,
    positionsTried: 6,
    reason: /__cluster_metadata-0|metadata log/,
  },
  {
    name: 'quorum-state',
    files: /^__cluster_metadata-0\/quorum-state$/,
    filesTried: 1,
    positionsTried: 12,
    reason: /quorum-state/,
  },
  {
    name: 'the marker of a clean shutdown',
    files: /^\.kafka_cleanshutdown$/,
    filesTried: 1,
    positionsTried: 8,
    images: ['stopped'],
    reason: /kafka_cleanshutdown/,
  },
  {
    name: 'the boot id of the machine',
    files: /^boot-id$/,
    filesTried: 1,
    positionsTried: 4,
    reason: /boot-id/,
  },
  {
    name: 'the offsets topic',
    files: /^__consumer_offsets-0\/.*\.log$/,
    filesTried: 1,
    positionsTried: 10,
    reason: /__consumer_offsets-0/,
  },
];

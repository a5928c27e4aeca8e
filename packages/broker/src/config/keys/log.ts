/**
 * Settings of partition logs: segments, flushes, retention, compaction and timestamps. Most of these settings are
 * defaults for topics (topic-keys.ts).
 */
import {
  UNLIMITED,
  atLeast,
  between,
  boolean,
  double,
  int,
  list,
  listOf,
  long,
  unlimitedOrPositive,
  word,
} from '../key.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

const CODEC_WORDS = ['producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const;

export const logKeys = {
  'log.dir': list(['.odradek'], {
    importance: 'high',
    valid: listOf([], { mayBeEmpty: false }),
    doc: 'Data folder of the broker. It is used when log.dirs is not set.',
  }),
  'log.dirs': list([], {
    importance: 'high',
    valid: listOf([], { mayBeEmpty: false }),
    fallbacks: [{ key: 'log.dir', factor: 1 }],
    doc: 'Data folder of the broker. Unlike Apache Kafka, this version supports only one.',
  }),

  'log.segment.bytes': int(1024 ** 3, {
    importance: 'high',
    updateMode: 'cluster-wide',
    valid: atLeast(1024 ** 2),
    doc: 'Maximum size of a segment file, in bytes. When a batch would exceed it, the broker closes the segment and starts a new one. Only closed segments are deleted or compacted.',
  }),
  'log.roll.ms': long(7 * DAY_MS, {
    importance: 'high',
    updateMode: 'cluster-wide',
    valid: atLeast(1),
    fallbacks: [{ key: 'log.roll.hours', factor: HOUR_MS }],
    doc: 'Maximum age of the active segment, in milliseconds. After that time the next batch starts a new segment, even if the segment is not full.',
  }),
  'log.roll.hours': int(168, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Same as log.roll.ms, in hours. It is used when log.roll.ms is not set.',
  }),
  'log.roll.jitter.ms': long(0, {
    importance: 'high',
    updateMode: 'cluster-wide',
    valid: atLeast(0),
    fallbacks: [{ key: 'log.roll.jitter.hours', factor: HOUR_MS }],
    doc: 'Maximum random time that is subtracted from log.roll.ms for each segment, in milliseconds. This spreads out the rolls, so that the broker does not close many segments at the same time.',
  }),
  'log.roll.jitter.hours': int(0, {
    importance: 'high',
    valid: atLeast(0),
    doc: 'Same as log.roll.jitter.ms, in hours. It is used when log.roll.jitter.ms is not set.',
  }),
  'log.index.size.max.bytes': int(10 * 1024 ** 2, {
    updateMode: 'cluster-wide',
    valid: atLeast(4),
    doc: 'Maximum size of the offset index of a segment, in bytes. When the index is full, the broker starts a new segment.',
  }),
  'log.index.interval.bytes': int(4096, {
    updateMode: 'cluster-wide',
    valid: atLeast(0),
    doc: 'Approximate number of log bytes between two entries of the offset index.',
  }),

  'log.flush.interval.messages': long(1, {
    importance: 'high',
    updateMode: 'cluster-wide',
    valid: atLeast(1),
    doc: 'Number of records after which the log is flushed to disk. With 1, the default, the broker acknowledges records only after the flush, and concurrent writes share one flush. With a higher value it acknowledges records before the flush, and a power failure can lose them. The default in Apache Kafka is 9223372036854775807, which leaves flushes to the operating system.',
  }),
  'log.flush.interval.ms': long(UNLIMITED, {
    importance: 'high',
    updateMode: 'cluster-wide',
    valid: atLeast(0),
    fallbacks: [{ key: 'log.flush.scheduler.interval.ms', factor: 1 }],
    doc: 'Maximum time that a record stays in memory before it is flushed to disk, in milliseconds. It has no effect when log.flush.interval.messages is 1.',
  }),
  'log.flush.scheduler.interval.ms': long(UNLIMITED, {
    importance: 'high',
    doc: 'Default for log.flush.interval.ms, in milliseconds.',
  }),
  'log.flush.offset.checkpoint.interval.ms': int(60_000, {
    importance: 'high',
    valid: atLeast(0),
    doc: 'Interval at which the broker writes the recovery points and the log start offsets of its logs to disk, in milliseconds. After a crash, recovery reads each log from its recovery point.',
  }),
  'odradek.handover.timeout.ms': int(30_000, {
    valid: atLeast(0),
    doc: 'Time for which a start in Node waits while another process has the data folder, in milliseconds. With 0 it fails at once.',
  }),
  'odradek.log.journal.enable': boolean(true, {
    doc: 'Whether a broker in Node makes frequent writes durable in one journal for all logs, and flushes the logs later. Otherwise it flushes each log before it acknowledges records. Acknowledged records survive a power loss in both cases.',
  }),

  'log.retention.ms': long(7 * DAY_MS, {
    importance: 'high',
    updateMode: 'cluster-wide',
    valid: unlimitedOrPositive,
    fallbacks: [
      { key: 'log.retention.minutes', factor: 60_000 },
      { key: 'log.retention.hours', factor: HOUR_MS },
    ],
    doc: 'Time for which records are kept when the cleanup policy contains delete, in milliseconds. The broker deletes a segment when its newest record is older than this. -1 means no limit.',
  }),
  'log.retention.minutes': int(null, {
    importance: 'high',
    doc: 'Same as log.retention.ms, in minutes. It is used when log.retention.ms is not set.',
  }),
  'log.retention.hours': int(168, {
    importance: 'high',
    doc: 'Same as log.retention.ms, in hours. It is used when neither log.retention.ms nor log.retention.minutes is set.',
  }),
  'log.retention.bytes': long(-1, {
    importance: 'high',
    updateMode: 'cluster-wide',
    doc: 'Size to which the log of a partition is trimmed when the cleanup policy contains delete, in bytes. The broker deletes the oldest segment only if at least this many bytes remain without it. -1 means no limit.',
  }),
  'log.retention.check.interval.ms': long(300_000, {
    valid: atLeast(1),
    doc: 'Interval at which the broker looks for segments to delete, in milliseconds.',
  }),
  'log.segment.delete.delay.ms': long(60_000, {
    importance: 'high',
    updateMode: 'cluster-wide',
    valid: atLeast(0),
    doc: 'Time between the deletion of a segment and the removal of its files, in milliseconds. Requests that still read the segment can finish in this time.',
  }),

  'log.cleanup.policy': list(['delete'], {
    updateMode: 'cluster-wide',
    valid: listOf(['compact', 'delete'], { mayBeEmpty: true }),
    doc: 'What happens to old segments. delete removes them by age and size. compact keeps the last record of each key. Both can be combined.',
  }),
  'log.cleaner.enable': boolean(true, {
    doc: 'Whether the broker compacts the logs of topics with the cleanup policy compact.',
  }),
  'log.cleaner.backoff.ms': long(15_000, {
    updateMode: 'cluster-wide',
    valid: atLeast(0),
    doc: 'Pause between two rounds of log compaction, in milliseconds.',
  }),
  'log.cleaner.dedupe.buffer.size': long(128 * 1024 ** 2, {
    updateMode: 'cluster-wide',
    valid: atLeast(1024 ** 2),
    doc: 'Maximum memory that compaction uses to track the record keys of a log, in bytes.',
  }),
  'log.cleaner.min.cleanable.ratio': double(0.5, {
    updateMode: 'cluster-wide',
    valid: between(0, 1),
    doc: 'A log is compacted when the ratio of its uncompacted bytes to all its bytes exceeds this value.',
  }),
  'log.cleaner.delete.retention.ms': long(DAY_MS, {
    updateMode: 'cluster-wide',
    valid: atLeast(0),
    doc: 'Time for which a tombstone is kept after compaction has reached it, in milliseconds. A consumer must read the tombstone within this time to learn that the key was deleted.',
  }),
  'log.cleaner.min.compaction.lag.ms': long(0, {
    updateMode: 'cluster-wide',
    valid: atLeast(0),
    doc: 'Minimum time that a record stays in the log before compaction may remove it, in milliseconds.',
  }),
  'log.cleaner.max.compaction.lag.ms': long(UNLIMITED, {
    updateMode: 'cluster-wide',
    valid: atLeast(1),
    doc: 'Maximum time that a record may stay uncompacted, in milliseconds. After that time its log is compacted regardless of log.cleaner.min.cleanable.ratio.',
  }),

  'log.message.timestamp.type': word('CreateTime', ['CreateTime', 'LogAppendTime'], {
    updateMode: 'cluster-wide',
    doc: 'Which timestamp records have: the time that the producer set (CreateTime) or the time at which the broker appended the record (LogAppendTime).',
  }),
  'log.message.timestamp.before.max.ms': long(UNLIMITED, {
    updateMode: 'cluster-wide',
    valid: atLeast(0),
    doc: "Maximum time by which the timestamp of a record may be earlier than the broker's clock, in milliseconds. The broker rejects older records. It has no effect with LogAppendTime.",
  }),
  'log.message.timestamp.after.max.ms': long(HOUR_MS, {
    updateMode: 'cluster-wide',
    valid: atLeast(0),
    doc: "Maximum time by which the timestamp of a record may be later than the broker's clock, in milliseconds. The broker rejects records beyond it. It has no effect with LogAppendTime.",
  }),

  'message.max.bytes': int(1024 ** 2 + 12, {
    importance: 'high',
    updateMode: 'cluster-wide',
    valid: atLeast(0),
    doc: 'Maximum size of a record batch, in bytes. The size counts after compression, if the batch is compressed. The broker rejects larger batches.',
  }),
  'compression.type': word('producer', CODEC_WORDS, {
    importance: 'high',
    updateMode: 'cluster-wide',
    doc: 'Compression codec of stored batches. producer keeps each batch as the producer sent it. uncompressed stores batches without compression. The other values name a codec.',
  }),
  'producer.id.expiration.ms': int(86_400_000, {
    importance: 'low',
    updateMode: 'cluster-wide',
    valid: atLeast(1),
    doc: 'Time for which a partition keeps the state of an idempotent producer that sends no records, in milliseconds.',
  }),
} as const;

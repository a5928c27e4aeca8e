/**
 * Kafka's topic-level settings that affect a log. Each field is named after its setting, in camelCase: segment.bytes
 * becomes `segmentBytes`.
 */
import type { CompressionName } from '@odradek/ports';

export type CleanupPolicy = 'delete' | 'compact';
export type TimestampType = 'CreateTime' | 'LogAppendTime';
/** 'producer': batches keep the codec that the producer used. */
export type TopicCompression = 'producer' | 'uncompressed' | CompressionName;

/** If a field's name contains a unit, such as `Ms` or `Bytes`, the unit comes last. */
export interface LogConfig {
  /** segment.bytes: maximum segment size. It is also the maximum size of one append. */
  readonly segmentBytes: number;
  /** segment.ms, measured by record timestamps. */
  readonly segmentMs: number;
  /** segment.jitter.ms: maximum random reduction of segment.ms, so that segments do not all roll at the same time. */
  readonly segmentJitterMs: number;
  /** segment.index.bytes: maximum index size. A full index rolls the segment. */
  readonly segmentIndexBytes: number;
  /** index.interval.bytes */
  readonly indexIntervalBytes: number;
  /** retention.ms; -1 means no limit. */
  readonly retentionMs: number;
  /** retention.bytes; -1 means no limit. */
  readonly retentionBytes: number;
  /** cleanup.policy; an empty list keeps all records. */
  readonly cleanupPolicy: readonly CleanupPolicy[];
  /** min.cleanable.dirty.ratio */
  readonly minCleanableDirtyRatio: number;
  /** min.compaction.lag.ms */
  readonly minCompactionLagMs: number;
  /** max.compaction.lag.ms */
  readonly maxCompactionLagMs: number;
  /**
   * delete.retention.ms: how long tombstones and transaction markers are kept after the first cleaning that found them.
   */
  readonly deleteRetentionMs: number;
  /** file.delete.delay.ms: delay between removing a segment from the log and deleting its files. */
  readonly fileDeleteDelayMs: number;
  /** max.message.bytes: maximum batch size after compression. */
  readonly maxMessageBytes: number;
  /** message.timestamp.type */
  readonly messageTimestampType: TimestampType;
  /** message.timestamp.before.max.ms */
  readonly messageTimestampBeforeMaxMs: number;
  /** message.timestamp.after.max.ms */
  readonly messageTimestampAfterMaxMs: number;
  /** compression.type */
  readonly compressionType: TopicCompression;
  /**
   * flush.messages. With 1, an append is acknowledged when it is flushed; one flush serves many appends. With a larger
   * value, an append is acknowledged as soon as it is written, and the log is flushed after that many messages. Then a
   * crash of the machine can lose acknowledged records from the page cache.
   */
  readonly flushMessages: number;
  /** flush.ms: maximum time before a message is flushed. */
  readonly flushMs: number;
  /** Accepted for compatibility, without effect. Measurements showed no gain from reserving space. */
  readonly preallocate: boolean;
  /** odradek.erase.request is set: deletion marks remove records from the files (cleaner/erasure.ts). */
  readonly erases?: boolean;
}

/** No limit. Kafka uses Java's Long.MAX_VALUE. Unlike Infinity, this number can be stored as JSON. */
export const NEVER = Number.MAX_SAFE_INTEGER;

const HOUR_MS = 60 * 60 * 1000;
const DAY_MS = 24 * HOUR_MS;

/** The defaults of Kafka 4.2, except flushMessages. */
export const defaultLogConfig: LogConfig = {
  segmentBytes: 1024 * 1024 * 1024,
  segmentMs: 7 * DAY_MS,
  segmentJitterMs: 0,
  segmentIndexBytes: 10 * 1024 * 1024,
  indexIntervalBytes: 4096,
  retentionMs: 7 * DAY_MS,
  retentionBytes: -1,
  cleanupPolicy: ['delete'],
  minCleanableDirtyRatio: 0.5,
  minCompactionLagMs: 0,
  maxCompactionLagMs: NEVER,
  deleteRetentionMs: DAY_MS,
  fileDeleteDelayMs: 60 * 1000,
  maxMessageBytes: 1024 * 1024 + 12,
  messageTimestampType: 'CreateTime',
  messageTimestampBeforeMaxMs: NEVER,
  messageTimestampAfterMaxMs: HOUR_MS,
  compressionType: 'producer',
  flushMessages: 1,
  flushMs: NEVER,
  preallocate: false,
  erases: false,
};

export const isCompacted = (config: LogConfig): boolean => config.cleanupPolicy.includes('compact');
export const isDeleted = (config: LogConfig): boolean => config.cleanupPolicy.includes('delete');

/**
 * A compacted topic rolls its segment within max.compaction.lag.ms, because the active segment is never cleaned
 * (KIP-354).
 */
export function maxSegmentMs(config: LogConfig): number {
  return isCompacted(config) && config.maxCompactionLagMs > 0
    ? Math.min(config.maxCompactionLagMs, config.segmentMs)
    : config.segmentMs;
}

/** What each append needs to know of a configuration. It is worked out when the configuration changes. */
export interface AppendRules {
  readonly requiresKeys: boolean;
  readonly isLogAppendTime: boolean;
  readonly maxSegmentMs: number;
}

export const appendRulesOf = (config: LogConfig): AppendRules => ({
  requiresKeys: isCompacted(config),
  isLogAppendTime: config.messageTimestampType === 'LogAppendTime',
  maxSegmentMs: maxSegmentMs(config),
});

/**
 * Compacts a log (cleanup.policy=compact): the log keeps the last value of each key. Records keep their offsets, so the
 * log has gaps afterwards. A round of compaction has two steps:
 *
 * 1. Read the part of the log that has not been compacted yet, and note the last offset of each key (key-offsets.ts).
 * 2. Rewrite the log. Leave out a record if a later record has the same key.
 */
import { offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { COMPACTION_MAP_BYTES_MAX, SEGMENT_SPAN_MAX } from '../limits.ts';
import { isCompacted } from '../log-config.ts';
import { segmentEnd, sizeBytesOf } from '../log-state.ts';
import type { LogState } from '../log-state.ts';
import type { Segment } from '../segment.ts';
import { cleanableOf } from './cleanable.ts';
import type { Cleanable } from './cleanable.ts';
import { stableOffset } from './compaction-need.ts';
import { KeyOffsets } from './key-offsets.ts';
import { Interrupted, Throttle } from './throttle.ts';
import { TransactionFilter } from './transaction-filter.ts';
import type { Round } from './round.ts';
import { mapKeys } from './map-keys.ts';
import { cleanGroup } from './clean-group.ts';

export interface CompactionOptions {
  /** Memory for the map of keys (log.cleaner.dedupe.buffer.size). */
  readonly mapBytesMax?: number;
  /** Limit for reads and writes together (log.cleaner.io.max.bytes.per.second). */
  readonly ioBytesPerSecondMax?: number;
  /** Keep tombstones even after delete.retention.ms. */
  readonly keepsTombstones?: boolean;
}

export interface CompactionOutcome {
  /** interrupted: a more urgent operation stopped the round. Segments that were already replaced stay compacted. */
  readonly status: 'cleaned' | 'nothing' | 'interrupted';
  readonly bytesBefore: number;
  readonly bytesAfter: number;
  /** The map could not hold all keys, so the first step has stopped early. Another round should follow. */
  readonly isMapFull: boolean;
  /** With `keepsTombstones`: the approximate size of the tombstones that would have been removed. */
  readonly expiredBytes?: number;
}

const NOTHING: CompactionOutcome = {
  status: 'nothing',
  bytesBefore: 0,
  bytesAfter: 0,
  isMapFull: false,
};

/**
 * Runs one round, which returns to the event loop every few milliseconds. An operation that needs the log for itself
 * interrupts the round. Then the segments that are already in place stay compacted, and the rest of the log is
 * unchanged.
 */
export function compact(
  log: LogState,
  options: CompactionOptions = {},
): Promise<CompactionOutcome> {
  return log.maintenance.run(async () => {
    if (!isCompacted(log.config) || log.phase !== 'open') return NOTHING;
    const cleanable = await cleanableOf(log, stableOffset(log));
    if (cleanable.cleanableBytes === 0) return NOTHING;
    const throttle = new Throttle(log, options.ioBytesPerSecondMax ?? Infinity);
    try {
      return await cleanRound(log, cleanable, throttle, options);
    } catch (error) {
      if (!(error instanceof Interrupted)) throw error;
      return { ...NOTHING, status: 'interrupted' };
    }
  });
}

/**
 * Compacts the log up to the last record whose key is in the map. One group of segments is rewritten at a time, and
 * swap.ts puts each group in its place. Kafka's rules are:
 *
 * - A tombstone (a key without a value) stays for delete.retention.ms after the first cleaning that found it. So slow
 *   consumers receive the tombstone.
 * - Batches of aborted transactions are removed. So are transaction markers that have no batches left.
 * - The last batch of each producer stays as an empty header, which holds the sequence number of the producer.
 * - The last batch of the cleanable part stays as an empty header, which marks where the segment ends.
 */
async function cleanRound(
  log: LogState,
  cleanable: Cleanable,
  throttle: Throttle,
  { mapBytesMax = COMPACTION_MAP_BYTES_MAX, keepsTombstones = false }: CompactionOptions,
): Promise<CompactionOutcome> {
  const { firstDirtyOffset, firstUncleanableOffset } = cleanable;
  if (
    log.segments.some((segment) => segment.baseOffset < firstUncleanableOffset && !segment.isSealed)
  ) {
    await log.writer.flush();
    await log.background.idle();
  }
  const round: Round = {
    log,
    throttle,
    keys: new KeyOffsets(mapBytesMax, log.ports.random.uint32()),
    transactions: new TransactionFilter(),
    lastMappedOffset: firstDirtyOffset - 1,
    firstUncleanableOffset,
    nowMs: log.ports.clock.wallTimeMs(),
    keepsTombstones,
    expiredBytes: 0,
  };
  const isMapFull = await mapKeys(round, firstDirtyOffset);
  const end = offset(round.lastMappedOffset + 1);
  const groups = groupsOf(
    log,
    log.segments.filter((segment) => segment.baseOffset < end),
    firstUncleanableOffset,
  );
  let bytesBefore = 0;
  let bytesAfter = 0;
  for (const group of groups) {
    bytesBefore += sizeBytesOf(group);
    bytesAfter += await cleanGroup(round, group);
  }
  log.firstDirtyOffset = end;
  log.ports.logger.info('compacted the log', {
    folder: log.folder,
    bytesBefore,
    bytesAfter,
    keys: round.keys.size,
    firstDirtyOffset: end,
    isMapFull,
  });
  const kept = keepsTombstones && { expiredBytes: round.expiredBytes };
  return { status: 'cleaned', bytesBefore, bytesAfter, isMapFull, ...kept };
}

/** Adjacent segments that fit into one segment are merged. */
function groupsOf(
  log: LogState,
  segments: readonly Segment[],
  firstUncleanableOffset: Offset,
): Segment[][] {
  const groups: Segment[][] = [];
  let sizeBytes = 0;
  for (const segment of segments) {
    const group = groups.at(-1);
    const end = Math.min(segmentEnd(log, segment), firstUncleanableOffset);
    if (
      group !== undefined &&
      sizeBytes + segment.sizeBytes <= log.config.segmentBytes &&
      end - 1 - group[0]!.baseOffset <= SEGMENT_SPAN_MAX
    ) {
      group.push(segment);
      sizeBytes += segment.sizeBytes;
    } else {
      groups.push([segment]);
      sizeBytes = segment.sizeBytes;
    }
  }
  return groups;
}

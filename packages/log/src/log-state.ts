/**
 * Defines `LogState`, the in-memory state of one partition's log. Most other files of this package consist of functions
 * that read or change this state.
 */
import { offset } from '@odradek/protocol';
import type { Decompress, Offset } from '@odradek/protocol';
import type {
  Clock,
  Compression,
  Crc32c,
  Logger,
  LogObserver,
  Random,
  TimerHandle,
  Volume,
} from '@odradek/ports';
import type { LeaderEpochs } from './leader-epochs.ts';
import type { AppendRules, LogConfig } from './log-config.ts';
import { segmentFile } from './names.ts';
import { LogFile } from './open-files.ts';
import type { ProducerStates } from './producer-state.ts';
import type { LogResources } from './resources.ts';
import { Segment } from './segment.ts';
import type { SegmentOptions } from './segment.ts';
import type { DelayedDeletion } from './delayed-deletion.ts';
import type { Serial } from './serial.ts';
import type { Tail } from './tail.ts';
import type { Writer } from './writer.ts';

/** Services that the host provides. */
export interface LogPorts {
  readonly volume: Volume;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly crc32c: Crc32c;
  readonly compression: Compression;
  /** For segment.jitter.ms and the hash seed of compaction. */
  readonly random: Random;
  readonly resources: LogResources;
}

/** The ports of one log, and values from its options. */
export interface LogHost extends LogPorts {
  /** Bound to the compression port, for the functions that read records. */
  readonly decompress: Decompress;
  readonly observer: LogObserver | undefined;
}

/** The result of recovery: the files and their content, without the parts that run while the log is open. */
export interface LogContents {
  readonly ports: LogHost;
  readonly folder: string;
  config: LogConfig;
  /** Ordered by base offset. An open log has at least one. The last segment is the active one. */
  segments: Segment[];
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerStates;
  /** Offsets of the producer snapshots on disk. */
  readonly snapshots: Set<Offset>;
  logStartOffset: Offset;
  /** Includes batches that are not on disk yet. The writer (writer.ts) tracks which ones are. */
  logEndOffset: Offset;
  /**
   * The log may lack acknowledged records: its end was cut when it was opened, now or earlier, and it has not caught up
   * since.
   */
  isIncomplete: boolean;
  /** The deletion marks below this offset have had their effect. The stored checkpoint is never higher. */
  erasedOffset: Offset;
  /**
   * Writes derived files in the background. A failure fails the log. Acknowledgements do not wait for these writes, but
   * the recovery point does.
   */
  readonly background?: Serial;
  /** The last batches, including all that are not yet on disk. Undefined until the log is open. */
  readonly tail?: Tail;
}

export type LogPhase = 'open' | 'truncating' | 'closing' | 'closed';

export interface LogState extends LogContents {
  /** Changes together with `config`. */
  rules: AppendRules;
  readonly tail: Tail;
  readonly writer: Writer;
  readonly background: Serial;
  /** Runs retention, compaction, erasure and truncation one at a time. */
  readonly maintenance: Serial;
  highWatermark: Offset;
  /** The epoch of the last append as a leader since the log was opened, or -1. */
  appendedEpoch: number;
  /** The revision of the leader epochs that is in leader-epoch-checkpoint. */
  savedEpochsRevision: number;
  pendingSeals: number;
  readonly onSealed: () => void;
  readonly onLogStartMoved: () => void;
  /** Only 'open' accepts appends. */
  phase: LogPhase;
  /** The last reported recovery point. It does not change while a checkpoint file is outdated. */
  recoveryPoint: Offset;
  /** The log is compacted up to this offset. The next compaction starts here. */
  firstDirtyOffset: Offset;
  /**
   * The log end offset when the files were last in the state that a clean close leaves. -1 if they are not in that
   * state.
   */
  cleanEndOffset: Offset;
  /** Set while a pass of erasure waits or runs. */
  erasureTimer: TimerHandle | undefined;
  /** The bytes that erasure has read since it stored its checkpoint. */
  bytesSinceErasureSaved: number;
  /** The bytes that were appended since the log last asked whether it holds rooms. */
  bytesSinceSample: number;
  /** The next pass of erasure extends the owner indexes, even if the log does not erase yet. */
  isOwnerIndexDue: boolean;
  readonly deletions: DelayedDeletion;
  /** Number of exclusive operations that wait. A running compaction stops for them. */
  waitingOperations: number;
  /**
   * Incremented by truncation, compaction and the deletion of a segment. Bytes that were read from a segment earlier
   * are then invalid.
   */
  generation: number;
}

export function newSegment(
  log: Pick<LogContents, 'ports' | 'folder' | 'config'>,
  options: Pick<SegmentOptions, 'baseOffset'> & Partial<SegmentOptions>,
): Segment {
  const { ports, folder, config } = log;
  const jitterMs = Math.min(config.segmentJitterMs, config.segmentMs);
  return new Segment({
    file: new LogFile(
      segmentFile(folder, options.baseOffset, '.log'),
      ports.volume,
      ports.resources.openFiles,
    ),
    createdMs: ports.clock.wallTimeMs(),
    rollJitterMs: jitterMs > 0 ? ports.random.uint32() % jitterMs : 0,
    ...options,
  });
}

export const activeSegment = (log: Pick<LogContents, 'segments'>): Segment => log.segments.at(-1)!;

/** Index of the segment that contains this offset, or -1 if the offset is below the first segment. */
export function segmentIndexOf(segments: readonly Segment[], at: Offset): number {
  let low = 0;
  let high = segments.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (segments[middle]!.baseOffset > at) high = middle;
    else low = middle + 1;
  }
  return low - 1;
}

/** All records of the segment are below this offset. */
export function segmentEnd(
  log: Pick<LogContents, 'segments' | 'logEndOffset'>,
  segment: Segment,
): Offset {
  const next = log.segments[segmentIndexOf(log.segments, segment.baseOffset) + 1];
  return next?.baseOffset ?? offset(Math.max(log.logEndOffset, segment.baseOffset));
}

export function sizeBytesOf(segments: readonly Segment[]): number {
  let sum = 0;
  for (const segment of segments) sum += segment.sizeBytes;
  return sum;
}

/**
 * Closes the files that are no longer part of the log after a failure. No other code closes them, and open files cannot
 * be deleted.
 */
export async function retireRemoved(log: LogContents, files: readonly LogFile[]): Promise<void> {
  const held = new Set(log.segments.map((segment) => segment.file));
  for (const file of files) if (!held.has(file)) await file.retire().catch(() => {});
}

/**
 * Runs `work`, and repeats it if segments were replaced or cut meanwhile, because its result may come from deleted
 * files.
 */
export async function repeatOnChange<T>(log: LogState, work: () => T | Promise<T>): Promise<T> {
  for (;;) {
    const { generation } = log;
    try {
      const result = await work();
      if (log.generation === generation) return result;
    } catch (error) {
      if (log.generation === generation || log.phase === 'closed') throw error;
    }
  }
}

/** Yields to the event loop during background work. */
export function nextTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => void clock.setTimeout(resolve, 0));
}

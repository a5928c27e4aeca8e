/** Decides whether a log needs a round of compaction (compaction.ts). */
import { offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { isCompacted } from '../log-config.ts';
import type { LogState } from '../log-state.ts';
import { cleanableOf } from './cleanable.ts';

export interface CompactionNeed {
  /** cleanup.policy contains compact, and the dirty ratio or max.compaction.lag.ms requires a round. */
  readonly isNeeded: boolean;
  /**
   * Cleanable bytes divided by the sum of clean and cleanable bytes. The broker cleans the log with the highest ratio
   * first.
   */
  readonly cleanableRatio: number;
  readonly cleanableBytes: number;
}

export async function compactionNeed(log: LogState): Promise<CompactionNeed> {
  if (!isCompacted(log.config)) return { isNeeded: false, cleanableRatio: 0, cleanableBytes: 0 };
  const { cleanBytes, cleanableBytes, isOverdue } = await cleanableOf(log, stableOffset(log));
  const totalBytes = cleanBytes + cleanableBytes;
  const cleanableRatio = totalBytes === 0 ? 0 : cleanableBytes / totalBytes;
  return {
    isNeeded:
      cleanableBytes > 0 && (isOverdue || cleanableRatio > log.config.minCleanableDirtyRatio),
    cleanableRatio,
    cleanableBytes,
  };
}

export function stableOffset({ producers, highWatermark }: LogState): Offset {
  return offset(Math.min(highWatermark, producers.firstUnstableOffset ?? Infinity));
}

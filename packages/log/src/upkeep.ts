/**
 * Does the periodic work of one log at once, and finds out when there will be more. It is for a host that stops its
 * broker while nothing happens, so that the timers of a running broker never fire.
 */
import { compactionNeed } from './cleaner/compaction-need.ts';
import { saveErasedOffset } from './erasure-checkpoint.ts';
import { firstTimestampMs } from './indexes.ts';
import { NEVER, isCompacted, isDeleted } from './log-config.ts';
import { segmentIndexOf, type LogState } from './log-state.ts';
import { maxTimestampOf } from './max-timestamp.ts';
import { PartitionLog } from './partition-log.ts';
import { firstTimestampMsOf } from './segment.ts';

/** Shared by the logs of one run. */
export interface UpkeepBudget {
  /** No log is rewritten once this is used up. A pass that has begun is completed. */
  rewrittenBytesLeft: number;
  /** The memory for the keys of a compaction, or for the marks of an erasure. */
  readonly mapBytesMax: number;
  readonly compacts: boolean;
}

/** Resolves with the wall time at which the log next needs this, or with Infinity. */
export async function keepUp(log: PartitionLog, budget: UpkeepBudget): Promise<number> {
  const state = PartitionLog.stateOf(log);
  const startMs = state.ports.clock.wallTimeMs();
  await log.enforceRetention();
  const isErased = await eraseAll(log, state, budget);
  const compacts = budget.compacts && isCompacted(log.config);
  const isClean = !compacts || (await compactAll(log, state, budget));
  if (!isErased || !isClean) return startMs;
  const times = await state.maintenance.run(async () => [
    await expiryMs(state),
    ...(compacts ? await compactionTimes(state, startMs) : []),
  ]);
  // A time that has passed without effect would be due for ever.
  return times.reduce(
    (first, ms) => (ms > startMs && ms < NEVER ? Math.min(first, ms) : first),
    Infinity,
  );
}

/** Lets the marks below the present high watermark have their effect. Resolves with false if that was interrupted. */
export async function finishErasure(log: PartitionLog): Promise<boolean> {
  if (log.config.erases !== true) return true;
  const state = PartitionLog.stateOf(log);
  const end = state.highWatermark;
  while (state.erasedOffset < end) {
    const { erasedOffset } = state;
    await log.erase();
    if (state.erasedOffset <= erasedOffset) return false;
  }
  return true;
}

/** Returns false if work is left for lack of budget. */
async function eraseAll(
  log: PartitionLog,
  state: LogState,
  budget: UpkeepBudget,
): Promise<boolean> {
  if (log.config.erases !== true) return true;
  const end = state.highWatermark;
  while (state.erasedOffset < end) {
    if (budget.rewrittenBytesLeft <= 0) return false;
    const { generation, erasedOffset } = state;
    await log.erase(budget);
    if (state.generation !== generation) budget.rewrittenBytesLeft -= log.sizeBytes;
    if (state.erasedOffset <= erasedOffset) break;
  }
  // Otherwise every start would read the records since the last checkpoint again.
  await state.maintenance.run(async () => {
    if (state.bytesSinceErasureSaved === 0) return;
    await state.writer.flush();
    await saveErasedOffset(state, state.erasedOffset);
    state.bytesSinceErasureSaved = 0;
  });
  return true;
}

/** Returns false if work is left for lack of budget. */
async function compactAll(
  log: PartitionLog,
  state: LogState,
  budget: UpkeepBudget,
): Promise<boolean> {
  while ((await compactionNeed(state)).isNeeded) {
    if (budget.rewrittenBytesLeft <= 0) return false;
    const { firstDirtyOffset } = state;
    budget.rewrittenBytesLeft -= (await log.compact(budget)).bytesBefore;
    if (state.firstDirtyOffset <= firstDirtyOffset) break;
  }
  return true;
}

/** Records without timestamps have no such time: their age counts from each start. */
async function expiryMs(log: LogState): Promise<number> {
  const { retentionMs } = log.config;
  const oldest = log.segments[0]!;
  if (!isDeleted(log.config) || retentionMs < 0 || oldest.sizeBytes === 0) return Infinity;
  const { timestampMs } = await maxTimestampOf(log, oldest);
  return timestampMs < 0 ? Infinity : timestampMs + retentionMs + 1;
}

/** When dirty segments pass min.compaction.lag.ms or max.compaction.lag.ms. Everything else needs an append. */
async function compactionTimes(log: LogState, nowMs: number): Promise<number[]> {
  const { segments, config, firstDirtyOffset } = log;
  const dirty = segments.slice(Math.max(0, segmentIndexOf(segments, firstDirtyOffset)), -1);
  const times: number[] = [];
  for (const segment of dirty) {
    await firstTimestampMs(segment);
    times.push(firstTimestampMsOf(segment) + config.maxCompactionLagMs + 1);
    if (config.minCompactionLagMs === 0) continue;
    const { timestampMs } = await maxTimestampOf(log, segment);
    if (timestampMs < 0) break;
    times.push(timestampMs + config.minCompactionLagMs);
    // No later segment is cleaned before this one.
    if (times.at(-1)! > nowMs) break;
  }
  return times;
}

/**
 * Closes and deletes logs. A clean close first syncs the log and saves its state, so the broker can trust the log's
 * files at its next start. Without a clean close, the broker has to check and repair them.
 */
import { LogClosedError } from './errors.ts';
import { saveIndexes } from './indexes.ts';
import { SMALL_SEGMENT_BYTES } from './limits.ts';
import { activeSegment } from './log-state.ts';
import type { LogState } from './log-state.ts';
import { PARTITION_METADATA, segmentFile } from './names.ts';
import { LogFile } from './open-files.ts';
import { saveLeaderEpochs, saveSnapshot, snapshotOf } from './sealing.ts';
import type { Segment } from './segment.ts';

/**
 * After a clean close the recovery point is the log end offset. Rejects if a write or sync for the clean close fails.
 */
export async function close(log: LogState, { clean }: { clean: boolean }): Promise<void> {
  if (log.phase === 'closed') return;
  if (log.phase === 'closing') throw new LogClosedError(log.folder, 'is already closing');
  log.phase = 'closing';
  try {
    if (clean) await saveForCleanStart(log);
  } finally {
    await release(log);
  }
}

/** Syncs all batches, and saves the indexes, the producer state and the leader epochs. */
async function saveForCleanStart(log: LogState): Promise<void> {
  log.waitingOperations++;
  await log.maintenance.idle();
  await log.writer.flush();
  await log.background.idle();
  await log.deletions.finish(log);
  await saveLeaderEpochs(log);
  if (log.logEndOffset === log.cleanEndOffset) return;
  const active = activeSegment(log);
  log.cleanEndOffset = log.logEndOffset;
  // The segment may not have a file yet.
  if (active.sizeBytes === 0) return;
  active.completeTimeIndex();
  // The next start scans a small segment in any case. Its indexes are only for Kafka's tools and need no flush.
  if (active.sizeBytes > SMALL_SEGMENT_BYTES) await saveIndexes(log, active);
  else await writeIndexes(log, active);
  const snapshot = snapshotOf(log);
  const isNeeded = log.producers.size > 0 || active.sizeBytes > SMALL_SEGMENT_BYTES;
  if (isNeeded && !log.snapshots.has(snapshot.offset)) await saveSnapshot(log, snapshot);
}

async function release(log: LogState): Promise<void> {
  await log.deletions.abandon();
  log.writer.abandon(new LogClosedError(log.folder));
  if (log.erasureTimer !== undefined) log.ports.clock.clearTimeout(log.erasureTimer);
  log.waitingOperations++;
  await log.maintenance.idle();
  await log.background.idle();
  for (const segment of log.segments) await segment.file.retire().catch(() => {});
  for (const segment of log.segments) log.ports.resources.indexes.dropped(segment);
  log.tail.clear();
  log.phase = 'closed';
}

async function writeIndexes({ ports, folder }: LogState, segment: Segment): Promise<void> {
  const { offsets, times } = segment.indexes!;
  await overwrite(
    new LogFile(
      segmentFile(folder, segment.baseOffset, '.index'),
      ports.volume,
      ports.resources.openFiles,
    ),
    offsets.bytes,
  );
  await overwrite(
    new LogFile(
      segmentFile(folder, segment.baseOffset, '.timeindex'),
      ports.volume,
      ports.resources.openFiles,
    ),
    times.bytes,
  );
  if (segment.aborted === undefined || segment.aborted.length === 0) return;
  await saveIndexes({ ports, folder }, segment);
}

async function overwrite(file: LogFile, bytes: Uint8Array): Promise<void> {
  await file.use(async (handle) => {
    if (handle.sizeBytes > 0) await handle.truncate(0);
    await handle.append([bytes]);
  });
  await file.retire();
}

/**
 * When the promise resolves, the volume holds no files of the partition. The topic id is removed last. So an
 * interrupted deletion leaves a folder that can still be identified.
 */
export async function deleteLog(log: LogState): Promise<void> {
  if (log.phase !== 'closed') await release(log);
  const { volume } = log.ports;
  const last = `${log.folder}/${PARTITION_METADATA}`;
  const entries = await volume.list(`${log.folder}/`);
  for (const { name } of entries) if (name !== last) await volume.remove(name);
  await volume.remove(last);
}

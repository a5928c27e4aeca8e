/**
 * Restores the leader epochs when a log is opened. The epochs are read from the file leader-epoch-checkpoint. If this
 * file is missing or damaged, they are read from the log's batches.
 */
import { decodeLeaderEpochs } from './checkpoints.ts';
import { LogCorruptError } from './errors.ts';
import { LeaderEpochs, type EpochStart } from './leader-epochs.ts';
import type { LogContents, LogHost } from './log-state.ts';
import { LEADER_EPOCHS } from './names.ts';
import type { FolderFiles } from './names.ts';
import { STOP, scan } from './scan.ts';

/** A damaged checkpoint is ignored, because the batches contain their epochs. */
export async function readEpochs(
  { volume, logger }: LogHost,
  folder: string,
  files: FolderFiles,
): Promise<LeaderEpochs> {
  const name = `${folder}/${LEADER_EPOCHS}`;
  const bytes = files.hasLeaderEpochs ? await volume.readSmall(name) : undefined;
  const entries = bytes === undefined ? [] : decodeLeaderEpochs(bytes);
  if (entries === undefined)
    logger.warn('the leader epoch checkpoint is damaged; the epochs are read from the log', {
      file: name,
    });
  return new LeaderEpochs(entries);
}

/**
 * Reads the epochs from the header of every batch. This takes as long as reading the log, so it is done only if the
 * checkpoint is missing or damaged.
 */
export async function rebuildEpochs(log: LogContents): Promise<void> {
  log.epochs.clear();
  for (const segment of log.segments) {
    const range = { from: 0, to: segment.sizeBytes, minOffset: segment.baseOffset };
    const end = await scan(
      (position, length) => segment.file.read(position, length),
      range,
      (batch) => {
        if (batch.leaderEpoch > (log.epochs.latestEpoch ?? -1))
          log.epochs.assign(batch.leaderEpoch, batch.baseOffset);
        return undefined;
      },
    );
    if (end.problem !== undefined)
      throw new LogCorruptError(segment.file.name, end.position, end.problem);
  }
}

/**
 * A deletion shortens the epochs at once, but the log start offset is stored elsewhere. If a crash comes between the two,
 * the log has records again whose epochs are unknown. As a leader it could then not tell a follower where their logs differ.
 */
export async function extendEpochsToStart(log: LogContents): Promise<void> {
  const { earliest } = log.epochs;
  if (earliest === undefined || earliest.startOffset <= log.logStartOffset) return;
  const found: EpochStart[] = [];
  for (const [at, segment] of log.segments.entries()) {
    if ((log.segments[at + 1]?.baseOffset ?? Infinity) <= log.logStartOffset) continue;
    const range = { from: 0, to: segment.sizeBytes, minOffset: segment.baseOffset };
    const end = await scan(
      (position, length) => segment.file.read(position, length),
      range,
      ({ leaderEpoch: epoch, baseOffset }) => {
        if (baseOffset >= earliest.startOffset || epoch < 0 || epoch > earliest.epoch) return STOP;
        if (epoch > (found.at(-1)?.epoch ?? -1)) found.push({ epoch, startOffset: baseOffset });
        return undefined;
      },
    );
    // Whoever reads a damaged batch reports it.
    if (end.isStopped || end.problem !== undefined) break;
  }
  log.epochs.prepend(found);
}

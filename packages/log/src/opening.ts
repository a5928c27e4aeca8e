/**
 * Opens a partition's log in two steps. `recoverContents` recovers the log's state from the files on disk. `startParts`
 * then sets up the queues for background tasks and creates the `Writer`, which writes new batches to disk.
 */
import { FullVolumeRetry } from '@odradek/ports';
import { offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { DeferredFolder } from './deferred-folder.ts';
import { DelayedDeletion } from './delayed-deletion.ts';
import { asError } from './errors.ts';
import type { LogOptions } from './log-options.ts';
import type { LogContents, LogHost, LogState } from './log-state.ts';
import { folderOf } from './names.ts';
import { recover } from './recovery.ts';
import { LogResources } from './resources.ts';
import { appendRulesOf } from './log-config.ts';
import { Serial } from './serial.ts';
import { Tail } from './tail.ts';
import { Writer } from './writer.ts';

/** Receives the events of a log. PartitionLog documents them. */
export interface LogListener {
  onFlushed(flushedOffset: Offset): void;
  onSealed(): void;
  onLogStartMoved(): void;
  onVolumeFull(): void;
  onFailed(error: Error): void;
}

export async function recoverContents(options: LogOptions): Promise<LogContents> {
  const { volume, clock, logger, crc32c, compression, random, config } = options;
  const folder = folderOf(options.topic, options.partition);
  const isFolderDeferred = options.defersFolder === true && options.files?.length === 0;
  const ports: LogHost = {
    volume: isFolderDeferred ? new DeferredFolder(volume, folder, options.topicId) : volume,
    clock,
    logger,
    crc32c,
    compression,
    random,
    resources: options.resources ?? new LogResources({ clock, traits: volume.traits }),
    decompress: compression.decompress.bind(compression),
    observer: options.observer,
  };
  const contents = await recover(ports, folder, config, {
    topicId: options.topicId,
    files: options.files,
    isFolderDeferred,
    recoveryPoint: options.recoveryPoint ?? offset(0),
    logStartOffset: options.logStartOffset ?? offset(0),
    cleanShutdown: options.cleanShutdown ?? false,
    powerLoss: options.powerLoss,
    leaderEpochMax: options.leaderEpochMax ?? Infinity,
  });
  options.observer?.opened(contents.logStartOffset, contents.logEndOffset);
  return contents;
}

/** `listener` is a function, because the listener is created after this call. */
export function startParts(
  contents: LogContents,
  options: LogOptions,
  listener: () => LogListener,
): { readonly log: LogState; readonly retry: FullVolumeRetry | undefined } {
  const { ports, folder, logStartOffset, logEndOffset } = contents;
  const { clock, logger, resources, observer } = ports;
  const retry =
    options.retriesWhenFull === true
      ? new FullVolumeRetry(clock, (error) => {
          logger.warn('the log waits for disk space or for a free file handle', { folder, error });
          listener().onVolumeFull();
        })
      : undefined;
  const writer = new Writer({
    clock,
    retry,
    resources,
    config: contents.config,
    endOffset: logEndOffset,
    isDurable: options.cleanShutdown === true || options.files?.length === 0,
    onFlushed: (flushedOffset) => {
      observer?.flushed(flushedOffset);
      listener().onFlushed(flushedOffset);
    },
    onFailed: (error) => {
      logger.error('the log has failed and accepts no more appends', { folder, error });
      listener().onFailed(error);
    },
  });
  const background = new Serial((error) => writer.fail(asError(error)));
  // With `...contents`, V8 would give each log a hidden class of its own. That makes thousands of logs slow.
  const log: LogState = {
    ports,
    folder,
    config: contents.config,
    rules: appendRulesOf(contents.config),
    segments: contents.segments,
    epochs: contents.epochs,
    producers: contents.producers,
    snapshots: contents.snapshots,
    logStartOffset,
    logEndOffset,
    isIncomplete: contents.isIncomplete,
    erasedOffset: contents.erasedOffset,
    erasureTimer: undefined,
    bytesSinceErasureSaved: 0,
    bytesSinceSample: 0,
    isOwnerIndexDue: false,
    tail: new Tail(resources.tails),
    writer,
    background,
    maintenance: new Serial(),
    deletions: new DelayedDeletion(clock, background),
    highWatermark: logStartOffset,
    appendedEpoch: -1,
    savedEpochsRevision: 0,
    pendingSeals: 0,
    onSealed: () => listener().onSealed(),
    onLogStartMoved: () => listener().onLogStartMoved(),
    recoveryPoint: logEndOffset,
    firstDirtyOffset: options.firstDirtyOffset ?? logStartOffset,
    cleanEndOffset: options.cleanShutdown === true ? logEndOffset : offset(-1),
    phase: 'open',
    waitingOperations: 0,
    generation: 0,
  };
  return { log, retry };
}

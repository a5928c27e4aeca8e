/**
 * Reads and writes a broker's checkpoint files. For each log, these files store offsets that the broker needs after a
 * restart, such as the recovery point and the log start offset.
 */
import type { OffsetCheckpoint, PartitionLog } from '@odradek/log';
import type { Clock, Crc32c, Logger, TimerHandle, Volume } from '@odradek/ports';
import type { Offset } from '@odradek/protocol';
import { CheckpointFiles } from './checkpoint-files.ts';
import { coalesce } from '../scheduling/coalesce.ts';

const RECOVERY_POINTS = 'recovery-point-offset-checkpoint';
const LOG_STARTS = 'log-start-offset-checkpoint';
const HIGH_WATERMARKS = 'replication-offset-checkpoint';
const FIRST_DIRTY = 'cleaner-offset-checkpoint';
/** What the loss of a checkpoint file means, for the log message. */
const LOSS_EFFECTS: Readonly<Record<string, string>> = {
  [RECOVERY_POINTS]: 'after an unclean stop all logs are read from their start',
  [LOG_STARTS]: 'deleted records whose files still exist become visible again',
  [FIRST_DIRTY]: 'compacted logs are read from their start',
};

/** Removals are collected for this time. Then the files are written once, without the removed logs. */
const REMOVALS_DELAY_MS = 1_000;

/**
 * A start after a crash scans all segments beyond the recovery points, and writes their indexes again. So the recovery
 * points are written after this many sealed segments, even if their interval is not over.
 */
export const SEALS_PER_CHECKPOINT = 32;

interface HostedLog {
  readonly topic: string;
  readonly partition: number;
  readonly log: PartitionLog | undefined;
}

export interface CheckpointedOffsets {
  readonly recoveryPoint: Offset | undefined;
  readonly logStartOffset: Offset | undefined;
  readonly firstDirtyOffset: Offset | undefined;
}

export const idOf = (topic: string, partition: number): string => `${topic}-${partition}`;

export class ReplicaCheckpoints {
  readonly #clock: Clock;
  readonly #files: CheckpointFiles;
  readonly #logger: Logger;
  readonly #hosted: () => Iterable<HostedLog>;
  #recoveryPoints = new Map<string, Offset>();
  #logStarts = new Map<string, Offset>();
  #firstDirty = new Map<string, Offset>();
  /** Removed logs that the checkpoint files may still contain, each with the number of its removal. */
  readonly #removed = new Map<string, number>();
  /** The highest offset that the files may have for a log, see `whileLowered`. */
  readonly #ceilings = new Map<string, Offset>();
  #removals = 0;
  #waiting: { readonly removal: number; readonly done: () => void }[] = [];
  /** By log. */
  readonly #awaitingLogStarts = new Map<string, () => void>();
  #timer: TimerHandle | undefined;
  /** Segments that were sealed since the recovery points were written. */
  #seals = 0;
  #isClosed = false;

  /**
   * Writes the offsets up to which each log is flushed and cleaned. If these files are lost, recovery only reads more.
   */
  readonly writeRecoveryPoints = coalesce(async () => {
    this.#seals = 0;
    await this.#write(RECOVERY_POINTS, this.#recoveryPoints, (log) => log.recoveryPoint);
    await this.#write(FIRST_DIRTY, this.#firstDirty, (log) => log.firstDirtyOffset);
  });

  readonly writeHighWatermarks = coalesce(() =>
    this.#write(HIGH_WATERMARKS, new Map(), (log) => log.highWatermark),
  );

  /**
   * Writes the log start offsets, so that deleted records do not come back after a crash. Resolves when all earlier
   * deletions are written.
   */
  readonly writeLogStarts = coalesce(async () => {
    await this.#write(LOG_STARTS, this.#logStarts, (log) => log.logStartOffset);
    for (const done of this.#awaitingLogStarts.values()) done();
    this.#awaitingLogStarts.clear();
  });

  readonly segmentSealed = (): void => {
    if (++this.#seals !== SEALS_PER_CHECKPOINT || this.#isClosed) return;
    // The periodic write tries again, and reports the error if there is still one.
    this.writeRecoveryPoints().catch(() => {});
  };

  constructor(options: {
    readonly clock: Clock;
    readonly volume: Volume;
    readonly crc32c: Crc32c;
    readonly logger: Logger;
    readonly hosted: () => Iterable<HostedLog>;
  }) {
    this.#clock = options.clock;
    this.#files = new CheckpointFiles(options);
    this.#logger = options.logger;
    this.#hosted = options.hosted;
  }

  /** Call this before any log is opened. */
  async read(): Promise<void> {
    await this.#files.open();
    this.#recoveryPoints = await this.#read(RECOVERY_POINTS);
    this.#logStarts = await this.#read(LOG_STARTS);
    this.#firstDirty = await this.#read(FIRST_DIRTY);
  }

  of(topic: string, partition: number): CheckpointedOffsets {
    const id = idOf(topic, partition);
    return {
      recoveryPoint: this.#recoveryPoints.get(id),
      logStartOffset: this.#logStarts.get(id),
      firstDirtyOffset: this.#firstDirty.get(id),
    };
  }

  /**
   * Call this after a write has failed. It resolves when a later one succeeds, such as the periodic one. Only the latest
   * call for each log does, so that a disk that keeps failing fills no memory.
   */
  whenLogStartsWritten(topic: string, partition: number): Promise<void> {
    return new Promise((resolve) => this.#awaitingLogStarts.set(idOf(topic, partition), resolve));
  }

  /** Keeps the values of a log that is closed and will be opened again. */
  keep(topic: string, partition: number, log: PartitionLog): void {
    const id = idOf(topic, partition);
    this.#recoveryPoints.set(id, log.recoveryPoint);
    this.#logStarts.set(id, log.logStartOffset);
    this.#firstDirty.set(id, log.firstDirtyOffset);
  }

  /** Forgets the values of a log that is open now, or no longer exists. */
  forget(topic: string, partition: number): void {
    const id = idOf(topic, partition);
    this.#recoveryPoints.delete(id);
    this.#logStarts.delete(id);
    this.#firstDirty.delete(id);
  }

  /** Call this when the files of a log are gone. */
  removed(topic: string, partition: number): void {
    this.forget(topic, partition);
    this.#removed.set(idOf(topic, partition), ++this.#removals);
  }

  /**
   * If this is false, call `rewrite` before the log is created. With an old entry of the same name, the new log would
   * seem to have lost its records.
   */
  isCleared(topic: string, partition: number): boolean {
    return !this.#removed.has(idOf(topic, partition));
  }

  /**
   * Calls `done` when the checkpoint files contain none of the logs that were removed so far. One write serves all
   * removals of a second.
   */
  whenCleared(done: () => void): void {
    this.#waiting.push({ removal: this.#removals, done });
    this.#timer ??= this.#clock.setTimeout(() => {
      this.#timer = undefined;
      // If `done` is not called, the deletion stays pending, and the next start completes it.
      void this.rewrite().catch((error: unknown) =>
        this.#logger.error('the checkpoints could not be written after a deletion', { error }),
      );
    }, REMOVALS_DELAY_MS);
  }

  /**
   * Runs a truncation that makes a log end before its present start. The files get the lower offset first, because a
   * log that ends before its stored start counts as damaged after a crash.
   */
  async whileLowered(
    topic: string,
    partition: number,
    end: Offset,
    truncate: () => Promise<void>,
  ): Promise<void> {
    const id = idOf(topic, partition);
    this.#ceilings.set(id, end);
    try {
      await this.rewrite();
      await truncate();
    } finally {
      this.#ceilings.delete(id);
    }
    await this.writeLogStarts();
  }

  async rewrite(): Promise<void> {
    const [last, removed] = [this.#removals, [...this.#removed]];
    await this.writeLogStarts();
    await this.writeRecoveryPoints();
    for (const [id, removal] of removed)
      if (this.#removed.get(id) === removal) this.#removed.delete(id);
    const ready = this.#waiting.filter(({ removal }) => removal <= last);
    this.#waiting = this.#waiting.filter(({ removal }) => removal > last);
    for (const { done } of ready) done();
  }

  /** Stops the writes that follow removals and sealed segments. */
  close(): void {
    this.#isClosed = true;
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#waiting = [];
  }

  async #read(name: string): Promise<Map<string, Offset>> {
    const entries = await this.#files.read(name);
    if (entries === undefined) this.#logger.warn(`${name} is damaged: ${LOSS_EFFECTS[name]}`);
    return new Map((entries ?? []).map((it) => [idOf(it.topic, it.partition), it.offset]));
  }

  async #write(
    name: string,
    ofUnopened: ReadonlyMap<string, Offset>,
    offsetOf: (log: PartitionLog) => Offset,
  ): Promise<void> {
    const entries: OffsetCheckpoint[] = [];
    for (const { topic, partition, log } of this.#hosted()) {
      // A log that could not be opened keeps its old recovery point and log start offset in the files.
      const offset = log === undefined ? ofUnopened.get(idOf(topic, partition)) : offsetOf(log);
      if (offset === undefined) continue;
      const ceiling =
        this.#ceilings.size === 0 ? undefined : this.#ceilings.get(idOf(topic, partition));
      entries.push({ topic, partition, offset: Math.min(offset, ceiling ?? offset) as Offset });
    }
    await this.#files.write(name, entries);
  }
}

/**
 * Deletes the files of removed segments after file.delete.delay.ms, as Kafka does. The delay gives a program that is
 * copying the files, such as a backup tool, time to finish. If the broker crashes before the deletion, the files are
 * deleted after the next start.
 */
import type { Clock, TimerHandle, Volume } from '@odradek/ports';
import type { LogConfig } from './log-config.ts';
import { derivedSuffixes, segmentFile } from './names.ts';
import type { Serial } from './serial.ts';
import type { Segment } from './segment.ts';

const TIMER_MS_MAX = 2_147_483_647;

interface LogFolder {
  readonly ports: { readonly volume: Volume };
  readonly folder: string;
}

/** The part of a log that the deletion uses. */
interface DeletingLog extends LogFolder {
  readonly config: LogConfig;
  generation: number;
}

interface PendingDeletion {
  readonly segment: Segment;
  readonly dueMs: number;
}

export class DelayedDeletion {
  readonly #clock: Clock;
  readonly #background: Serial;
  /** Ordered by due time, unless the delay was changed. */
  #pending: PendingDeletion[] = [];
  #timer: TimerHandle | undefined;

  constructor(clock: Clock, background: Serial) {
    this.#clock = clock;
    this.#background = background;
  }

  /** The log must not use these segments any more. */
  schedule(log: DeletingLog, segments: readonly Segment[]): void {
    const dueMs = this.#clock.monotonicMs() + log.config.fileDeleteDelayMs;
    for (const segment of segments) this.#pending.push({ segment, dueMs });
    this.#wait(log);
  }

  /** Deletes all files now. */
  async finish(log: DeletingLog): Promise<void> {
    this.#stop();
    while (this.#pending[0] !== undefined) await remove(log, this.#pending.shift()!.segment);
  }

  /**
   * Closes the files without deleting them. The first retention run after the next open deletes them, because they are
   * below the log start offset. The same happens after a crash.
   */
  async abandon(): Promise<void> {
    this.#stop();
    for (const { segment } of this.#pending.splice(0)) await segment.file.retire().catch(() => {});
  }

  #stop(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #wait(log: DeletingLog): void {
    const first = this.#pending[0];
    if (first === undefined || this.#timer !== undefined) return;
    const delayMs = Math.min(TIMER_MS_MAX, Math.max(0, first.dueMs - this.#clock.monotonicMs()));
    this.#timer = this.#clock.setTimeout(() => {
      this.#timer = undefined;
      this.#background.start(() => this.#removeDue(log));
    }, delayMs);
  }

  async #removeDue(log: DeletingLog): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    while (this.#pending[0] !== undefined && this.#pending[0].dueMs <= nowMs)
      await remove(log, this.#pending.shift()!.segment);
    this.#wait(log);
  }
}

/** A reader that is between two reads of the segment starts again, because the generation changes. */
function remove(log: DeletingLog, segment: Segment): Promise<void> {
  log.generation++;
  return removeSegment(log, segment);
}

/** Waits for the readers of the segment. */
export async function removeSegment({ ports, folder }: LogFolder, segment: Segment): Promise<void> {
  await segment.file.remove();
  for (const suffix of [...derivedSuffixes(ports.volume), '.snapshot'] as const)
    await ports.volume.remove(segmentFile(folder, segment.baseOffset, suffix));
}

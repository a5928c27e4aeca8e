/** The writes of a partition that a handler has not finished. Each room's are handled in order, and rooms side by side. */
import { backoffMs, type Logger } from '@odradek/ports';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { idOf } from '../log/identity.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import type { Turns } from '../users/turns.ts';
import { Changes } from '../waiting.ts';
import type { FailedWrites } from './failed-writes.ts';
import { isWithdrawn, type Failure, type HandlerCalls } from './handler-calls.ts';

/** Their offsets are stored with the progress. */
const WRITES_MAX = 1000;
const BYTES_MAX = 8 * 1024 * 1024;
const BACKOFF = { firstMs: 1000, maxMs: 60_000, jitter: 0.25 };

/** What the partitions of one handler share. */
export interface HandlerParts {
  readonly services: Services;
  readonly logger: Logger;
  readonly calls: HandlerCalls;
  readonly failures: FailedWrites;
  readonly turns: Turns;
}

export class OpenWrites {
  /** Counts the finished writes. */
  doneCount = 0;
  readonly #parts: HandlerParts;
  readonly #partition: FollowedPartition;
  readonly #changes: Changes;
  readonly #offsets = new Set<number>();
  readonly #rooms = new Map<string, LogRecord[]>();
  #bytes = 0;
  #callCount = 0;
  #allowedUntilMs = -Infinity;

  constructor(parts: HandlerParts, partition: FollowedPartition) {
    this.#parts = parts;
    this.#partition = partition;
    this.#changes = new Changes(parts.services.clock);
  }

  get isEmpty(): boolean {
    return this.#offsets.size === 0;
  }

  get isFull(): boolean {
    return this.#offsets.size >= WRITES_MAX || this.#bytes >= BYTES_MAX;
  }

  /** In ascending order. */
  get offsets(): number[] {
    return [...this.#offsets];
  }

  /** No call begins after this time on the monotonic clock, because another server may have taken over by then. */
  allowUntil(timeMs: number): void {
    this.#allowedUntilMs = timeMs;
    this.#changes.notify();
  }

  add(record: LogRecord): void {
    this.#offsets.add(record.offset);
    this.#bytes += record.sizeBytes;
    const queue = this.#rooms.get(record.room) ?? [];
    if (queue.push(record) > 1) return;
    this.#rooms.set(record.room, queue);
    // It rejects only after `stop`.
    this.#handleAll(record.room, queue).catch(() => {});
  }

  /** Begins no more calls, and gives those that run some time. */
  async stop(graceMs: number): Promise<void> {
    this.allowUntil(-Infinity);
    await this.#changes.until(() => this.#callCount === 0, graceMs);
    this.#changes.close();
  }

  async #handleAll(room: string, queue: LogRecord[]): Promise<void> {
    for (; queue.length > 0; queue.shift()) await this.#handle(queue[0]!);
    this.#rooms.delete(room);
  }

  async #handle(record: LogRecord): Promise<void> {
    const { services, logger, calls, failures, turns } = this.#parts;
    const { name: handler, attempts } = calls.handler;
    const fields = { handler, room: record.room, id: idOf(this.#partition, record) };
    for (let [attempt, pauses] = [1, 1]; ; pauses++) {
      try {
        const failure = await turns.run(record.room, () => this.#attempt(record, attempt));
        if (failure === undefined) return;
        const { error, isFinal } = failure;
        if (isFinal || attempt++ >= attempts) {
          await failures.add(this.#partition, record, error);
          logger.error('a handler has given up a write: see `failures`', { ...fields, error });
          return this.#finish(record);
        }
        services.warnings.warn('a handler has failed, and will be called again', {
          ...fields,
          error,
        });
      } catch (error) {
        if (this.#changes.isClosed) throw error;
        services.warnings.warn('a handler cannot go on now', { ...fields, error });
      }
      await this.#changes.pause(backoffMs(BACKOFF, pauses, services.random));
    }
  }

  async #attempt(record: LogRecord, attempt: number): Promise<Failure | undefined> {
    const { services, calls } = this.#parts;
    const isSkipped = await isWithdrawn(this.#partition, record);
    await this.#changes.until(() => services.clock.monotonicMs() < this.#allowedUntilMs);
    this.#callCount++;
    try {
      const failure = isSkipped ? undefined : await calls.call(this.#partition, record, attempt);
      if (failure === undefined) this.#finish(record);
      return failure;
    } finally {
      this.#callCount--;
      this.#changes.notify();
    }
  }

  #finish({ offset, sizeBytes }: LogRecord): void {
    const wasFull = this.isFull;
    this.#offsets.delete(offset);
    this.#bytes -= sizeBytes;
    this.doneCount++;
    if (wasFull) this.#partition.changes.notify();
  }
}

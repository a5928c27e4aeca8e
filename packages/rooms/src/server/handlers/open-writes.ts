/** The writes of a partition that a handler has not finished. Each room's are handled in order, and rooms side by side. */
import { ClientClosed } from '@odradek/client';
import { backoffMs } from '@odradek/ports';
import { isOutage } from '../failure-policy.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { idOf } from '../log/identity.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import type { Turns } from '../users/turns.ts';
import { Changes } from '../waiting.ts';
import { awaitedBy } from '../files/contents/errors.ts';
import type { DeferredWrites } from './deferred-writes.ts';
import type { FailedWrites } from './failed-writes.ts';
import { BACKOFF, OUTAGE_MS_MAX, type Failure, type HandlerCalls } from './handler-calls.ts';
import { eventOffsetOf } from './present-state.ts';
import type { Progress } from './progress.ts';

/** Their offsets are stored with the progress. */
const WRITES_MAX = 1000;
const BYTES_MAX = 8 * 1024 * 1024;
/** So long may parked rooms keep all others waiting. That gives a rolling deploy time to bring a newer server. */
const BLOCKED_MS_MAX = 60_000;

/** What the partitions of one handler share. */
export interface HandlerParts {
  readonly services: Services;
  readonly calls: HandlerCalls;
  readonly failures: FailedWrites;
  readonly turns: Turns;
  /** Undefined in an app without files. */
  readonly deferred?: DeferredWrites | undefined;
}

export class OpenWrites {
  /** Counts the finished writes. */
  doneCount = 0;
  readonly #parts: HandlerParts;
  readonly #partition: FollowedPartition;
  readonly #changes: Changes;
  readonly #claimed: Progress;
  /** In the order of their offsets. */
  readonly #records = new Set<LogRecord>();
  readonly #rooms = new Map<string, LogRecord[]>();
  /** The rooms whose next write this server cannot read, with the version that it needs. */
  readonly #parked = new Map<string, number>();
  /** By row or event: a retry has had its value as of this offset, which the writes below must not undo. */
  readonly #shownUntil = new Map<string, number>();
  readonly #retried: Set<number>;
  #blockedSinceMs = Infinity;
  /** Below this offset, writes that are too new become failures instead of parking their rooms. */
  #overdueUntil = 0;
  #bytes = 0;
  #callCount = 0;
  #isStopping = false;
  #allowedUntilMs = -Infinity;

  constructor(parts: HandlerParts, partition: FollowedPartition, claimed: Progress) {
    this.#claimed = claimed;
    this.#retried = new Set(claimed.retried);
    this.#parts = parts;
    this.#partition = partition;
    this.#changes = new Changes(parts.services.clock);
  }

  /** Whether all writes that are left are in parked rooms. */
  get isIdle(): boolean {
    return this.#rooms.size === this.#parked.size;
  }

  get isFull(): boolean {
    return this.#records.size >= WRITES_MAX || this.#bytes >= BYTES_MAX;
  }

  get waiting(): LogRecord[] {
    return [...this.#records];
  }

  /** What to store. All writes below `next` have been added. */
  progressAt(next: number): Progress {
    const records = [...this.#records];
    const first = records[0]?.offset ?? next;
    const waiting = new Set(
      this.#shownUntil.size > 0 ? records.map((it) => this.#subjectOf(it)) : [],
    );
    for (const [subject, until] of this.#shownUntil)
      if (until <= next && !waiting.has(subject)) this.#shownUntil.delete(subject);
    const { handled } = this.#claimed;
    const retried = records.filter((it) => this.#isRetried(it)).map(({ offset }) => offset);
    const parked = {
      version: Math.min(...this.#parked.values()),
      rooms: this.#parked.size,
      writes: records.filter(({ room }) => this.#parked.has(room)).length,
    };
    return {
      ...this.#claimed,
      next,
      open: records.map(({ offset }) => offset),
      retried: retried.length > 0 ? retried : undefined,
      oldestMs: records[0]?.timestampMs,
      parked: parked.rooms > 0 ? parked : undefined,
      handled: handled && first < handled.until ? handled : undefined,
    };
  }

  /** Looks at a parked room again, because its write may be gone. */
  unpark(room: string): void {
    if (this.#parked.delete(room)) this.#start(room);
  }

  /** The holder calls it regularly. */
  limitParking(): void {
    const nowMs = this.#parts.services.clock.monotonicMs();
    this.#blockedSinceMs =
      this.isFull && this.isIdle ? Math.min(this.#blockedSinceMs, nowMs) : Infinity;
    if (nowMs - this.#blockedSinceMs < BLOCKED_MS_MAX) return;
    this.#overdueUntil = this.#partition.nextOffset;
    for (const room of this.#parked.keys()) this.unpark(room);
  }

  /** No call begins after this time on the monotonic clock, because another server may have taken over by then. */
  allowUntil(timeMs: number): void {
    this.#allowedUntilMs = timeMs;
    this.#changes.notify();
  }

  add(record: LogRecord): void {
    this.#records.add(record);
    this.#bytes += record.sizeBytes;
    const queue = this.#rooms.get(record.room) ?? [];
    if (queue.push(record) > 1) return;
    this.#rooms.set(record.room, queue);
    this.#start(record.room);
  }

  /** Begins no more calls, and gives those that run some time. */
  async stop(graceMs: number): Promise<void> {
    this.#isStopping = true;
    this.#changes.notify();
    await this.#changes.until(() => this.#callCount === 0, graceMs);
    this.#changes.close();
  }

  #start(room: string): void {
    // It rejects only after `stop`.
    this.#handleAll(room, this.#rooms.get(room)!).catch(() => {});
  }

  async #handleAll(room: string, queue: LogRecord[]): Promise<void> {
    for (; queue.length > 0; queue.shift()) {
      const version = await this.#handle(queue[0]!);
      if (version !== undefined) return void this.#parked.set(room, version);
    }
    this.#rooms.delete(room);
  }

  /** If it has to leave the write to a newer server, it returns the version of that. */
  async #handle(record: LogRecord): Promise<number | undefined> {
    const { services, calls, failures, turns, deferred } = this.#parts;
    const { name: handler, attempts } = calls.handler;
    const fields = { handler, room: record.room, id: idOf(this.#partition, record) };
    const patientUntilMs = services.clock.monotonicMs() + OUTAGE_MS_MAX;
    for (let [attempt, counted, pauses] = [1, 0, 1]; ; pauses++) {
      try {
        const failure = await turns.run(record.room, () => this.#attempt(record, attempt));
        if (failure === undefined) return undefined;
        const { error, isFinal, needsVersion: version } = failure;
        if (version !== undefined && record.offset >= this.#overdueUntil) {
          services.warnings.warn('a handler waits for a server with a newer version of the app', {
            ...fields,
            version,
          });
          return version;
        }
        const awaited = awaitedBy(error);
        if (awaited && (await deferred?.add(this.#partition, record, awaited)))
          return void this.#finish(record);
        this.#retried.add(record.offset);
        attempt++;
        if (!isOutage(error) || services.clock.monotonicMs() > patientUntilMs) counted++;
        if (isFinal || awaited || version !== undefined || counted >= attempts) {
          await failures.add(this.#partition, record, failure);
          services.logger.error('a handler has given up a write: see `failures`', {
            ...fields,
            error,
          });
          return void this.#finish(record);
        }
        services.warnings.warn('a handler has failed, and will be called again', {
          ...fields,
          error,
        });
      } catch (error) {
        if (this.#isStopping) throw error;
        services.warnings.warn('a handler cannot go on now', { ...fields, error });
      }
      await this.#changes.pause(backoffMs(BACKOFF, pauses, services.random));
    }
  }

  #subjectOf(record: LogRecord): string {
    return `${record.room}|${this.#partition.hasRows ? record.key : eventOffsetOf(record)}`;
  }

  #isRetried(record: LogRecord): boolean {
    if (this.#retried.has(record.offset)) return true;
    return (
      this.#shownUntil.size > 0 &&
      record.offset < (this.#shownUntil.get(this.#subjectOf(record)) ?? 0)
    );
  }

  readonly #whenAllowed = async (): Promise<void> => {
    const { clock } = this.#parts.services;
    await this.#changes.until(() => this.#isStopping || clock.monotonicMs() < this.#allowedUntilMs);
    if (this.#isStopping) throw new ClientClosed('the handler has given back its claim');
  };

  async #attempt(record: LogRecord, number: number): Promise<Failure | undefined> {
    const partition = this.#partition;
    const { handled } = this.#claimed;
    const overtakenUntil = handled && record.offset < handled.from ? handled.until : 0;
    const isRetried = this.#isRetried(record);
    const isPresent = isRetried || overtakenUntil > 0;
    const whenAllowed = this.#whenAllowed;
    await whenAllowed();
    this.#callCount++;
    try {
      const failure = await this.#parts.calls.deliver(record, {
        partition,
        number,
        isPresent,
        overtakenUntil,
        whenAllowed,
      });
      if (isRetried) this.#shownUntil.set(this.#subjectOf(record), partition.nextOffset);
      if (failure === undefined) this.#finish(record);
      return failure;
    } finally {
      this.#callCount--;
      this.#changes.notify();
    }
  }

  #finish(record: LogRecord): void {
    const wasFull = this.isFull;
    this.#records.delete(record);
    this.#retried.delete(record.offset);
    this.#bytes -= record.sizeBytes;
    this.doneCount++;
    if (wasFull) this.#partition.changes.notify();
  }
}

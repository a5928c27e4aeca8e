/**
 * Remembers which streams have to be looked at later, so that an expired one is deleted even if nobody asks for it. Each
 * queue is a room of the state topic whose rows all wait equally long. So the oldest row is the first that is due, and a
 * server needs one timer and no memory for each stream.
 */
import type { TimerHandle } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/core';
import type { LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import { fraction } from '../waiting.ts';
import { rowsIn } from '../log/room-rows.ts';

/** Longer than a write may take, so a stream is not looked at before it is created. */
const SHORTEST_MS = 60_000;
/** From a minute to eleven days. No page can name these rooms. */
const QUEUES = Array.from({ length: 8 }, (_, number) => ({
  room: `\u0000expiry/${number}`,
  delayMs: SHORTEST_MS * 4 ** number,
}));
const ROWS_PER_STEP = 64;
/** Servers sweep at different moments, so that mostly one does the work. */
const JITTER_MS = 10_000;

/** Resolves with when the stream has to be looked at again, or with Infinity. */
export type Inspect = (topic: string, room: string) => Promise<number>;

const dueOf = ({ value }: LogRecord): number => (value && Number(utf8Decode(value))) || 0;

export class ExpiryQueues {
  readonly #services: Services;
  readonly #inspect: Inspect;
  #alarm: { readonly atMs: number; readonly timer: TimerHandle } | undefined;
  #notBeforeMs = 0;
  #sweeping: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(services: Services, inspect: Inspect) {
    this.#services = services;
    this.#inspect = inspect;
  }

  start(): void {
    const onRecord = (record: LogRecord): void => {
      if (record.value !== null) this.#wakeAt(dueOf(record));
    };
    for (const { room } of QUEUES) this.#services.logs.state.partition.listen(room, { onRecord });
    this.#sweep();
  }

  async nextSweepMs(): Promise<number | undefined> {
    await this.#sweeping;
    return this.#alarm?.atMs;
  }

  /** The stream is looked at by `atMs`, but not within a minute. */
  async add(topic: string, room: string, atMs: number): Promise<void> {
    const { clock, logs } = this.#services;
    const nowMs = Math.round(clock.wallTimeMs());
    const queue = QUEUES.findLast(({ delayMs }) => nowMs + delayMs <= atMs) ?? QUEUES[0]!;
    await logs.changeState(queue.room, `${topic}|${room}`, () => String(nowMs + queue.delayMs));
  }

  close(): void {
    this.#isClosed = true;
    if (this.#alarm !== undefined) this.#services.clock.clearTimeout(this.#alarm.timer);
  }

  #wakeAt(dueMs: number): void {
    const { clock, random } = this.#services;
    const fromMs = Math.max(dueMs, this.#notBeforeMs);
    if (this.#isClosed || (this.#alarm?.atMs ?? Infinity) <= fromMs + JITTER_MS) return;
    if (this.#alarm !== undefined) clock.clearTimeout(this.#alarm.timer);
    const atMs = Math.ceil(fromMs + JITTER_MS * fraction(random));
    const delayMs = Math.min(Math.max(0, atMs - clock.wallTimeMs()), QUEUES.at(-1)!.delayMs);
    this.#alarm = { atMs, timer: clock.setTimeout(() => this.#sweep(), delayMs) };
  }

  #sweep(): void {
    const { clock, warnings } = this.#services;
    this.#alarm = undefined;
    this.#sweeping = this.#sweeping.then(async () => {
      for (const { room } of QUEUES)
        await this.#sweepQueue(room).catch((error: unknown) => {
          if (this.#isClosed) return;
          warnings.warn('expired streams cannot be deleted now', { error });
          this.#wakeAt(clock.wallTimeMs() + SHORTEST_MS);
        });
    });
  }

  async #sweepQueue(queue: string): Promise<void> {
    const { clock, logs } = this.#services;
    const { partition } = logs.state;

    const failures: unknown[] = [];
    for await (const records of rowsIn(partition, queue, { count: ROWS_PER_STEP })) {
      if (this.#isClosed) break;
      const nowMs = clock.wallTimeMs();
      const due = records.filter((row) => dueOf(row) <= nowMs);
      if (due.length > 0) this.#notBeforeMs = nowMs + SHORTEST_MS;
      // One stream that cannot be read must not keep the others.
      await Promise.all(due.map((row) => this.#visit(row).catch((error) => (failures[0] = error))));
      const waiting = records.find((row) => dueOf(row) > nowMs);
      if (waiting === undefined) continue;
      this.#wakeAt(dueOf(waiting));
      break;
    }
    if (failures.length > 0) throw failures[0];
  }

  async #visit(row: LogRecord): Promise<void> {
    const { app, logs } = this.#services;
    const [topic = '', room = ''] = row.key!.split('|');
    const againMs = app.topics.has(topic) ? await this.#inspect(topic, room) : Infinity;
    if (againMs !== Infinity) await this.add(topic, room, againMs);
    // The row stays if it was written again meanwhile.
    const due = utf8Decode(row.value!);
    await logs.changeState(row.room, row.key!, (text) => (text === due ? null : undefined));
  }
}

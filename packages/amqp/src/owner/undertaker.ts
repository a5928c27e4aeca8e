/** Moves messages to the dead-letter exchange of their queue, in order. A message is finished only when its copy is stored. */
import type { ReadRecord } from '@odradek/client';
import { backoffMs } from '@odradek/ports';
import type { Backoff, Clock, Logger, TimerHandle, WorkSlices } from '@odradek/ports';
import { DONE, runInOrder } from '../connection/commands.ts';
import type { Conversions } from '../conversions.ts';
import { asAmqpError } from '../errors.ts';
import { decodeRecord } from '../message/from-record.ts';
import type { Message } from '../message/message.ts';
import { withHeaderValues } from '../message/to-record.ts';
import type { DeathReason } from '../queues/dead-letters.ts';
import type { User } from '../store/clients.ts';
import type { Queue } from '../store/definitions.ts';
import type { Publisher } from '../store/publisher.ts';
import { localName, prefixIn } from '../store/virtual-hosts.ts';
import { Pace, type Stepwise } from '../values/pace.ts';
import type { OwnerContext } from './context.ts';
import type { Entry } from './entry.ts';

export interface UndertakerOptions {
  readonly queue: Queue;
  readonly publisher: Publisher;
  readonly deadLetters: OwnerContext['deadLetters'];
  readonly clock: Clock;
  readonly logger: Logger;
  readonly work: WorkSlices;
  readonly conversions: Conversions;
  readonly reader: () => User;
  readonly read: (entries: readonly Entry[]) => Promise<Map<Entry, ReadRecord | undefined>>;
  readonly finish: (entry: Entry) => void;
}

interface Death {
  readonly reason: DeathReason;
  /** On the wall clock. */
  readonly atMs: number;
}

const BATCH_MAX = 500;
const RETRY: Backoff = { firstMs: 1_000, maxMs: 60_000 };

export class Undertaker {
  readonly #options: UndertakerOptions;
  readonly #waiting = new Map<Entry, Death>();
  #running: Promise<void> | undefined;
  #timer: TimerHandle | undefined;
  #failures = 0;
  #isClosed = false;
  #hasWarnedOfLimit = false;

  constructor(options: UndertakerOptions) {
    this.#options = options;
  }

  get isBusy(): boolean {
    return this.#waiting.size > 0;
  }

  /** When the message has died that is moved next. Infinity if there is none. */
  get deadSinceMs(): number {
    const [first] = this.#waiting.values();
    return first?.atMs ?? Infinity;
  }

  add(entry: Entry, reason: DeathReason): void {
    const { queue, deadLetters, clock } = this.#options;
    if (queue.settings.deadLetterExchange === undefined && !deadLetters.serves(queue, entry.isJms))
      return this.#discard(entry, reason);
    entry.holder = 'dying';
    this.#waiting.set(entry, { reason, atMs: Math.min(entry.expiresAtMs, clock.wallTimeMs()) });
    if (this.#timer === undefined) this.#running ??= this.#run();
  }

  /** Resolves when the messages so far are moved, or have failed. Those stay in the queue. */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    await this.#running;
  }

  abandon(): void {
    this.#waiting.clear();
    void this.close();
  }

  /** A quorum queue has a delivery limit that nobody has asked for. */
  #discard(entry: Entry, reason: DeathReason): void {
    const { queue, logger, finish } = this.#options;
    if (reason === 'delivery_limit' && !this.#hasWarnedOfLimit) {
      this.#hasWarnedOfLimit = true;
      logger.warn(
        `the queue '${queue.name}' discards messages at its delivery limit: give it a dead-letter exchange to keep them`,
      );
    }
    finish(entry);
  }

  async #run(): Promise<void> {
    const { queue, clock, logger, read } = this.#options;
    this.#timer = undefined;
    await undefined;
    try {
      while (this.#waiting.size > 0) {
        const batch: Entry[] = [];
        for (const entry of this.#waiting.keys()) if (batch.push(entry) === BATCH_MAX) break;
        await this.#moveAll([...(await read(batch))]);
        this.#failures = 0;
      }
    } catch (error) {
      if (this.#isClosed) return;
      logger.warn(
        `messages stay in the queue '${queue.name}' until they can be moved to its dead-letter exchange`,
        { error },
      );
      const pauseMs = backoffMs(RETRY, this.#failures++);
      this.#timer = clock.setTimeout(() => (this.#running = this.#run()), pauseMs);
    } finally {
      this.#running = undefined;
    }
  }

  async #moveAll(records: (readonly [Entry, ReadRecord | undefined])[]): Promise<void> {
    const { work, conversions } = this.#options;
    const moves: Promise<void>[] = [];
    const begun = runInOrder(work, () => {
      const [entry, record] = records.shift() ?? [];
      if (entry === undefined) return DONE;
      return conversions.run(this, {
        // The size of a batch limits the records.
        sizeBytes: 0,
        begin: () => messageOf(record),
        use: (message) => {
          const move = this.#move(entry, message);
          // The failure is reported below.
          move.catch(() => {});
          moves.push(move);
        },
      });
    });
    await begun.finally(() => Promise.allSettled(moves));
    await Promise.all(moves);
  }

  /** As in RabbitMQ, the rights of the user who has declared the queue count. A gateway does not have that user's login. */
  async #move(entry: Entry, message: Message | undefined): Promise<void> {
    const { queue, publisher, deadLetters, reader, finish } = this.#options;
    const reason = this.#waiting.get(entry)?.reason;
    if (reason === undefined) return;
    if (message !== undefined && queue.settings.deadLetterExchange === undefined)
      await deadLetters.store(message, reason, {
        address: `queue://${localName(queue.name)}`,
        prefix: prefixIn(queue.name),
        user: reader(),
      });
    else if (message !== undefined)
      await publisher
        .storeDeadLetter(queue.declaredBy!, queue, message, reason)
        .catch((error: unknown) => {
          if (asAmqpError(error).kind !== 'access-refused') throw error;
          return publisher.storeDeadLetter(reader(), queue, message, reason);
        });
    if (this.#waiting.delete(entry)) finish(entry);
  }
}

function* messageOf(record: ReadRecord | undefined): Stepwise<Message | undefined> {
  if (record === undefined) return undefined;
  const { message } = yield* decodeRecord(record);
  return yield* withHeaderValues(message, new Pace());
}

/**
 * Looks for expired messages among those that a queue's owner has not fetched, because the queue has no consumers or only
 * busy ones. Applications rely on this for delayed delivery: they publish a message to a queue without consumers, where it
 * waits until it expires and goes to the dead-letter exchange.
 */
import { readRanges } from '@odradek/client';
import { backoffMs, type Backoff, type Clock, type Logger, type TimerHandle } from '@odradek/ports';
import { unlessGone } from '../errors.ts';
import { fromRecord } from '../message/from-record.ts';
import { expiryOf, type Message } from '../message/message.ts';
import { TYPES } from '../message/to-record.ts';
import type { Clients, KafkaClient, Lease } from '../store/clients.ts';
import type { DefinitionLog } from '../store/definition-log.ts';
import type { Queue } from '../store/definitions.ts';
import { idOf, type QueueDesk } from '../front/queue-desk.ts';
import { openCountOf } from '../owner/ledger.ts';
import type { QueueStatus } from '../owner/letters.ts';
import type { ServerLog } from '../servers/server-log.ts';

export interface ExpiryParts {
  readonly definitions: DefinitionLog;
  readonly desk: QueueDesk;
  readonly servers: ServerLog;
  readonly clients: Clients;
  /** With the server's own rights. */
  readonly client: KafkaClient;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The server also looks at this interval, for messages that other servers or Kafka clients have written. */
const LOOK_INTERVAL_MS = 10_000;
const PAUSE_MS = 100;
const MESSAGES_PER_LOOK_MAX = 1_000;
/** A client waits for such a deletion, and must be able to get rid of a queue whose dead letters cannot be written. */
const DELETION_WAIT_MS_MAX = 30_000;
const DELETION_PAUSES: Backoff = { firstMs: 5, maxMs: PAUSE_MS };

const canExpire = ({ settings, declaredBy }: Queue): boolean =>
  declaredBy !== undefined && !settings.isStream;

/** Other queues are looked at only while they have messages that this server has stored with a time to live. */
const isAlwaysWatched = ({ settings }: Queue): boolean =>
  settings.messageTtlMs !== undefined || settings.deadLetterExchange !== undefined;

export class Expiry {
  readonly #parts: ExpiryParts;
  /** The next look at each queue. */
  readonly #planned = new Map<string, { readonly atMs: number; readonly timer: TimerHandle }>();
  readonly #looking = new Set<string>();
  #isClosed = false;

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
    parts.definitions.onChange((_, queue) => {
      if (queue?.kind === 'queue' && canExpire(queue) && isAlwaysWatched(queue))
        this.#plan(queue.name, 0);
    });
  }

  /** Call this when a queue has got a message. */
  stored(queue: Queue, message: Message): void {
    const nowMs = this.#parts.clock.wallTimeMs();
    const atMs = expiryOf(message, nowMs, queue.settings.messageTtlMs);
    if (canExpire(queue) && atMs < Infinity)
      this.#plan(queue.name, Math.max(PAUSE_MS, atMs - nowMs));
  }

  /** Whether messages that had expired or were rejected at `endMs` have yet to reach the dead-letter exchange. */
  async owesDeadLetters(queue: Queue, endMs: number): Promise<boolean> {
    if (!canExpire(queue) || queue.settings.deadLetterExchange === undefined) return false;
    const lease = this.#parts.clients.lease(queue.declaredBy!);
    const owes = await this.#owes(lease, queue, endMs)
      .catch(unlessGone)
      .finally(() => lease.release());
    if (owes) this.#plan(queue.name, PAUSE_MS);
    return owes === true;
  }

  /** Call this before a queue is deleted on behalf of a client. If it gives up, it logs that and resolves. */
  async awaitDeadLetters(queue: Queue): Promise<void> {
    const { clock, logger } = this.#parts;
    const [endMs, limitMs] = [clock.wallTimeMs(), clock.monotonicMs() + DELETION_WAIT_MS_MAX];
    try {
      for (let looks = 0; await this.owesDeadLetters(queue, endMs); looks++) {
        if (clock.monotonicMs() >= limitMs)
          throw new Error(`they were not stored within ${DELETION_WAIT_MS_MAX} ms`);
        await new Promise<void>((resolve) =>
          clock.setTimeout(resolve, backoffMs(DELETION_PAUSES, looks)),
        );
      }
    } catch (error) {
      logger.warn(`the queue '${queue.name}' is deleted, perhaps with dead letters`, { error });
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { timer } of this.#planned.values()) this.#parts.clock.clearTimeout(timer);
  }

  #plan(name: string, wantedMs: number): void {
    const { clock } = this.#parts;
    const delayMs = Math.max(0, Math.min(wantedMs, LOOK_INTERVAL_MS));
    const atMs = clock.monotonicMs() + delayMs;
    const planned = this.#planned.get(name);
    if (this.#isClosed || (planned !== undefined && planned.atMs <= atMs)) return;
    if (planned !== undefined) clock.clearTimeout(planned.timer);
    this.#planned.set(name, { atMs, timer: clock.setTimeout(() => void this.#run(name), delayMs) });
  }

  async #run(name: string): Promise<void> {
    const { definitions, clients, logger } = this.#parts;
    this.#planned.delete(name);
    const queue = definitions.get('queue', name);
    if (queue === undefined || !canExpire(queue)) return;
    if (this.#looking.has(name)) return this.#plan(name, PAUSE_MS);
    this.#looking.add(name);
    const lease = clients.lease(queue.declaredBy!);
    let nextMs = LOOK_INTERVAL_MS;
    try {
      nextMs = await this.#look(lease, queue);
    } catch (error) {
      if (!this.#isClosed && definitions.get('queue', name) !== undefined)
        logger.warn(`the expired messages of the queue '${name}' could not be removed`, { error });
    }
    lease.release();
    this.#looking.delete(name);
    if (nextMs < Infinity || isAlwaysWatched(queue)) this.#plan(name, nextMs);
  }

  /** Returns the time until the next look. It only reads the topic, so that a queue needs no owner until something expires. */
  async #look(lease: Lease, queue: Queue): Promise<number> {
    const { desk } = this.#parts;
    const { unfetched } = await desk.status(lease, queue);
    const { count, nextMs } = await this.#countExpired(lease, queue, unfetched);
    const isLeftOver = this.#isLeftOver(await idOf(lease.client, queue.topic));
    if (this.#isClosed || (count === 0 && !isLeftOver)) return nextMs;
    await desk.ask(lease, queue, { type: 'fetch', count });
    return PAUSE_MS;
  }

  async #owes(lease: Lease, queue: Queue, endMs: number): Promise<boolean> {
    const { client, desk } = this.#parts;
    const id = await idOf(client, queue.topic);
    let status = await desk.status({ client }, queue);
    if (this.#isLeftOver(id)) status = await desk.ask(lease, queue, { type: 'status' });
    if ((status.deadSinceMs ?? Infinity) <= endMs) return true;
    if (status.ready === 0) return false;
    return (await this.#countExpired(lease, queue, status.unfetched, endMs)).count > 0;
  }

  /** An owner has the times of the messages in its ledger, and stays while one of them is to expire. */
  #isLeftOver(id: string): boolean {
    const { desk, servers } = this.#parts;
    const ledger = servers.ownerOf(id) === undefined ? desk.ledgerOf(id) : undefined;
    return ledger?.expires === true && openCountOf(ledger) > 0;
  }

  /**
   * Counts the expired messages at the head of the queue. As in RabbitMQ, a message expires only when it has reached
   * the head. `nextMs` is the time until the first other message expires.
   */
  async #countExpired(
    { client }: Lease,
    { topic, settings }: Queue,
    unfetched: QueueStatus['unfetched'],
    untilMs?: number,
  ): Promise<{ readonly count: number; readonly nextMs: number }> {
    let count = 0;
    let nextMs = Infinity;
    for (const { partition, offset: from, end } of unfetched) {
      if (from >= end) continue;
      const ranges = [{ partition, from, until: Math.min(end, from + MESSAGES_PER_LOOK_MAX) }];
      head: for await (const records of readRanges(client.cluster, { topic, ranges }))
        for (const record of records) {
          // Without their types, the other headers are not decoded.
          const headers = record.headers.filter(({ key }) => key !== TYPES);
          const atMs = expiryOf(
            fromRecord({ key: null, value: null, headers }),
            record.timestampMs,
            settings.messageTtlMs,
          );
          const leftMs = atMs - (untilMs ?? this.#parts.clock.wallTimeMs());
          if (leftMs <= 0) count += 1;
          else {
            nextMs = Math.min(nextMs, leftMs);
            break head;
          }
        }
    }
    return { count, nextMs };
  }
}

/**
 * When a message expires in an AMQP queue that has no consumers, this module moves it to the dead-letter exchange.
 * Applications rely on this for delayed delivery: they publish a message to such a queue, where it waits until it
 * expires.
 */
import { readRanges } from '@odradek/client';
import type { Clock, Logger, TimerHandle } from '@odradek/ports';
import { fromRecord } from '../message/from-record.ts';
import { expiryOf, type Message } from '../message/message.ts';
import { TYPES } from '../message/to-record.ts';
import type { Clients, Lease } from '../store/clients.ts';
import type { DefinitionLog } from '../store/definition-log.ts';
import type { Queue } from '../store/definitions.ts';
import type { Dispatchers } from './dispatchers.ts';
import { ShareFeed } from './share-feed.ts';
import { backlogOf, memberCountOf } from './share-offsets.ts';

export interface ExpiryParts {
  readonly definitions: DefinitionLog;
  readonly dispatchers: Dispatchers;
  readonly clients: Clients;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The server also looks at this interval, for messages that other servers or Kafka clients have written. */
const LOOK_INTERVAL_MS = 10_000;
const PAUSE_MS = 100;
/** The pause while consumers or another server work on the queue. */
const BUSY_PAUSE_MS = 1_000;
const MESSAGES_PER_LOOK_MAX = 1_000;

const mayExpire = ({ settings, declaredBy }: Queue): boolean =>
  declaredBy !== undefined &&
  !settings.isStream &&
  (settings.messageTtlMs !== undefined || settings.deadLetterExchange !== undefined);

export class Expiry {
  readonly #parts: ExpiryParts;
  /** The next look at each queue. */
  readonly #planned = new Map<string, { readonly atMs: number; readonly timer: TimerHandle }>();
  readonly #looking = new Set<string>();
  #isClosed = false;

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
    parts.definitions.onChange((_, queue) => {
      if (queue?.kind === 'queue' && mayExpire(queue)) this.#plan(queue.name, 0);
    });
  }

  /** Call this when a queue has got a message. */
  stored(queue: Queue, message: Message): void {
    if (!mayExpire(queue)) return;
    const nowMs = this.#parts.clock.wallTimeMs();
    this.#plan(queue.name, expiryOf(message, nowMs, queue.settings.messageTtlMs) - nowMs);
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
    if (queue === undefined || !mayExpire(queue)) return;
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
    this.#plan(name, nextMs);
  }

  /**
   * Removes the expired messages of a queue, and returns the time until the next look. A queue is a topic that is
   * consumed through a share group, and the group locks every message that it delivers. So this method first reads the
   * oldest messages directly from the topic, and then acquires only the expired ones through the group.
   */
  async #look(lease: Lease, queue: Queue): Promise<number> {
    const { dispatchers } = this.#parts;
    const { topic } = queue;
    const local = dispatchers.of(topic, topic);
    for (const dispatcher of local) dispatcher.wake();
    if (dispatchers.consumerCount(topic) > 0) return BUSY_PAUSE_MS;
    const takenTo = (partition: number): number =>
      Math.max(
        0,
        ...local.map(({ feed }) => (feed instanceof ShareFeed ? feed.takenTo(partition) : 0)),
      );
    const { count, nextMs } = await this.#countExpired(lease, queue, takenTo);
    if (count === 0) return local.length > 0 ? Math.min(nextMs, BUSY_PAUSE_MS) : nextMs;
    if ((await memberCountOf(lease.client, topic)) > local.length) return BUSY_PAUSE_MS;
    if (this.#isClosed) return Infinity;
    (await dispatchers.ofQueue(lease, queue)).takeExpired(count);
    return PAUSE_MS;
  }

  /**
   * Counts the expired messages at the head of the queue. As in RabbitMQ, a message expires only when it has reached
   * the head. `nextMs` is the time until the first other message expires.
   */
  async #countExpired(
    { client }: Lease,
    { topic, settings }: Queue,
    takenTo: (partition: number) => number,
  ): Promise<{ readonly count: number; readonly nextMs: number }> {
    let count = 0;
    let nextMs = Infinity;
    for (const { partition, start, end } of await backlogOf(client, topic, topic)) {
      const from = Math.max(start, takenTo(partition));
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
          const leftMs = atMs - this.#parts.clock.wallTimeMs();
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

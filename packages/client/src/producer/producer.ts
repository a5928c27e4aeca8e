/**
 * Implements the producer. This file decides when batches are sent, and delegates the rest: accumulator.ts buffers the
 * records, sender.ts sends the batches, and producer-lifecycle.ts requests the producer id.
 */
import { asyncDispose, type TimerHandle } from '@odradek/ports';
import { checkOptions, rejectBadOptions } from '@odradek/ports/options';
import type { Cluster } from '../cluster/cluster.ts';
import { ClientClosed, DeliveryTimedOut } from '../errors/errors.ts';
import { abandoned, abortable, WAIT_OPTIONS } from '../errors/retry.ts';
import type { WaitOptions } from '../errors/retry.ts';
import { Accumulator } from './accumulator.ts';
import { NEVER } from './partition-queue.ts';
import type { Batch, PartitionQueue } from './partition-queue.ts';
import { ProducerLifecycle } from './producer-lifecycle.ts';
import type { ProducerStatus } from './producer-lifecycle.ts';
import { PRODUCER_OPTIONS, RECORD_OPTIONS, settingsOf } from './producer-options.ts';
import type { ProducerOptions, ProducerRecord, ProducerSettings } from './producer-options.ts';
import { Sender } from './sender.ts';
import { DeliverySink, RecordSink, WaitCounter } from './sinks.ts';
import type { Delivery, RecordMetadata } from './sinks.ts';

/**
 * Sends records to topics. The records of a partition are written in the order of the calls. By default, each record is
 * written once, and is acknowledged when all in-sync replicas have it.
 *
 * The producer collects records into batches, repeats failed requests and follows partitions to new leaders. One
 * producer is enough for a program. For messages with types use `Bus.send`, which has a producer, too. For several
 * records that take effect together or not at all, use `Transactions`.
 *
 * @example
 * ```js
 * import { Cluster, Producer, createClientHost } from 'odradek';
 *
 * const cluster = new Cluster(createClientHost(), { bootstrap: [{ host: '127.0.0.1', port: 9092 }] });
 * const producer = new Producer(cluster, { mayCreateTopics: true, compression: 'gzip' });
 *
 * const encode = (text) => new TextEncoder().encode(text);
 * const { partition, offset } = await producer.send('readings', { key: encode('kitchen'), value: encode('21.5') });
 * console.log(`written to partition ${partition} at offset ${offset}`);
 *
 * await producer.close(); // sends what is left
 * cluster.close();
 * ```
 */
export class Producer {
  readonly #cluster: Cluster;
  readonly #settings: ProducerSettings;
  readonly #accumulator: Accumulator;
  readonly #lifecycle: ProducerLifecycle;
  readonly #sender: Sender;
  #counter = new WaitCounter();
  #flushing = 0;
  #isDrainQueued = false;
  #timer: TimerHandle | undefined;
  #timerAtMs = NEVER;

  /** Does not connect yet. Throws RangeError for options that do not fit together. */
  constructor(cluster: Cluster, options: ProducerOptions = {}) {
    checkOptions('Producer', options, PRODUCER_OPTIONS);
    const settings = settingsOf(options);
    const wake = (): void => this.#wake();
    this.#cluster = cluster;
    this.#settings = settings;
    this.#accumulator = new Accumulator(cluster, settings, wake);
    this.#lifecycle = new ProducerLifecycle(cluster, settings.idempotent, {
      wake,
      failEverything: (reason) => this.#accumulator.failEverything(reason),
    });
    this.#lifecycle.status.report = cluster.report;
    this.#sender = new Sender(cluster, settings, this.#accumulator, this.#lifecycle, wake);
  }

  /** The state of the producer and its last error, for a program that shows them: `getSnapshot()` and `subscribe()`. */
  get status(): ProducerStatus {
    return this.#lifecycle.status;
  }

  /** The size of all records that are not acknowledged yet. */
  get bufferedBytes(): number {
    return this.#accumulator.bufferedBytes;
  }

  /**
   * Sends a record, and resolves when the broker has acknowledged it (see `acks`). To send many records, call `send`
   * for each of them without waiting for the previous call to resolve. This lets the producer put several records into
   * one batch.
   *
   * If the buffer is full (`bufferMemoryBytes`), the record waits for up to `maxBlockMs`. The producer repeats failed
   * requests until `deliveryTimeoutMs` is over. If `signal` is aborted, `send` rejects, but the record may still be
   * written.
   *
   * @throws BrokerError when the broker rejects the record. If the error is UNKNOWN_TOPIC_OR_PARTITION, create the
   * topic or set `mayCreateTopics`.
   * @throws RecordTooLarge, BufferFull, DeliveryTimedOut
   * @throws NoBrokerReachable when the topic cannot be looked up within `maxBlockMs`
   * @throws ProducerFenced when the broker does not accept this producer any more
   * @throws ClientClosed after `close`, or when `signal` is aborted
   */
  send(topic: string, record: ProducerRecord, options?: WaitOptions): Promise<RecordMetadata>;
  /**
   * You can also pass an array of records to `send`. When all of them are acknowledged, the promise resolves with their
   * partitions and offsets. If a record fails, the promise rejects with the first error, although other records may
   * have been written.
   */
  send(
    topic: string,
    records: readonly ProducerRecord[],
    options?: WaitOptions,
  ): Promise<readonly Delivery[]>;
  send(
    topic: string,
    records: ProducerRecord | readonly ProducerRecord[],
    options: WaitOptions = {},
  ): Promise<RecordMetadata | readonly Delivery[]> {
    const rejected =
      rejectBadOptions('producer.send', options, WAIT_OPTIONS) ?? rejectBadRecords(records);
    if (rejected !== undefined) return rejected;
    const { signal } = options;
    // If the signal is aborted already, nothing is sent.
    if (signal?.aborted === true) return Promise.reject(abandoned(signal));
    return abortable(this.#send(topic, records), signal);
  }

  #send(
    topic: string,
    records: ProducerRecord | readonly ProducerRecord[],
  ): Promise<RecordMetadata | readonly Delivery[]> {
    if (!this.status.hasTag('accepts')) return Promise.reject(this.#lifecycle.refusal());
    const counter = this.#counter;
    if (isList(records)) {
      if (records.length === 0) return Promise.resolve([]);
      return new Promise((resolve, reject) => {
        const sink = new DeliverySink(records.length, resolve, reject, counter);
        for (const record of records) this.#accumulator.accept(topic, record, sink);
      });
    }
    return new Promise((resolve, reject) => {
      const sink = new RecordSink(topic, resolve, reject, counter);
      this.#accumulator.accept(topic, records, sink);
    });
  }

  /**
   * Sends all batches now, without waiting for `lingerMs`. Resolves when all records of earlier calls of `send` are
   * acknowledged or given up. It never rejects: `send` reports errors.
   */
  async flush(): Promise<void> {
    const counter = this.#counter;
    this.#counter = new WaitCounter(counter);
    this.#flushing += 1;
    this.#wake();
    await counter.settled();
    this.#flushing -= 1;
  }

  /**
   * Sends all accepted records, and accepts no more. Resolves when they are acknowledged or given up, which may take as
   * long as `maxBlockMs` and `deliveryTimeoutMs` together.
   */
  async close(): Promise<void> {
    this.status.send('close.requested');
    await this.flush();
    this.status.send('batches.settled');
    this.status.send('close.requested');
    this.#cancelTimer();
  }

  /** For `await using`: the same as `close`. */
  [asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Sends after the code that is running now, so that all records of this code are included. */
  #wake(): void {
    if (this.#isDrainQueued) return;
    this.#isDrainQueued = true;
    void Promise.resolve().then(() => {
      this.#isDrainQueued = false;
      this.#drain();
    });
  }

  /**
   * Sends batches that are ready, and sets the timer for the next ones. While five requests to a broker are pending,
   * new records are added to the batches that wait. So batches become large enough even if `lingerMs` is 0.
   */
  #drain(): void {
    if (this.#cluster.isClosed) this.#lifecycle.fence(new ClientClosed('the client is closed'));
    const nowMs = this.#cluster.host.clock.monotonicMs();
    const wakeAtMs = Math.min(
      this.#accumulator.unblock(nowMs),
      this.#accumulator.expire(nowMs, (queue, batch) => this.#tooLate(queue, batch)),
    );
    // Records that wait for buffer space need the others to be sent, even before `lingerMs` is over.
    const isUrgent =
      this.#flushing > 0 || this.#accumulator.isBlocked || !this.status.hasTag('accepts');
    this.#setTimer(this.#sender.send(nowMs, isUrgent, wakeAtMs));
  }

  #tooLate({ topic, partition }: PartitionQueue, { lastError }: Batch): DeliveryTimedOut {
    const reason = lastError ?? (this.status.getSnapshot().context.error as Error | undefined);
    return new DeliveryTimedOut(
      `${topic}-${partition}: not acknowledged within ${this.#settings.deliveryTimeoutMs} ms${reason === undefined ? '' : `; last error: ${reason.message}`}`,
      { cause: reason },
    );
  }

  #setTimer(atMs: number): void {
    if (atMs === this.#timerAtMs) return;
    this.#cancelTimer();
    if (atMs === NEVER) return;
    const { clock } = this.#cluster.host;
    this.#timerAtMs = atMs;
    this.#timer = clock.setTimeout(
      () => {
        this.#timerAtMs = NEVER;
        this.#timer = undefined;
        this.#drain();
      },
      Math.max(0, Math.ceil(atMs - clock.monotonicMs())),
    );
  }

  #cancelTimer(): void {
    if (this.#timer !== undefined) this.#cluster.host.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#timerAtMs = NEVER;
  }
}

const isList = (
  records: ProducerRecord | readonly ProducerRecord[],
): records is readonly ProducerRecord[] => Array.isArray(records);

/** Checks all records before the first one is accepted, so that a mistake does not leave a list half sent. */
function rejectBadRecords(
  records: ProducerRecord | readonly ProducerRecord[],
): Promise<never> | undefined {
  if (!isList(records)) return rejectBadOptions('a record', records, RECORD_OPTIONS);
  for (const record of records) {
    const rejected = rejectBadOptions('a record', record, RECORD_OPTIONS);
    if (rejected !== undefined) return rejected;
  }
  return undefined;
}

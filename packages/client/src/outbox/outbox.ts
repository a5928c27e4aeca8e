/**
 * An outbox stores outgoing records on a local broker, such as one in the browser, until a remote server has accepted
 * them. Applications add records through the class `Outbox`, and a separate `OutboxSender` uploads them. In a browser,
 * any number of tabs can add records, and a single sender serves them all.
 */
import { asyncDispose, type AbortSignalLike } from '@odradek/ports';
import { checkOptions, rejectBadOptions, type OptionTable } from '@odradek/ports/options';
import { OF_TOPIC, type TopicSettings } from '../bus/topic-settings.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { ConsumerRecord } from '../consumer/fetched.ts';
import { ClientClosed } from '../errors/errors.ts';
import { Producer } from '../producer/producer.ts';
import { RECORD_OPTIONS, type ProducerRecord } from '../producer/producer-options.ts';
import { readTopic } from '../reader/reader.ts';
import { abortable, WAIT_OPTIONS } from '../errors/retry.ts';
import type { WaitOptions } from '../errors/retry.ts';
import { Backlog } from './backlog.ts';
import type { BacklogSnapshot } from './backlog.ts';
import type { BacklogListener, CopyListener } from './backlog-listener.ts';
import { toLocalRecord } from './entry.ts';
import type { Fate } from './fates.ts';
import { fromLetter, letterKey } from './refused.ts';
import type { RefusedLetter } from './refused.ts';
import { OUTBOX_PARTITION, ensureOutboxTopics, outboxTopics } from './topics.ts';
import { OutboxFull } from './outbox-full.ts';
import type { OutboxTopics } from './topics.ts';

/** The options of an outbox. */
export interface OutboxOptions {
  /**
   * The name of the outbox, which is also the name of its topic on the local broker.
   *
   * @defaultValue 'odradek.outbox'
   */
  readonly name?: string;
  /**
   * The largest number of pending records, from all tabs.
   *
   * @defaultValue 1000000
   */
  readonly maxPending?: number;
  /**
   * The largest size of all pending records together, from all tabs, in bytes.
   *
   * @defaultValue 268435456
   */
  readonly maxPendingBytes?: number;
  /** Aborts opening. */
  readonly signal?: AbortSignalLike;
}

const OUTBOX_OPTIONS: OptionTable<OutboxOptions> = {
  name: 'string',
  maxPending: 'numeric',
  maxPendingBytes: 'numeric',
  signal: 'object',
};

/** How a record is appended. `keep` and `partitions` count if the server does not have the topic yet. */
export interface AppendOptions extends WaitOptions, TopicSettings {}

const APPEND_OPTIONS: OptionTable<AppendOptions> = {
  signal: 'object',
  keep: ['string', 'object'],
  partitions: 'numeric',
  '*': OF_TOPIC,
};

/** A record in the outbox, as `append` returns it. */
export interface Appended {
  /** The record's offset in the outbox's topic on the local broker. */
  readonly localOffset: number;
}

export { OutboxFull };

const MAX_PENDING = 1_000_000;
const MAX_PENDING_BYTES = 256 * 1024 * 1024;

/**
 * Stores records on a local broker until a server has them. The records survive a restart of the tab, the program and
 * the local broker, and the server gets each of them once and in order. An `OutboxSender` sends the records, so it must
 * run as well. In a web page, call `openBus({ upstream })` instead: it sets up the outbox and the sender for you.
 *
 * @example
 * ```js
 * import { Cluster, createClientHost } from 'odradek';
 * import { Outbox, OutboxSender } from 'odradek/outbox';
 *
 * // Normally these are two clusters: a broker next to the program, and a server.
 * const open = () => new Cluster(createClientHost(), { bootstrap: [{ host: '127.0.0.1', port: 9092 }] });
 * const [local, server] = [open(), open()];
 *
 * const sender = new OutboxSender(local, server, { mayCreateTopics: true });
 * const outbox = await Outbox.open(local);
 * const appended = await outbox.append('orders', { value: new TextEncoder().encode('two books') });
 * console.log(await outbox.settled(appended)); // { state: 'sent', topic: 'orders', partition: 0, offset: ... }
 *
 * await outbox.close();
 * await sender.close();
 * local.close();
 * server.close();
 * ```
 */
export class Outbox {
  /** The topics of the outbox on the local broker. */
  readonly topics: OutboxTopics;
  readonly #local: Cluster;
  readonly #producer: Producer;
  readonly #backlog: Backlog;
  readonly #limits: { readonly pending: number; readonly bytes: number };
  readonly #listeners = new Set<() => void>();
  /** When each record was appended, as `Backlog.moment` counts it. */
  readonly #moments = new WeakMap<Appended, number>();
  #snapshot: BacklogSnapshot | undefined;
  /** The number of records that the local broker has not acknowledged yet. */
  #appending = 0;
  #isClosed = false;

  /**
   * Opens an outbox. Creates its topics on the local broker if they are missing. Resolves when all pending records are
   * known.
   */
  static async open(local: Cluster, options: OutboxOptions = {}): Promise<Outbox> {
    checkOptions('Outbox.open', options, OUTBOX_OPTIONS);
    const outbox = new Outbox(local, options);
    try {
      await abortable(outbox.#open(), options.signal);
    } catch (error) {
      await outbox.close();
      throw error;
    }
    return outbox;
  }

  private constructor(local: Cluster, options: OutboxOptions) {
    this.topics = outboxTopics(options.name);
    this.#local = local;
    this.#producer = new Producer(local);
    this.#backlog = new Backlog(
      local,
      this.topics,
      () => this.#changed(),
      () => void this.close(),
    );
    this.#limits = {
      pending: options.maxPending ?? MAX_PENDING,
      bytes: options.maxPendingBytes ?? MAX_PENDING_BYTES,
    };
  }

  /**
   * Appends a record for a topic of the server. Resolves when the local broker has stored the record. After that, the
   * record is not lost if the tab is closed or the network fails. To wait for the server, call `settled`.
   *
   * If the server does not have the topic yet, the options `keep` (which records the topic retains) and `partitions`
   * (how many partitions it has) say how to create it.
   *
   * @throws OutboxFull when too many records are pending
   * @throws RangeError when the topic's name is invalid, or when `keep` or `partitions` has an invalid value
   * @throws ClientClosed when the outbox is closed or `signal` is aborted. The record may still be in the outbox.
   */
  async append(
    topic: string,
    record: ProducerRecord,
    options: AppendOptions = {},
  ): Promise<Appended> {
    checkOptions('a record', record, RECORD_OPTIONS);
    checkOptions('outbox.append', options, APPEND_OPTIONS);
    const { signal, ...settings } = options;
    if (this.#isClosed) throw new ClientClosed('the outbox is closed');
    const entry = toLocalRecord(topic, record, settings);
    const { pending, pendingBytes } = this.getSnapshot();
    if (pending + this.#appending >= this.#limits.pending || pendingBytes >= this.#limits.bytes)
      throw new OutboxFull(
        `the outbox is full: ${pending} records (${pendingBytes} bytes) wait to be sent. Append again when some were sent, or raise maxPending (${this.#limits.pending}) or maxPendingBytes (${this.#limits.bytes})`,
      );
    this.#appending += 1;
    try {
      const { offset } = await this.#producer.send(
        this.topics.entries,
        { ...entry, partition: OUTBOX_PARTITION },
        signal && { signal },
      );
      const appended = { localOffset: offset };
      this.#moments.set(appended, this.#backlog.moment);
      return appended;
    } finally {
      this.#appending -= 1;
    }
  }

  /** Returns the same object until something changes. */
  readonly getSnapshot = (): BacklogSnapshot => (this.#snapshot ??= this.#backlog.snapshot());

  /**
   * Calls `listener` when the snapshot, or what `fateOf` returns for a record, may have changed. Returns a function
   * that removes the listener.
   */
  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  /**
   * Reports the records of a topic that wait for the server, from all tabs: first the records that already wait, then
   * each new record. Later it also reports whether each record was sent or refused. Returns a function that removes the
   * listener. Pass `copy` if you also read the local broker's copy of the topic.
   */
  watch(topic: string, listener: BacklogListener, copy?: CopyListener): Promise<() => void> {
    return this.#backlog.watch(topic, listener, copy);
  }

  /**
   * Returns the result of an appended record: whether it is pending, was sent or was refused. Returns undefined if the
   * outbox does not know. It remembers the last 100,000 results.
   */
  fateOf(appended: Appended): Fate | undefined {
    return this.#backlog.fateOf(appended.localOffset, this.#moments.get(appended));
  }

  /**
   * Recognises a pending record in the server's topic, or in a copy of it, and returns its `localOffset`. A record can
   * be there and still be pending, because the server's answer is lost or has not arrived yet.
   */
  pendingAt(record: ConsumerRecord): number | undefined {
    return this.#backlog.pendingAt(record);
  }

  /**
   * Resolves when the record was sent or refused. It does not reject because of a refused record: check `state`.
   *
   * @throws ClientClosed when the outbox is closed or `signal` is aborted
   */
  settled(appended: Appended, options: WaitOptions = {}): Promise<Fate> {
    const rejected = rejectBadOptions('outbox.settled', options, WAIT_OPTIONS);
    if (rejected !== undefined) return rejected;
    const { signal } = options;
    return this.#when(() => {
      const fate = this.fateOf(appended);
      return fate === undefined || fate.state === 'pending' ? undefined : fate;
    }, signal);
  }

  /** Resolves when all records that are pending now, from all tabs, were sent or refused. */
  async flush(options: WaitOptions = {}): Promise<void> {
    checkOptions('outbox.flush', options, WAIT_OPTIONS);
    const { signal } = options;
    await this.#producer.flush();
    const end = await this.#backlog.end();
    await this.#when(() => this.#backlog.isSettledTo(end) || undefined, signal);
  }

  /**
   * The records that the server has refused, with the reasons, oldest first. They stay until you call `resend` or
   * `discard`.
   */
  async refused(options: WaitOptions = {}): Promise<readonly RefusedLetter[]> {
    checkOptions('outbox.refused', options, WAIT_OPTIONS);
    const letters = new Map<number, RefusedLetter>();
    const records = readTopic(this.#local, {
      topic: this.topics.refused,
      from: { at: 'earliest' },
      until: { at: 'latest' },
      signal: options.signal,
    });
    for await (const some of records)
      for (const record of some) {
        const letter = fromLetter(record);
        if (letter === undefined) letters.delete(localOf(record.key!));
        else letters.set(letter.local, letter);
      }
    return [...letters.values()].sort((a, b) => a.local - b.local);
  }

  /** Appends a refused record again, after all pending ones. */
  async resend({ local, topic, partition, settings, record }: RefusedLetter): Promise<Appended> {
    const again = {
      key: record.key ?? null,
      value: record.value ?? null,
      headers: record.headers ?? [],
      // The local broker refuses timestamps from the future, which a record has after the clock was set back.
      timestampMs: Math.min(record.timestampMs, this.#local.host.clock.wallTimeMs()),
      ...(partition !== undefined && { partition }),
    };
    const appended = await this.append(topic, again, settings);
    await this.discard({ local });
    return appended;
  }

  /** Deletes a refused record. */
  async discard({ local }: Pick<RefusedLetter, 'local'>): Promise<void> {
    await this.#producer.send(this.topics.refused, {
      partition: OUTBOX_PARTITION,
      key: letterKey(local),
      value: null,
    });
  }

  /**
   * Closes the outbox. Pending records stay on the local broker, and are sent while an `OutboxSender` runs. An outbox
   * also closes when its cluster is closed.
   */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#backlog.close();
    await this.#producer.close();
    this.#changed();
  }

  /** For `await using`: the same as `close`. */
  [asyncDispose](): Promise<void> {
    return this.close();
  }

  async #open(): Promise<void> {
    await ensureOutboxTopics(this.#local, this.topics);
    await this.#backlog.open();
  }

  #when<T>(look: () => T | undefined, signal: AbortSignalLike | undefined): Promise<T> {
    const waiting = new Promise<T>((resolve, reject) => {
      const check = (): boolean => {
        if (this.#isClosed) reject(new ClientClosed('the outbox is closed'));
        const found = look();
        if (found !== undefined) resolve(found);
        return this.#isClosed || found !== undefined;
      };
      if (check()) return;
      const unsubscribe = this.subscribe(() => {
        if (check() || signal?.aborted === true) unsubscribe();
      });
    });
    return abortable(waiting, signal);
  }

  #changed(): void {
    this.#snapshot = undefined;
    for (const listener of [...this.#listeners]) listener();
  }
}

const localOf = (key: Uint8Array): number => Number(String.fromCharCode(...key));

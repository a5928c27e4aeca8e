/**
 * An application can derive tables and views from a topic. A table holds the latest record of each key, and a view
 * holds state computed from all records. This module reads a topic with a single consumer and passes the records to all
 * of the topic's tables and views.
 */
import type { Cluster, Consumer, ConsumerRecord, OffsetAndEpoch } from '@odradek/client';
import { BrokerError, ClientError, LogTruncated, NoOffset } from '@odradek/client/errors';
import { listOffsets } from '@odradek/client/list-offsets';
import { backoffMs, type Backoff } from '@odradek/ports';
import { pause } from './pause.ts';
import type { StateBus } from './state-bus.ts';
import { Absence } from './tombstones.ts';

export interface Follower {
  /** Whether the follower has caught up at the end of a copy, even if the copy lacks records of its source. */
  readonly wantsStoredOnly: boolean;
  /** Called before the topic is opened. It may create the topic. */
  opening(): Promise<unknown>;
  /** The topic was found. If it is not the topic that the follower has read, everything starts again. */
  opened(topicId: string): void;
  /** How far the follower has read. Undefined if it needs the partition from its beginning. */
  position(partition: number): OffsetAndEpoch | undefined;
  /** Records of one partition, in order. The follower may have some of them already. */
  take(records: readonly ConsumerRecord[]): Promise<void>;
  /** The follower has everything that the log contained when it was opened, and all records before `reached`. */
  caughtUp(reached: (partition: number) => number): void;
  /** All earlier records are void. All records of the topic follow. With `hasGap`, the log has only lost old records. */
  restart(hasGap: boolean): void;
  /** The broker refuses to serve the topic, and the reader tries again later. Or the bus is closed. */
  failed(error: Error): void;
}

/** The pause after a failure. It doubles while the broker refuses the topic. */
const RETRY: Backoff = { firstMs: 500, maxMs: 30_000 };
/** How often to look for new partitions. */
const CHECK_MS = 30_000;
/** The end of a log may consist of markers of transactions, for which no records arrive. */
const SHORT_WAIT_MS = 50;
const LATEST = -1;

/**
 * Every other failure may pass, like being offline, so the application goes on with what it has. A missing topic is
 * created at the next attempt, or is a copy that has yet to arrive.
 */
const isRefusal = (error: unknown): error is ClientError =>
  error instanceof ClientError &&
  !error.retriable &&
  !(error instanceof BrokerError && error.errorName === 'UNKNOWN_TOPIC_OR_PARTITION');

const readers = new WeakMap<Cluster, Map<string, TopicReader>>();

export function readerOf(bus: StateBus, topic: string): TopicReader {
  const known = readers.get(bus.cluster) ?? new Map<string, TopicReader>();
  readers.set(bus.cluster, known);
  const reader = known.get(topic) ?? new TopicReader(bus, topic);
  known.set(topic, reader);
  return reader;
}

export class TopicReader {
  readonly #bus: StateBus;
  readonly #topic: string;
  readonly #followers = new Set<Follower>();
  #isRunning = false;
  /** Ends the present consumer, because the followers need another one or none. */
  #round: AbortController | undefined;
  #refusals = 0;
  readonly #absence: Absence;

  constructor(bus: StateBus, topic: string) {
    this.#bus = bus;
    this.#topic = topic;
    this.#absence = new Absence(bus, topic);
  }

  add(follower: Follower): void {
    this.#followers.add(follower);
    // The new follower may need earlier records.
    this.beginAgain();
    if (!this.#isRunning) void this.#run();
  }

  /** Looks again where the log ends, and from where the followers need it. */
  beginAgain(): void {
    this.#round?.abort();
  }

  remove(follower: Follower): void {
    this.#followers.delete(follower);
    if (this.#followers.size === 0) this.#round?.abort();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#followers.size > 0 && !this.#bus.cluster.isClosed)
      try {
        await this.#follow();
      } catch (error) {
        if (error instanceof LogTruncated || error instanceof NoOffset)
          this.#restart(error instanceof NoOffset);
        else if (this.#round?.signal.aborted !== true) await this.#pause(error);
      } finally {
        this.#round = undefined;
      }
    this.#isRunning = false;
    this.#absence.forget();
    for (const follower of this.#followers) follower.failed(new Error('the bus is closed'));
  }

  /** Ends when the followers change, when the topic has new partitions, or when it was created again. */
  async #follow(): Promise<void> {
    const { cluster } = this.#bus;
    this.#round = new AbortController();
    const { signal } = this.#round;
    const [first] = this.#followers;
    await first?.opening();
    const { topicId, partitions } = await cluster.topic(this.#topic, { mayCreate: true });
    const numbers = partitions.map(({ partitionIndex }) => partitionIndex);
    const ends = await listOffsets(cluster, this.#topic, numbers, LATEST);
    if (signal.aborted) return;
    const consumer = this.#bus.newConsumer({ from: 'none' });
    try {
      for (const follower of this.#followers) follower.opened(topicId);
      const from = numbers.map((partition) => this.#earliest(partition));
      await this.#assign(consumer, numbers, from, signal);
      while (!signal.aborted) {
        const isBehind = this.#countBehind(consumer, ends) > 0;
        if (!isBehind) this.#absence.caughtUp(numbers);
        const waitMs = isBehind ? SHORT_WAIT_MS : CHECK_MS;
        const batch = await consumer.poll(signal, { waitMs });
        this.#refusals = 0;
        const next = batch?.records[0];
        const isOther = this.#isOther(topicId, next, from);
        if (isOther || (await this.#absence.hidesDeletion(batch, from))) {
          this.#restart(!isOther);
          return;
        }
        if (batch !== undefined) await this.#take(batch.records, from);
        else if (!isBehind && (await this.#countPartitions()) !== numbers.length) return;
      }
    } finally {
      await consumer.close({ abandon: true });
    }
  }

  /** The position of the follower that is the furthest behind; undefined for the beginning of the partition. */
  #earliest(partition: number): OffsetAndEpoch | undefined {
    const positions = [...this.#followers].map((follower) => follower.position(partition));
    if (positions.includes(undefined)) return undefined;
    return (positions as OffsetAndEpoch[]).reduce((one, other) =>
      one.offset <= other.offset ? one : other,
    );
  }

  async #assign(
    consumer: Consumer,
    partitions: readonly number[],
    from: readonly (OffsetAndEpoch | undefined)[],
    signal: AbortSignal,
  ): Promise<void> {
    const assigned = partitions.map((partition) => ({ topic: this.#topic, partition }));
    await consumer.assign(assigned, { signal });
    for (const each of assigned) consumer.seek(each, from[each.partition] ?? 'earliest');
  }

  /** Tells the followers that have reached the ends of all partitions, and counts the others. */
  #countBehind(consumer: Consumer, ends: ReadonlyMap<number, number>): number {
    const reached = (partition: number): number =>
      consumer.position({ topic: this.#topic, partition }) ?? 0;
    let count = 0;
    for (const follower of this.#followers) {
      const isBehind = [...ends].some(([partition, end]) => {
        const which = { topic: this.#topic, partition };
        if (follower.wantsStoredOnly && consumer.lag(which) === 0) return false;
        return Math.max(reached(partition), follower.position(partition)?.offset ?? 0) < end;
      });
      if (isBehind) count += 1;
      else follower.caughtUp(reached);
    }
    return count;
  }

  async #countPartitions(): Promise<number> {
    return (await this.#bus.cluster.topic(this.#topic)).partitions.length;
  }

  /** Whether the next record belongs to another topic of the same name. Such a record follows no earlier one. */
  #isOther(
    topicId: string,
    next: ConsumerRecord | undefined,
    read: readonly (OffsetAndEpoch | undefined)[],
  ): boolean {
    const present = this.#bus.cluster.leader(this.#topic, 0)?.topicId;
    if (present !== undefined && present !== topicId) return true;
    return next !== undefined && next.offset < (read[next.partition]?.offset ?? 0);
  }

  async #take(
    records: readonly ConsumerRecord[],
    read: (OffsetAndEpoch | undefined)[],
  ): Promise<void> {
    const last = records.at(-1);
    if (last === undefined) return;
    const { partition, offset, leaderEpoch } = last;
    read[partition] = { offset: offset + 1, leaderEpoch };
    await Promise.all([...this.#followers].map((follower) => follower.take(records)));
  }

  /**
   * All followers start again from the beginning of the log, because the log no longer continues behind the records
   * that were read. This happens when the log was truncated, when retention was faster than the reader, or when the
   * topic was created again.
   */
  #restart(hasGap: boolean): void {
    this.#absence.forget();
    for (const follower of this.#followers) follower.restart(hasGap);
  }

  /** Waits before the next attempt. The client has already retried the failed request for a minute. */
  async #pause(error: unknown): Promise<void> {
    if (this.#bus.cluster.isClosed) return;
    const pauseMs = backoffMs(RETRY, this.#refusals);
    if (isRefusal(error)) {
      this.#refusals += 1;
      for (const follower of this.#followers) follower.failed(error);
    }
    await pause(this.#bus, pauseMs, this.#round!.signal);
  }
}

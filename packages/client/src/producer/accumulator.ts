/**
 * Holds the producer's records by topic and partition until a broker acknowledges them. A record first waits for its
 * topic's metadata, and then for buffer space. After that, it waits in the queue of its partition. If one of these
 * steps takes too long, the promise of `send` is rejected.
 */
import { describeExcess } from '@odradek/ports/errors';
import { ErrorCode } from '@odradek/protocol/core';
import type { RecordInput } from '@odradek/protocol';
import type { Cluster } from '../cluster/cluster.ts';
import { prepareCodec } from '../records/codecs.ts';
import { BrokerError, BufferFull, RecordTooLarge, asError } from '../errors/errors.ts';
import { topicWith } from '../cluster/new-partition.ts';
import { renewAfterSleep } from './deadlines.ts';
import type { Wait } from './deadlines.ts';
import { NEVER, PartitionQueue } from './partition-queue.ts';
import type { Batch, Sink } from './partition-queue.ts';
import { StickyPartition, defaultPartition } from './partitioner.ts';
import type { ProducerRecord, ProducerSettings } from './producer-options.ts';
import { BATCH_OVERHEAD_BYTES, sizeOf } from './record-size.ts';

/** Kafka's `metadata.max.age.ms`: the producer may overlook new partitions for this long. */
export const METADATA_AGE_MS = 300_000;

interface Topic {
  readonly name: string;
  partitionCount: number;
  readonly sticky: StickyPartition;
  readonly queues: (PartitionQueue | undefined)[];
  /** Records that wait for the topic's metadata, in order. */
  waiting: Entry[];
  loadedMs: number;
  isLoading: boolean;
}

interface Entry {
  readonly record: ProducerRecord;
  readonly sizeBytes: number;
  readonly sink: Sink;
}

interface Blocked extends Entry, Wait {
  readonly topic: Topic;
}

export class Accumulator {
  /** The size of all batches that are not settled. */
  bufferedBytes = 0;
  /** Queues that are not empty, ordered by last request: a queue moves to the end when one of its batches is sent. */
  readonly active = new Set<PartitionQueue>();
  readonly #cluster: Cluster;
  readonly #settings: ProducerSettings;
  readonly #wake: () => void;
  readonly #topics = new Map<string, Topic>();
  /** Records that wait for buffer space, in order. */
  #blocked: Blocked[] = [];
  /** The first record in `#blocked` that still waits. */
  #blockedAt = 0;

  /** `wake` is called when there may be something to send. */
  constructor(cluster: Cluster, settings: ProducerSettings, wake: () => void) {
    this.#cluster = cluster;
    this.#settings = settings;
    this.#wake = wake;
  }

  get isBlocked(): boolean {
    return this.#blockedAt < this.#blocked.length;
  }

  accept(topicName: string, record: ProducerRecord, sink: Sink): void {
    const { recordBytesMax, bufferMemoryBytes } = this.#settings;
    const sizeBytes = sizeOf(record);
    if (sizeBytes + BATCH_OVERHEAD_BYTES > recordBytesMax) {
      const limit = recordBytesMax < bufferMemoryBytes ? 'requestBytesMax' : 'bufferMemoryBytes';
      const batchBytes = sizeBytes + BATCH_OVERHEAD_BYTES;
      const excess = describeExcess('a batch with this record', batchBytes, limit, recordBytesMax);
      sink.failed(
        new RecordTooLarge(
          `${topicName}: ${excess}: raise it, and max.message.bytes on the broker`,
        ),
      );
      return;
    }
    const topic = this.#topic(topicName);
    const entry = { record, sizeBytes, sink };
    // The caller may know of a partition that was added lately.
    if (topic.waiting.length > 0 || namedPartition(entry) >= topic.partitionCount) {
      topic.waiting.push(entry);
      if (!topic.isLoading) void this.#load(topic);
    } else this.#admit(topic, entry);
    if (this.#cluster.host.clock.monotonicMs() - topic.loadedMs > METADATA_AGE_MS)
      void this.#load(topic);
  }

  /**
   * Moves waiting records into the buffer as far as there is space, and fails those that have waited too long. Returns
   * the time of the next check.
   */
  unblock(nowMs: number): number {
    const { bufferMemoryBytes, maxBlockMs } = this.#settings;
    if ((this.#blocked[this.#blockedAt]?.deadlineMs ?? NEVER) <= nowMs)
      renewAfterSleep(this.#blocked.slice(this.#blockedAt), nowMs, maxBlockMs);
    for (; this.isBlocked; this.#blockedAt += 1) {
      const blocked = this.#blocked[this.#blockedAt]!;
      if (blocked.deadlineMs <= nowMs)
        blocked.sink.failed(
          new BufferFull(
            `${blocked.topic.name}: the buffer was full for ${maxBlockMs} ms: wait for earlier records, or raise bufferMemoryBytes (${bufferMemoryBytes})`,
          ),
        );
      else if (this.bufferedBytes + blocked.sizeBytes <= bufferMemoryBytes)
        this.#append(blocked.topic, blocked);
      else break;
    }
    // The array is shortened in large steps, because many records may wait.
    if (this.#blockedAt * 2 > this.#blocked.length) {
      this.#blocked = this.#blocked.slice(this.#blockedAt);
      this.#blockedAt = 0;
    }
    return this.#blocked[this.#blockedAt]?.deadlineMs ?? NEVER;
  }

  /**
   * Fails batches that have waited too long, with the error that `tooLate` returns. Returns the time of the next check.
   */
  expire(nowMs: number, tooLate: (queue: PartitionQueue, batch: Batch) => Error): number {
    let nextMs = NEVER;
    for (const queue of this.active) {
      // Batches are in the order of their deadlines.
      const [first] = queue.batches;
      if (first !== undefined && first.deadlineMs <= nowMs) {
        const { deliveryTimeoutMs } = this.#settings;
        const waits = queue.batches.filter((batch) => !batch.isSettled);
        // On a slow link, the time counts from the last progress of the partition. Under a quota, it counts
        // from the end of the throttle time.
        const cluster = this.#cluster;
        const leader = cluster.connectionTo(cluster.leaderOf(queue.topic, queue.partition) ?? -1);
        const progressMs = Math.max(
          queue.acknowledgedMs,
          first.isInFlight ? cluster.traffic.slowMs : -NEVER,
          leader?.throttledUntilMs ?? -NEVER,
        );
        for (const wait of waits)
          wait.deadlineMs = Math.max(wait.deadlineMs, progressMs + deliveryTimeoutMs);
        renewAfterSleep(waits, nowMs, deliveryTimeoutMs);
      }
      for (let index = 0; index < queue.batches.length;) {
        const batch = queue.batches[index]!;
        if (batch.deadlineMs > nowMs) break;
        this.fail(batch, () => tooLate(queue, batch));
        // Until the response arrives, it is not known whether the log has the numbers of this batch.
        if (batch.isInFlight) index += 1;
        else queue.giveUp(batch);
      }
      const waiting = queue.batches.find((batch) => !batch.isSettled);
      nextMs = Math.min(nextMs, waiting?.deadlineMs ?? NEVER);
      this.#forgetWhenEmpty(queue);
    }
    return nextMs;
  }

  /** A batch of the queue was sent. */
  sent({ topic, partition }: PartitionQueue): void {
    this.#topics.get(topic)?.sticky.batchSent(partition);
  }

  /** Moves the queue behind all others. */
  moveToEnd(queue: PartitionQueue): void {
    if (this.active.delete(queue) && !queue.isEmpty) this.active.add(queue);
  }

  succeed(queue: PartitionQueue, batch: Batch, baseOffset: number, logAppendTimeMs: number): void {
    queue.returned(batch);
    queue.acknowledged(batch);
    queue.acknowledgedMs = this.#cluster.host.clock.monotonicMs();
    this.#forgetWhenEmpty(queue);
    if (!this.#settle(batch)) return;
    const { sinks, records } = batch;
    for (let index = 0; index < sinks.length; index += 1) {
      const timestampMs = logAppendTimeMs >= 0 ? logAppendTimeMs : records[index]!.timestampMs;
      sinks[index]!.delivered(
        queue.partition,
        baseOffset < 0 ? -1 : baseOffset + index,
        timestampMs,
      );
    }
  }

  /** The batch will not be sent again. */
  giveUp(queue: PartitionQueue, batch: Batch, error: Error): void {
    queue.giveUp(batch);
    this.#forgetWhenEmpty(queue);
    this.fail(batch, () => error);
  }

  /** Rejects the calls that wait for the batch, unless that has happened before. */
  fail(batch: Batch, makeError: () => Error): void {
    if (!this.#settle(batch)) return;
    const error = makeError();
    for (const sink of batch.sinks) sink.failed(error);
  }

  failEverything(error: Error): void {
    for (const queue of this.active) {
      for (const batch of queue.batches.slice()) {
        this.fail(batch, () => error);
        if (!batch.isInFlight) queue.giveUp(batch);
      }
      this.#forgetWhenEmpty(queue);
    }
    const blocked = this.#blocked.slice(this.#blockedAt);
    this.#blocked = [];
    this.#blockedAt = 0;
    for (const { sink } of blocked) sink.failed(error);
  }

  #forgetWhenEmpty(queue: PartitionQueue): void {
    if (queue.isEmpty) this.active.delete(queue);
  }

  /** Returns false when the batch was settled before. */
  #settle(batch: Batch): boolean {
    if (batch.isSettled) return false;
    batch.isSettled = true;
    this.bufferedBytes -= batch.sizeBytes;
    if (this.isBlocked) this.#wake();
    return true;
  }

  #topic(name: string): Topic {
    let topic = this.#topics.get(name);
    if (topic === undefined) {
      topic = {
        name,
        partitionCount: 0,
        sticky: new StickyPartition(this.#cluster.host.random),
        queues: [],
        waiting: [],
        loadedMs: NEVER,
        isLoading: false,
      };
      this.#topics.set(name, topic);
    }
    return topic;
  }

  async #load(topic: Topic): Promise<void> {
    if (topic.isLoading) return;
    topic.isLoading = true;
    const { compression } = this.#settings;
    let failure: Error | undefined;
    try {
      if (compression !== undefined) await prepareCodec(this.#cluster, compression);
      const { partitions } = await topicWith(
        this.#cluster,
        topic.name,
        () => topic.waiting.reduce((most, entry) => Math.max(most, namedPartition(entry)), 0),
        {
          mayCreate: this.#settings.mayCreateTopics ?? false,
          timeoutMs: this.#settings.maxBlockMs,
        },
      );
      topic.partitionCount = partitions.length;
    } catch (error) {
      failure = asError(error);
    }
    topic.loadedMs = this.#cluster.host.clock.monotonicMs();
    topic.isLoading = false;
    const { waiting } = topic;
    topic.waiting = [];
    for (const entry of waiting)
      if (failure === undefined) this.#admit(topic, entry);
      else entry.sink.failed(failure);
  }

  #admit(topic: Topic, entry: Entry): void {
    const hasSpace = this.bufferedBytes + entry.sizeBytes <= this.#settings.bufferMemoryBytes;
    if (!this.isBlocked && hasSpace) {
      this.#append(topic, entry);
      return;
    }
    const deadlineMs = this.#cluster.host.clock.monotonicMs() + this.#settings.maxBlockMs;
    this.#blocked.push({ ...entry, topic, deadlineMs, isRenewed: false });
    this.#wake();
  }

  #append(topic: Topic, { record, sizeBytes, sink }: Entry): void {
    const { clock } = this.#cluster.host;
    let queue: PartitionQueue;
    try {
      queue = this.#queueFor(topic, record);
    } catch (error) {
      sink.failed(asError(error));
      return;
    }
    const input: RecordInput = {
      timestampMs: record.timestampMs ?? clock.wallTimeMs(),
      key: record.key ?? null,
      value: record.value,
      ...(record.headers !== undefined && { headers: record.headers }),
    };
    this.bufferedBytes += sizeBytes;
    queue.append(input, sizeBytes, sink, clock.monotonicMs());
    this.active.add(queue);
    this.#wake();
  }

  #queueFor(topic: Topic, { partition, key = null, value }: ProducerRecord): PartitionQueue {
    const { name, partitionCount, sticky, queues } = topic;
    const index =
      partition ??
      this.#settings.partitioner?.({ topic: name, key, value, partitionCount }) ??
      defaultPartition(key, partitionCount, sticky, (each) => this.#cluster.isOffline(name, each));
    if (!Number.isInteger(index) || index < 0 || index >= partitionCount)
      throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, {
        topic: name,
        partition: index,
        detail: `the topic has partitions 0 to ${partitionCount - 1}`,
        retriable: false,
      });
    return (queues[index] ??= new PartitionQueue(name, index, this.#settings));
  }
}

const namedPartition = ({ record }: Entry): number => record.partition ?? 0;

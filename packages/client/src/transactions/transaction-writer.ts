/**
 * Sends the records of a transaction, in order within each partition. After a retriable error, a batch is sent again
 * with the same sequence numbers. The whole transaction fails if an error is not retriable, or if the retries time out.
 */
import { describeExcess } from '@odradek/ports/errors';
import { ErrorCode, buildBatch } from '@odradek/protocol';
import type { CompressionName, RecordInput } from '@odradek/protocol';
import { addTo } from '../support/add-to.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { prepareCodec } from '../records/codecs.ts';
import { partitionKey } from '../consumer/topic-partition.ts';
import {
  BrokerError,
  DeliveryTimedOut,
  RecordTooLarge,
  asError,
  isRetriable,
} from '../errors/errors.ts';
import { StickyPartition, defaultPartition } from '../producer/partitioner.ts';
import type { Partitioner } from '../producer/partitioner.ts';
import type { Identity } from '../producer/producer.machine.ts';
import type { ProducerRecord } from '../producer/producer-options.ts';
import { sizeOf } from '../producer/record-size.ts';
import type { RecordMetadata } from '../producer/sinks.ts';
import { backoffMs, pause } from '../errors/retry.ts';
import type { PartitionCounts } from './partition-counts.ts';
import type { TransactionalId } from './transactional-id.ts';

const BATCH_BYTES = 256 * 1024;
/** The limit for unacknowledged bytes. Above this limit, `send` waits. */
const BUFFERED_BYTES_MAX = 32 * 1024 * 1024;
const SEQUENCES = 2 ** 31;

export interface WriterOptions {
  readonly timeoutMs: number;
  readonly compression?: CompressionName | undefined;
  readonly partitionCounts: PartitionCounts;
  readonly partitioner?: Partitioner | undefined;
}

interface Batch {
  readonly records: RecordInput[];
  readonly settle: ((outcome: number | Error) => void)[];
  readonly codec: CompressionName | undefined;
  sizeBytes: number;
  /** Built when the batch is sent for the first time. */
  bytes: Uint8Array | undefined;
}

interface PartitionQueue {
  readonly topic: string;
  readonly partition: number;
  readonly batches: Batch[];
}

export class TransactionWriter {
  /** True if a broker may know of the transaction. Only then must the transaction be ended with a request. */
  hasBegun = false;
  readonly #cluster: Cluster;
  readonly #id: TransactionalId;
  readonly #producer: Identity;
  /** The next sequence number of each partition under the producer's epoch. */
  readonly #sequences: Map<string, number>;
  readonly #options: WriterOptions;
  readonly #deadlineMs: number;
  readonly #queues = new Map<string, PartitionQueue>();
  readonly #added = new Set<string>();
  readonly #codecs = new Set<CompressionName>();
  readonly #sticky = new Map<string, StickyPartition>();
  #accepting: Promise<unknown> = Promise.resolve();
  #writing: Promise<void> | undefined;
  #bufferedBytes = 0;
  /** Ends the wait of a record for buffer space. */
  #onSpace: (() => void) | undefined;
  #failure: Error | undefined;

  constructor(
    cluster: Cluster,
    id: TransactionalId,
    producer: Identity,
    sequences: Map<string, number>,
    options: WriterOptions,
  ) {
    this.#cluster = cluster;
    this.#id = id;
    this.#producer = producer;
    this.#sequences = sequences;
    this.#options = options;
    this.#deadlineMs = cluster.host.clock.monotonicMs() + options.timeoutMs;
  }

  /**
   * Resolves when the record is acknowledged. It takes effect only when the transaction is committed. Records keep the
   * order of the calls.
   */
  send(
    topic: string,
    record: ProducerRecord,
    codec: CompressionName | undefined = this.#options.compression,
  ): Promise<RecordMetadata> {
    const accepted = this.#accepting.then(() => this.#accept(topic, record, codec));
    this.#accepting = accepted.catch(() => {});
    const written = accepted.then(({ delivered }) => delivered);
    // If the caller ignores this promise, the end of the transaction still reports the error.
    written.catch((error: unknown) => this.fail(asError(error)));
    return written;
  }

  /** Resolves when all records are acknowledged. Rejects with the first error. */
  async flush(): Promise<void> {
    await this.#accepting;
    await this.#writing;
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Discards records that are not sent. Resolves when no request is in flight. */
  async stop(): Promise<void> {
    this.fail(new DeliveryTimedOut('the transaction is aborted'));
    await this.#accepting;
    await this.#writing;
  }

  fail(error: Error): void {
    this.#failure ??= error;
    this.#onSpace?.();
    for (const queue of this.#queues.values())
      for (const batch of queue.batches.splice(0)) for (const settle of batch.settle) settle(error);
  }

  async #accept(
    topic: string,
    record: ProducerRecord,
    codec: CompressionName | undefined,
  ): Promise<{ readonly delivered: Promise<RecordMetadata> }> {
    const sizeBytes = sizeOf(record);
    if (sizeBytes > BUFFERED_BYTES_MAX)
      throw new RecordTooLarge(
        describeExcess(
          `${topic}: the record`,
          sizeBytes,
          "the fixed limit of a transaction's unacknowledged bytes",
          BUFFERED_BYTES_MAX,
        ),
      );
    if (codec !== undefined && !this.#codecs.has(codec)) {
      await prepareCodec(this.#cluster, codec);
      this.#codecs.add(codec);
    }
    const known = this.#options.partitionCounts.of(topic, record.partition);
    const partitionCount = typeof known === 'number' ? known : await known;
    while (this.#bufferedBytes > BUFFERED_BYTES_MAX && this.#failure === undefined)
      await new Promise<void>((resolve) => (this.#onSpace = resolve));
    if (this.#failure !== undefined) throw this.#failure;
    const partition = this.#choose(topic, record, partitionCount);
    const timestampMs = record.timestampMs ?? this.#cluster.host.clock.wallTimeMs();
    const { key = null, value, headers } = record;
    const batch = this.#batchFor(topic, partition, sizeBytes, codec);
    batch.records.push({ timestampMs, key, value, ...(headers && { headers }) });
    batch.sizeBytes += sizeBytes;
    this.#bufferedBytes += sizeBytes;
    const index = batch.records.length - 1;
    const delivered = new Promise<RecordMetadata>((resolve, reject) =>
      batch.settle.push((outcome) => {
        if (typeof outcome !== 'number') reject(outcome);
        else resolve({ topic, partition, offset: outcome < 0 ? -1 : outcome + index, timestampMs });
      }),
    );
    this.#writing ??= this.#write();
    return { delivered };
  }

  #choose(topic: string, record: ProducerRecord, partitionCount: number): number {
    const { key = null, value, partition } = record;
    const chosen =
      partition ??
      this.#options.partitioner?.({ topic, key, value, partitionCount }) ??
      defaultPartition(key, partitionCount, this.#stickyOf(topic), (each) =>
        this.#cluster.isOffline(topic, each),
      );
    if (Number.isInteger(chosen) && chosen >= 0 && chosen < partitionCount) return chosen;
    throw noSuchPartition(topic, chosen, partitionCount);
  }

  #stickyOf(topic: string): StickyPartition {
    const sticky = this.#sticky.get(topic) ?? new StickyPartition(this.#cluster.host.random);
    this.#sticky.set(topic, sticky);
    return sticky;
  }

  #batchFor(
    topic: string,
    partition: number,
    sizeBytes: number,
    codec: CompressionName | undefined,
  ): Batch {
    const key = partitionKey(topic, partition);
    const queue = this.#queues.get(key) ?? { topic, partition, batches: [] };
    this.#queues.set(key, queue);
    const last = queue.batches.at(-1);
    const isFilling = last !== undefined && last.bytes === undefined && last.codec === codec;
    if (isFilling && last.sizeBytes + sizeBytes <= BATCH_BYTES) return last;
    const batch: Batch = { records: [], settle: [], codec, sizeBytes: 0, bytes: undefined };
    queue.batches.push(batch);
    return batch;
  }

  /**
   * Repeats rounds until no records are left. Each round takes one batch from every partition that has records, and
   * sends these batches to all leaders at once. Records that are added during a round wait for a later round.
   */
  async #write(): Promise<void> {
    // The first round starts after `#accept` has returned.
    await undefined;
    for (let failures = 0; ;) {
      const queues = [...this.#queues.values()].filter((it) => it.batches.length > 0);
      if (queues.length === 0) {
        // Cleared in the same turn as the check: a record that arrives a moment later must start a new write.
        this.#writing = undefined;
        return;
      }
      try {
        await this.#round(queues);
        failures = 0;
      } catch (error) {
        const { host, retry } = this.#cluster;
        const pauseMs = backoffMs(host, retry, failures++);
        if (!isRetriable(error)) this.fail(asError(error));
        else if (host.clock.monotonicMs() + pauseMs < this.#deadlineMs) await pause(host, pauseMs);
        else
          this.fail(
            new DeliveryTimedOut(
              `the transaction was not written within ${this.#options.timeoutMs} ms; last: ${asError(error).message}`,
              { cause: error },
            ),
          );
      }
    }
  }

  /** Sends the first batch of each queue. Throws the error of a leader only after the other leaders have answered. */
  async #round(queues: readonly PartitionQueue[]): Promise<void> {
    this.hasBegun = true;
    if (!this.#id.apis.bumpsEpoch) await this.#add(queues);
    const byLeader = new Map<number, PartitionQueue[]>();
    for (const queue of queues) {
      const { topic, partition } = queue;
      if (this.#cluster.leaderOf(topic, partition) === undefined) {
        const { partitions } = await this.#cluster.topic(topic);
        if (partition >= partitions.length)
          throw noSuchPartition(topic, partition, partitions.length);
      }
      const leader = this.#cluster.leaderOf(topic, partition);
      if (leader === undefined)
        throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, { topic, partition });
      addTo(byLeader, leader, queue);
    }
    const rounds = [...byLeader].map(([leader, led]) => this.#produce(leader, led));
    const failed = (await Promise.allSettled(rounds)).find((it) => it.status === 'rejected');
    if (failed !== undefined) throw failed.reason;
  }

  async #add(queues: readonly PartitionQueue[]): Promise<void> {
    const keyOf = ({ topic, partition }: PartitionQueue): string => partitionKey(topic, partition);
    const fresh = queues.filter((it) => !this.#added.has(keyOf(it)));
    if (fresh.length === 0) return;
    await this.#id.add(this.#producer, fresh);
    for (const queue of fresh) this.#added.add(keyOf(queue));
  }

  async #produce(leader: number, queues: readonly PartitionQueue[]): Promise<void> {
    const sent = queues.flatMap((queue) => {
      const [batch] = queue.batches;
      if (batch === undefined) return [];
      batch.bytes ??= this.#bytesOf(queue, batch);
      return [{ queue, batch, bytes: batch.bytes }];
    });
    const byTopic = new Map<string, { readonly index: number; readonly records: Uint8Array }[]>();
    for (const { queue, bytes: records } of sent) {
      const entry = { index: queue.partition, records };
      byTopic.set(queue.topic, [...(byTopic.get(queue.topic) ?? []), entry]);
    }
    const topicData = [...byTopic].map(([name, partitionData]) => ({ name, partitionData }));
    const { requestTimeoutMs: timeoutMs } = this.#cluster;
    const body = { transactionalId: this.#id.id, acks: -1, timeoutMs, topicData };
    let failure: Error | undefined;
    try {
      const { responses } = await this.#cluster.ask(leader, this.#id.apis.produce, body);
      for (const { queue, batch, bytes } of sent) {
        const answer = responses
          .find((it) => it.name === queue.topic)
          ?.partitionResponses.find((it) => it.index === queue.partition);
        const code = answer?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
        if (code === ErrorCode.NONE || code === ErrorCode.DUPLICATE_SEQUENCE_NUMBER)
          this.#written(queue, batch, answer!.baseOffset);
        else {
          const { topic, partition } = queue;
          const detail = answer?.errorMessage ?? null;
          failure ??= new BrokerError(code, { topic, partition, detail, batchBytes: bytes.length });
          // CONCURRENT_TRANSACTIONS means that the previous transaction is still being completed. The leader is not the
          // problem.
          if (code !== ErrorCode.CONCURRENT_TRANSACTIONS) this.#forgetMetadata(topic);
        }
      }
    } catch (error) {
      failure = asError(error);
      for (const { topic } of queues) this.#forgetMetadata(topic);
    }
    if (failure !== undefined) throw failure;
  }

  /** Discards the topic's metadata, which may be out of date. */
  #forgetMetadata(topic: string): void {
    this.#cluster.forgetLeaders(topic);
    this.#options.partitionCounts.forget(topic);
  }

  #bytesOf({ topic, partition }: PartitionQueue, { records, codec }: Batch): Uint8Array {
    const key = partitionKey(topic, partition);
    const baseSequence = this.#sequences.get(key) ?? 0;
    this.#sequences.set(key, (baseSequence + records.length) % SEQUENCES);
    const { compression, crc32c } = this.#cluster.host;
    return buildBatch({
      records,
      ...this.#producer,
      baseSequence,
      isTransactional: true,
      ...(codec && {
        compress: { codec, compress: (name, bytes) => compression.compress(name, bytes) },
      }),
      crc32c,
    });
  }

  #written(queue: PartitionQueue, batch: Batch, baseOffset: number): void {
    if (queue.batches[0] !== batch) return;
    queue.batches.shift();
    this.#bufferedBytes -= batch.sizeBytes;
    this.#onSpace?.();
    for (const settle of batch.settle) settle(baseOffset);
  }
}

const noSuchPartition = (topic: string, partition: number, partitionCount: number): BrokerError =>
  new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, {
    topic,
    partition,
    detail: `the topic has partitions 0 to ${partitionCount - 1}`,
    retriable: false,
  });

/**
 * Puts a broker under a load that modifies every kind of data it stores, and then checks that data. Several idempotent
 * producers write over separate connections, while another client creates and deletes topics, deletes records, and
 * commits group offsets.
 */
import type { CompressionName } from '@odradek/ports';
import { createNodeCompression } from '@odradek/compression/node';
import { createNodeCrc32c } from '@odradek/node';
import { ErrorCode } from '@odradek/protocol';
import { seeded, type Randomness } from '@odradek/protocol/testing';
import type { BrokerProcess } from '../support/broker-process.ts';
import { Unreadable, readPartition } from '../support/partition-reader.ts';
import { createTopic, type Configs } from '../support/steps.ts';
import { WireClient } from '../support/wire-client.ts';
import { AdminLoad, COMMITTED_PARTITIONS, COMMITTED_TOPIC } from './admin-load.ts';
import { IdempotentProducer } from './idempotent-producer.ts';
import { PartitionHistory, type Retention } from './partition-history.ts';

/** Short intervals, so that all periodic work of the broker happens many times between two kills. */
export const FREQUENT_MAINTENANCE = {
  'log.retention.check.interval.ms': '50',
  'log.cleaner.backoff.ms': '50',
  'log.flush.offset.checkpoint.interval.ms': '40',
  'log.segment.delete.delay.ms': '30',
  'offsets.topic.num.partitions': '2',
  // These two keys apply to the internal topics and to the metadata log, so that their segments also roll often.
  'log.index.size.max.bytes': '256',
  'log.index.interval.bytes': '512',
  'log.cleaner.min.cleanable.ratio': '0.01',
  'group.initial.rebalance.delay.ms': '0',
} as const;

interface TopicPlan {
  readonly name: string;
  readonly partitions: number;
  readonly retention: Retention;
  readonly configs: Configs;
}

/**
 * Small segments cause frequent rolls, index writes and producer snapshots. A segment rolls when one of its indexes is
 * full. The time index is full after 41 entries, with at least 1 KiB of log between two entries.
 */
const SMALL_SEGMENTS = { 'segment.index.bytes': '512', 'index.interval.bytes': '1024' };
const RETENTION_BYTES = 200_000;

const TOPICS: readonly TopicPlan[] = [
  {
    name: 'plain',
    partitions: 2,
    retention: 'everything',
    configs: { 'segment.bytes': '1048576' },
  },
  { name: 'rolling', partitions: 3, retention: 'everything', configs: SMALL_SEGMENTS },
  {
    name: 'compacted',
    partitions: 1,
    retention: 'compacted',
    configs: {
      ...SMALL_SEGMENTS,
      'cleanup.policy': 'compact',
      'min.cleanable.dirty.ratio': '0.01',
    },
  },
  {
    name: 'retained',
    partitions: 1,
    retention: { retentionBytes: RETENTION_BYTES },
    configs: { ...SMALL_SEGMENTS, 'retention.bytes': String(RETENTION_BYTES) },
  },
  { name: 'trimmed', partitions: 1, retention: 'everything', configs: SMALL_SEGMENTS },
];

const CODECS: readonly (CompressionName | undefined)[] = [
  undefined,
  undefined,
  'gzip',
  'snappy',
  'lz4',
  'zstd',
];
const PRODUCERS = 4;

export class Load {
  readonly randomness: Randomness;
  readonly histories: readonly PartitionHistory[];
  readonly producers: readonly IdempotentProducer[];
  readonly admin: AdminLoad;
  readonly producerIds = new Set<number>();
  readonly #crc32c = createNodeCrc32c();
  readonly #compression = createNodeCompression();
  #clients: WireClient[] = [];
  #working: Promise<unknown> = Promise.resolve();

  constructor(seed: number) {
    const randomness = seeded(seed);
    this.randomness = randomness;
    this.histories = TOPICS.flatMap(({ name, partitions, retention }) =>
      Array.from(
        { length: partitions },
        (_, partition) => new PartitionHistory(name, partition, retention),
      ),
    );
    this.producers = Array.from({ length: PRODUCERS }, (_, index) => {
      return new IdempotentProducer({
        tag: index + 1,
        // Each partition has several producers, and each producer writes to most partitions.
        histories: this.histories.filter((_history, position) => (position + index) % 4 !== 0),
        codecs: CODECS,
        recordsMax: 12,
        valueBytesMax: 400,
        restMs: 12,
        randomness: seeded(seed + 1 + index),
        crc32c: this.#crc32c,
        compression: this.#compression,
        producerIds: this.producerIds,
      });
    });
    this.admin = new AdminLoad({
      randomness: seeded(seed + 100),
      producerIds: this.producerIds,
      deletable: this.history('trimmed'),
    });
  }

  async createTopics(broker: BrokerProcess): Promise<void> {
    const client = await WireClient.connect(broker.kafka);
    for (const { name, partitions, configs } of TOPICS)
      await createTopic(client, name, partitions, configs);
    await createTopic(client, COMMITTED_TOPIC, COMMITTED_PARTITIONS);
    client.close();
  }

  /** Starts the load. It ends when the broker stops, or with `stop`. */
  async begin(broker: BrokerProcess): Promise<void> {
    const clients = await Promise.all(
      Array.from({ length: PRODUCERS + 1 }, () => WireClient.connect(broker.kafka)),
    );
    this.#clients = clients;
    this.#working = Promise.all([
      ...this.producers.map((producer, index) => producer.run(clients[index]!)),
      this.admin.run(clients[PRODUCERS]!),
    ]);
    this.#working.catch(() => {});
  }

  /**
   * Closes the connections and waits until the load has ended. Throws a violation that the load has found.
   */
  async stop(): Promise<void> {
    for (const client of this.#clients) client.close();
    this.#clients = [];
    await this.#working;
  }

  /** Sends all unanswered requests again and waits for their answers. */
  async finish(broker: BrokerProcess): Promise<void> {
    const client = await WireClient.connect(broker.kafka);
    for (const producer of this.producers) await producer.finish(client);
    client.close();
  }

  /** Reads all data and compares it with what was acknowledged. Returns the number of bytes read. */
  async check(broker: BrokerProcess): Promise<number> {
    const client = await WireClient.connect(broker.kafka);
    const tools = { crc32c: this.#crc32c, compression: this.#compression };
    for (const history of this.histories) {
      for (let attempt = 1; ; attempt++) {
        try {
          await history.check(
            (visit) => readPartition(client, history.topic, history.partition, this.#crc32c, visit),
            tools,
          );
          break;
        } catch (error) {
          // Retention may delete records while the test reads them.
          const isOvertaken =
            error instanceof Unreadable && error.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE;
          if (!isOvertaken || history.retention === 'everything' || attempt === 5) throw error;
        }
      }
    }
    await this.admin.check(client);
    client.close();
    return client.bytesReceived;
  }

  history(topic: string): PartitionHistory {
    return this.histories.find((it) => it.topic === topic)!;
  }

  get acknowledgedRecords(): number {
    return this.histories.reduce((sum, it) => sum + it.acknowledgedRecords, 0);
  }

  get acknowledgedBatches(): number {
    return this.producers.reduce((sum, it) => sum + it.acknowledgedBatches, 0);
  }

  get duplicates(): number {
    return this.producers.reduce((sum, it) => sum + it.duplicates, 0);
  }

  get resentRequests(): number {
    return this.producers.reduce((sum, it) => sum + it.resentRequests, 0);
  }
}

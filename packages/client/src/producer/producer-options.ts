/**
 * Defines the producer's options, and the type of the records that a producer sends. Most defaults are those of Kafka's
 * Java client.
 */
import type { OptionTable } from '@odradek/ports/options';
import type { CompressionName, HeaderInput } from '@odradek/protocol';
import { RECEIVED } from '../records/received-keys.ts';
import { withDefaults } from '../support/with-defaults.ts';
import type { Partitioner } from './partitioner.ts';

/** A record to send. */
export interface ProducerRecord {
  /** Records with the same key go to the same partition, and stay in order. */
  readonly key?: Uint8Array | null;
  /** Null is a tombstone: in a compacted topic it deletes the key. */
  readonly value: Uint8Array | null;
  readonly headers?: readonly HeaderInput[];
  /** Milliseconds since 1970; now when left out. */
  readonly timestampMs?: number;
  /** The partition to write to; the partitioner chooses it when left out. */
  readonly partition?: number;
}

export const RECORD_OPTIONS: OptionTable<ProducerRecord> = {
  key: 'bytes',
  value: 'bytes',
  headers: 'list',
  timestampMs: 'number',
  partition: 'numeric',
  '*': RECEIVED,
};

/** The options of a producer. All times are in milliseconds. */
export interface ProducerOptions {
  /**
   * The codec that compresses batches. By default, batches are not compressed. All clients can read 'gzip', 'snappy'
   * and 'lz4'. 'zstd' needs brokers of version 2.1 or newer.
   */
  readonly compression?: CompressionName;
  /**
   * Whether the broker may create missing topics. For this, the broker's setting `auto.create.topics.enable` must be
   * on.
   *
   * @defaultValue false
   */
  readonly mayCreateTopics?: boolean;
  /**
   * Which replicas must have a record before it counts as sent: all in-sync replicas ('all'), only the leader (1), or
   * none (0). With 0, `send` resolves before the broker has received the record.
   *
   * @defaultValue 'all'
   */
  readonly acks?: 'all' | 1 | 0;
  /**
   * Whether the broker recognises repeated batches, so that a retry never writes a record twice. Needs `acks: 'all'`.
   *
   * @defaultValue true if `acks` is 'all'
   */
  readonly idempotent?: boolean;
  /** Chooses the partition of each record that is sent without `partition`. */
  readonly partitioner?: Partitioner;
  /**
   * The size at which a batch is sent without waiting for `lingerMs`.
   *
   * @defaultValue 131072
   */
  readonly batchBytes?: number;
  /**
   * How long a batch waits for more records before it is sent. 0 is a good value, because records are batched even
   * then: the producer limits the number of unanswered requests, and while it is at that limit, it adds new records to
   * the batches that are waiting.
   *
   * @defaultValue 0
   */
  readonly lingerMs?: number;
  /**
   * How long the producer tries to deliver a record, including all retries. This time begins when the record is in the
   * buffer.
   *
   * @defaultValue 120000
   */
  readonly deliveryTimeoutMs?: number;
  /**
   * The size of the buffer that holds records until they are acknowledged. If a new record does not fit, `send` waits
   * for space.
   *
   * @defaultValue 33554432
   */
  readonly bufferMemoryBytes?: number;
  /**
   * How long `send` waits for buffer space or for the topic's metadata.
   *
   * @defaultValue 60000
   */
  readonly maxBlockMs?: number;
  /**
   * About how large a request may become. When a request has reached this size, the producer adds no more batches.
   *
   * If you set this option explicitly, it also limits the size of a single record: `send` rejects a larger record with
   * `RecordTooLarge`. If you leave it out, only `bufferMemoryBytes` and the broker limit the size of a record.
   *
   * @defaultValue 1048576
   */
  readonly requestBytesMax?: number;
}

export const PRODUCER_OPTIONS: OptionTable<ProducerOptions> = {
  compression: 'choice',
  mayCreateTopics: 'truthy',
  acks: ['string', 'number'],
  idempotent: 'truthy',
  partitioner: 'function',
  batchBytes: 'numeric',
  lingerMs: 'number',
  deliveryTimeoutMs: 'number',
  bufferMemoryBytes: 'numeric',
  maxBlockMs: 'number',
  requestBytesMax: 'numeric',
};

const LIMITS = {
  batchBytes: 128 * 1024,
  lingerMs: 0,
  /** Kafka's defaults of `delivery.timeout.ms`, `buffer.memory`, `max.block.ms` and `max.request.size`. */
  deliveryTimeoutMs: 120_000,
  bufferMemoryBytes: 32 * 1024 * 1024,
  maxBlockMs: 60_000,
  requestBytesMax: 1024 * 1024,
};

/** A broker remembers the last five batches of a producer (NUM_BATCHES_TO_RETAIN). */
export const IN_FLIGHT_MAX = 5;

export type ProducerSettings = Omit<ProducerOptions, keyof typeof LIMITS | 'idempotent'> &
  typeof LIMITS & {
    readonly idempotent: boolean;
    /**
     * The largest record before compression. Without `requestBytesMax` only the buffer limits it, because the broker's
     * limit is not known.
     */
    readonly recordBytesMax: number;
    /** How many batches of one partition may be in flight. */
    readonly inFlightMax: number;
  };

export function settingsOf(options: ProducerOptions): ProducerSettings {
  const { acks = 'all', idempotent = acks === 'all' } = options;
  if (idempotent && acks !== 'all') throw new RangeError('an idempotent producer needs acks: all');
  const settings = withDefaults(LIMITS, options);
  return {
    ...settings,
    batchBytes: Math.min(settings.batchBytes, settings.requestBytesMax),
    recordBytesMax: Math.min(options.requestBytesMax ?? Infinity, settings.bufferMemoryBytes),
    idempotent,
    // Without sequence numbers, a second batch could overtake a first one that is repeated.
    inFlightMax: idempotent ? IN_FLIGHT_MAX : 1,
  };
}

/**
 * Defines the records of the topic __transaction_state. They use Kafka's schema, so Kafka's tool
 * `kafka-dump-log --transaction-log-decoder` can read them. Odradek adds one tagged field, `lastProducerEpoch`, which
 * Kafka ignores.
 */
import { decode, Reader } from '@odradek/protocol';
import { array, int8, int16, int32, int64, message, string } from '@odradek/protocol/schema';
import type { RecordBytes, UnknownRecord } from '../shards/record-bytes.ts';
import { isVersionOf, versioned } from '../shards/versioned.ts';
import type { TransactionMetadata, TransactionPartition, TransactionStatus } from './metadata.ts';

export interface TransactionRecord {
  readonly type: 'transaction';
  readonly transactionalId: string;
  /** Null is a tombstone. */
  readonly value: TransactionMetadata | null;
}

const KEY_VERSION = 0;
const VALUE_VERSION = 1;
/** Kafka's numbers. States 6 and 7 exist only in Kafka's memory and are never written. */
const STATUSES: readonly TransactionStatus[] = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
];

const transactionLogKey = /*@__PURE__*/ message(
  { name: 'TransactionLogKey', versions: [0, 0] },
  () => ({ transactionalId: string() }),
);

const transactionLogValue = /*@__PURE__*/ message(
  { name: 'TransactionLogValue', versions: [0, 1], flexible: 1 },
  () => ({
    producerId: int64(),
    previousProducerId: int64({ since: 1, tag: 0, default: -1 }),
    nextProducerId: int64({ since: 1, tag: 1, default: -1 }),
    producerEpoch: int16(),
    transactionTimeoutMs: int32(),
    transactionStatus: int8(),
    transactionPartitions: array(
      { topic: string(), partitionIds: array(int32()) },
      { nullable: true },
    ),
    transactionLastUpdateTimestampMs: int64(),
    transactionStartTimestampMs: int64(),
    clientTransactionVersion: int16({ since: 1, tag: 2, default: 0 }),
    /**
     * This field is not in Kafka's schema. After a failover, the new coordinator needs this epoch to recognise a
     * repeated request. Kafka keeps the epoch only in memory, so Kafka's new coordinator refuses such a request.
     */
    lastProducerEpoch: int16({ since: 1, tag: 10_000, default: -1 }),
  }),
);

export function encodeTransaction({ transactionalId, value }: TransactionRecord): RecordBytes {
  return {
    key: versioned(transactionLogKey, KEY_VERSION, { transactionalId }),
    value:
      value &&
      versioned(transactionLogValue, VALUE_VERSION, {
        producerId: value.producerId,
        previousProducerId: value.previousProducerId,
        nextProducerId: value.nextProducerId,
        producerEpoch: value.producerEpoch,
        transactionTimeoutMs: value.timeoutMs,
        transactionStatus: STATUSES.indexOf(value.status),
        transactionPartitions: byTopic(value.partitions),
        transactionLastUpdateTimestampMs: value.lastUpdateTimestampMs,
        transactionStartTimestampMs: value.startTimestampMs,
        clientTransactionVersion: value.version,
        lastProducerEpoch: value.lastProducerEpoch,
      }),
  };
}

/** Throws MalformedFrame if the bytes do not match their version. */
export function decodeTransaction(
  key: Uint8Array,
  value: Uint8Array | null,
): TransactionRecord | UnknownRecord {
  const reader = new Reader(key);
  const keyVersion = reader.int16();
  if (keyVersion !== KEY_VERSION)
    return { type: 'unknown', reason: `record key of version ${keyVersion}` };
  const { transactionalId } = decode(transactionLogKey, keyVersion, reader);
  const decoded = value && decodeMetadata(value);
  return typeof decoded === 'string'
    ? { type: 'unknown', reason: decoded }
    : { type: 'transaction', transactionalId, value: decoded };
}

/** Returns a string with the reason if the value cannot be used. */
function decodeMetadata(bytes: Uint8Array): TransactionMetadata | string {
  const reader = new Reader(bytes);
  const version = reader.int16();
  if (!isVersionOf(transactionLogValue, version))
    return `TransactionLogValue of version ${version}`;
  const body = decode(transactionLogValue, version, reader);
  const status = STATUSES[body.transactionStatus];
  if (status === undefined) return `a transaction in state ${body.transactionStatus}`;
  return {
    producerId: body.producerId,
    producerEpoch: body.producerEpoch,
    status,
    partitions: (body.transactionPartitions ?? []).flatMap(({ topic, partitionIds }) =>
      partitionIds.map((partition) => ({ topic, partition })),
    ),
    timeoutMs: body.transactionTimeoutMs,
    startTimestampMs: body.transactionStartTimestampMs,
    lastUpdateTimestampMs: body.transactionLastUpdateTimestampMs,
    version: body.clientTransactionVersion >= 2 ? 2 : 0,
    lastProducerEpoch: body.lastProducerEpoch,
    previousProducerId: body.previousProducerId,
    nextProducerId: body.nextProducerId,
  };
}

export function byTopic(
  partitions: readonly TransactionPartition[],
): { readonly topic: string; readonly partitionIds: number[] }[] {
  const topics = new Map<string, number[]>();
  for (const { topic, partition } of partitions) {
    const known = topics.get(topic);
    if (known === undefined) topics.set(topic, [partition]);
    else known.push(partition);
  }
  return [...topics].map(([topic, partitionIds]) => ({ topic, partitionIds }));
}

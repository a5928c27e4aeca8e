/**
 * Encodes and decodes the records of __share_group_state. The records use Kafka's schema, so that kafka-dump-log
 * --share-group-state-decoder can read them.
 */
import { decode, givenUpField, MalformedFrame, Reader } from '@odradek/protocol';
import { array, int8, int16, int32, int64, message, string, uuid } from '@odradek/protocol/schema';
import type { RecordBytes, UnknownRecord } from '../../shards/record-bytes.ts';
import { isVersionOf, versioned } from '../../shards/versioned.ts';
import type { DeliveryState, StateBatch } from '../partitions/persister.ts';
import { ifAny } from './share-state.ts';
import type { ShareState, ShareStateRecord, ShareUpdate } from './share-state.ts';

const SNAPSHOT_KEY = 0;
const UPDATE_KEY = 1;
const VALUE_VERSION = 0;

/** Both kinds of keys have the same fields. The schema's version is the kind. */
const stateKey = /*@__PURE__*/ message({ name: 'ShareStateKey', versions: [0, 1] }, () => ({
  groupId: string(),
  topicId: uuid(),
  partition: int32(),
}));

const stateBatches = () =>
  array({
    firstOffset: int64(),
    lastOffset: int64(),
    deliveryState: int8(),
    deliveryCount: int16(),
  });

const snapshotValue = /*@__PURE__*/ message(
  { name: 'ShareSnapshotValue', versions: [0, 0], flexible: 0 },
  () => ({
    snapshotEpoch: int32(),
    stateEpoch: int32(),
    leaderEpoch: int32(),
    startOffset: int64(),
    deliveryCompleteCount: int32({ tag: 0, default: -1 }),
    createTimestamp: int64(),
    writeTimestamp: int64(),
    stateBatches: stateBatches(),
    givenUp: givenUpField(),
  }),
);

const updateValue = /*@__PURE__*/ message(
  { name: 'ShareUpdateValue', versions: [0, 0], flexible: 0 },
  () => ({
    snapshotEpoch: int32(),
    leaderEpoch: int32(),
    startOffset: int64(),
    deliveryCompleteCount: int32({ tag: 0, default: -1 }),
    stateBatches: stateBatches(),
    givenUp: givenUpField(),
  }),
);

export function encodeShareState(record: ShareStateRecord): RecordBytes {
  if (record.type === 'update')
    return {
      key: versioned(stateKey, UPDATE_KEY, record.key),
      value: versioned(updateValue, VALUE_VERSION, {
        ...record.value,
        stateBatches: record.value.batches,
      }),
    };
  const { key, value } = record;
  return {
    key: versioned(stateKey, SNAPSHOT_KEY, key),
    value:
      value &&
      versioned(snapshotValue, VALUE_VERSION, {
        ...value,
        createTimestamp: value.createTimestampMs,
        writeTimestamp: value.writeTimestampMs,
        stateBatches: value.batches,
      }),
  };
}

/** Throws MalformedFrame if the bytes do not match their version. */
export function decodeShareState(
  keyBytes: Uint8Array,
  valueBytes: Uint8Array | null,
): ShareStateRecord | UnknownRecord {
  const reader = new Reader(keyBytes);
  const kind = reader.int16();
  if (!isVersionOf(stateKey, kind))
    return { type: 'unknown', reason: `record key of kind ${kind}` };
  const key = decode(stateKey, kind, reader);
  if (valueBytes === null)
    return kind === SNAPSHOT_KEY
      ? { type: 'snapshot', key, value: null }
      : { type: 'unknown', reason: 'tombstone of an update' };
  const value = new Reader(valueBytes);
  const version = value.int16();
  if (version !== VALUE_VERSION)
    return { type: 'unknown', reason: `share state of version ${version}` };
  return kind === SNAPSHOT_KEY
    ? { type: 'snapshot', key, value: snapshotOf(value) }
    : { type: 'update', key, value: updateOf(value) };
}

function snapshotOf(reader: Reader): ShareState {
  const {
    createTimestamp,
    writeTimestamp,
    stateBatches: batches,
    givenUp,
    ...value
  } = decode(snapshotValue, VALUE_VERSION, reader);
  return {
    ...value,
    createTimestampMs: createTimestamp,
    writeTimestampMs: writeTimestamp,
    batches: checked(batches),
    ...ifAny(givenUp),
  };
}

function updateOf(reader: Reader): ShareUpdate {
  const { stateBatches: batches, givenUp, ...value } = decode(updateValue, VALUE_VERSION, reader);
  return { ...value, batches: checked(batches), ...ifAny(givenUp) };
}

interface DecodedBatch extends Omit<StateBatch, 'deliveryState'> {
  readonly deliveryState: number;
}

function checked(batches: readonly DecodedBatch[]): readonly StateBatch[] {
  if (!batches.every(isStateBatch)) throw new MalformedFrame('a share state has invalid batches');
  return batches;
}

export function isStateBatch(batch: DecodedBatch): batch is StateBatch {
  const { firstOffset, lastOffset, deliveryCount } = batch;
  return (
    Number.isSafeInteger(lastOffset) &&
    firstOffset >= 0 &&
    firstOffset <= lastOffset &&
    deliveryCount >= 0 &&
    isDeliveryState(batch.deliveryState)
  );
}

const isDeliveryState = (state: number): state is DeliveryState =>
  state === 0 || state === 2 || state === 3 || state === 4;

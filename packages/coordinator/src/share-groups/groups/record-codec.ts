/**
 * Encodes and decodes the records that describe share groups. These records are stored in the topic __consumer_offsets.
 * They have Kafka's format, so that Kafka's tools can read them.
 */
import { decode, Reader } from '@odradek/protocol';
import type { Body, Message } from '@odradek/protocol';
import { ascending, partitionsOf, topicPartitions } from '../../groups/partitions.ts';
import type { KindCodec } from '../../groups/records/codec.ts';
import type { RecordBytes, UnknownRecord } from '../../shards/record-bytes.ts';
import { versioned } from '../../shards/versioned.ts';
import type { NamedPartitions, ShareGroupRecord } from './group-records.ts';
import {
  ASSIGNMENT_KEY,
  assignmentValue,
  EPOCH_KEY,
  epochValue,
  groupKey,
  MEMBER_KEY,
  memberKey,
  memberValue,
  PARTITIONS_KEY,
  partitionsValue,
  TARGET_EPOCH_KEY,
  TARGET_KEY,
  targetEpochValue,
  targetValue,
  VALUE_VERSION,
} from './schemas.ts';

const STABLE = 0;

export const shareGroupCodec: KindCodec<ShareGroupRecord> = {
  encode: encodeShareGroupRecord,
  decode: decodeShareGroupRecord,
};

/** Throws UnencodableValue if a value does not fit its type. */
export function encodeShareGroupRecord(record: ShareGroupRecord): RecordBytes {
  const ofGroup = (kind: number): Uint8Array => versioned(groupKey, kind, record);
  const ofMember = (kind: number, { memberId }: { readonly memberId: string }): Uint8Array =>
    versioned(memberKey, kind, { groupId: record.groupId, memberId });
  switch (record.type) {
    case 'shareGroupEpoch':
      return {
        key: ofGroup(EPOCH_KEY),
        value: record.value && versioned(epochValue, VALUE_VERSION, record.value),
      };
    case 'shareGroupTargetEpoch':
      return {
        key: ofGroup(TARGET_EPOCH_KEY),
        value:
          record.value &&
          versioned(targetEpochValue, VALUE_VERSION, {
            assignmentEpoch: record.value.epoch,
            assignmentTimestamp: record.value.timestampMs,
          }),
      };
    case 'shareGroupPartitions':
      return {
        key: ofGroup(PARTITIONS_KEY),
        value:
          record.value &&
          versioned(partitionsValue, VALUE_VERSION, {
            initializingTopics: encodeNamed(record.value.initializing),
            initializedTopics: encodeNamed(record.value.initialized),
            deletingTopics: [...record.value.deleting].map(([topicId, topicName]) => ({
              topicId,
              topicName,
            })),
          }),
      };
    case 'shareGroupMember':
      return {
        key: ofMember(MEMBER_KEY, record),
        value:
          record.value &&
          versioned(memberValue, VALUE_VERSION, {
            ...record.value,
            subscribedTopicNames: record.value.topics,
          }),
      };
    case 'shareGroupTarget':
      return {
        key: ofMember(TARGET_KEY, record),
        value:
          record.value &&
          versioned(targetValue, VALUE_VERSION, { topicPartitions: topicPartitions(record.value) }),
      };
    case 'shareGroupAssignment':
      return {
        key: ofMember(ASSIGNMENT_KEY, record),
        value:
          record.value &&
          versioned(assignmentValue, VALUE_VERSION, {
            memberEpoch: record.value.epoch,
            previousMemberEpoch: record.value.previousEpoch,
            state: STABLE,
            assignedPartitions: topicPartitions(record.value.assigned),
          }),
      };
  }
}

/**
 * Decodes a record whose key has this kind. Returns undefined if it is not a kind of share groups. `key` is positioned
 * after the kind. Throws MalformedFrame.
 */
export function decodeShareGroupRecord(
  kind: number,
  key: Reader,
  bytes: Uint8Array | null,
): ShareGroupRecord | UnknownRecord | undefined {
  if (kind < MEMBER_KEY || kind > PARTITIONS_KEY) return undefined;
  const reader = bytes && new Reader(bytes);
  const version = reader?.int16() ?? VALUE_VERSION;
  if (version !== VALUE_VERSION)
    return { type: 'unknown', reason: `value of kind ${kind} and version ${version}` };
  const valueOf = <Out>(schema: Message<Out>): Out | null =>
    reader && decode(schema, VALUE_VERSION, reader);
  switch (kind) {
    case EPOCH_KEY:
      return {
        type: 'shareGroupEpoch',
        ...decode(groupKey, kind, key),
        value: valueOf(epochValue),
      };
    case TARGET_EPOCH_KEY: {
      const found = valueOf(targetEpochValue);
      const value = found && {
        epoch: found.assignmentEpoch,
        timestampMs: found.assignmentTimestamp,
      };
      return { type: 'shareGroupTargetEpoch', ...decode(groupKey, kind, key), value };
    }
    case PARTITIONS_KEY: {
      const found = valueOf(partitionsValue);
      const value = found && {
        initializing: decodeNamed(found.initializingTopics),
        initialized: decodeNamed(found.initializedTopics),
        deleting: new Map(found.deletingTopics.map((it) => [it.topicId, it.topicName])),
      };
      return { type: 'shareGroupPartitions', ...decode(groupKey, kind, key), value };
    }
    case MEMBER_KEY: {
      const found = valueOf(memberValue);
      const value = found && {
        rackId: found.rackId,
        clientId: found.clientId,
        clientHost: found.clientHost,
        topics: found.subscribedTopicNames,
      };
      return { type: 'shareGroupMember', ...decode(memberKey, kind, key), value };
    }
    case TARGET_KEY: {
      const found = valueOf(targetValue);
      const value = found && partitionsOf(found.topicPartitions);
      return { type: 'shareGroupTarget', ...decode(memberKey, kind, key), value };
    }
    default: {
      const found = valueOf(assignmentValue);
      const value = found && {
        epoch: found.memberEpoch,
        previousEpoch: found.previousMemberEpoch,
        assigned: partitionsOf(found.assignedPartitions),
      };
      return { type: 'shareGroupAssignment', ...decode(memberKey, kind, key), value };
    }
  }
}

const encodeNamed = (topics: NamedPartitions) =>
  [...topics].map(([topicId, { name, partitions }]) => ({ topicId, topicName: name, partitions }));

const decodeNamed = (topics: Body<typeof partitionsValue>['initializedTopics']): NamedPartitions =>
  new Map(
    topics
      .filter((it) => it.partitions.length > 0)
      .map((it) => [it.topicId, { name: it.topicName, partitions: ascending(it.partitions) }]),
  );

/**
 * Encodes and decodes the records that store the state of consumer groups. The records have Kafka's binary format, so
 * that Kafka's tools can read them.
 */
import { decode, Reader } from '@odradek/protocol';
import type { Body, Message, Uuid } from '@odradek/protocol';
import { versioned, versionedBy } from '../shards/versioned.ts';
import type { KindCodec } from '../groups/records/codec.ts';
import type { RecordBytes, UnknownRecord } from '../shards/record-bytes.ts';
import type { ConsumerGroupRecord, MemberAssignment, MemberState } from './group-records.ts';
import { readMember, writeMember } from './member-value.ts';
import { ascending, partitionsOf, topicPartitions } from '../groups/partitions.ts';
import type { OwnedPartitions } from '../groups/partitions.ts';
import {
  ASSIGNMENT_KEY,
  assignmentValue,
  EPOCH_KEY,
  epochValue,
  groupKey,
  MEMBER_KEY,
  memberKey,
  PATTERN_KEY,
  patternKey,
  patternValue,
  TARGET_EPOCH_KEY,
  TARGET_KEY,
  targetEpochValue,
  targetValue,
  TOPIC_METADATA_KEY,
  VALUE_VERSION,
} from './schemas.ts';

/** The states of members, by their number in the log. */
const STATES: readonly MemberState[] = ['stable', 'unrevoked', 'unreleased'];
const UNKNOWN_STATE = 127;

export const consumerGroupCodec: KindCodec<ConsumerGroupRecord> = {
  encode: encodeConsumerGroupRecord,
  decode: decodeConsumerGroupRecord,
};

/** Throws UnencodableValue if a value does not fit its type. */
export function encodeConsumerGroupRecord(record: ConsumerGroupRecord): RecordBytes {
  const { groupId } = record;
  switch (record.type) {
    case 'consumerGroupEpoch':
      return {
        key: versioned(groupKey, EPOCH_KEY, { groupId }),
        value: record.value && versioned(epochValue, VALUE_VERSION, record.value),
      };
    case 'consumerGroupTopics':
      return { key: versioned(groupKey, TOPIC_METADATA_KEY, { groupId }), value: null };
    case 'consumerGroupTargetEpoch':
      return {
        key: versioned(groupKey, TARGET_EPOCH_KEY, { groupId }),
        value:
          record.value &&
          versioned(targetEpochValue, VALUE_VERSION, {
            assignmentEpoch: record.value.epoch,
            assignmentTimestamp: record.value.timestampMs,
          }),
      };
    case 'consumerGroupMember': {
      const { memberId, value } = record;
      return {
        key: versioned(memberKey, MEMBER_KEY, { groupId, memberId }),
        value: value && versionedBy(VALUE_VERSION, (writer) => writeMember(writer, value)),
      };
    }
    case 'consumerGroupTarget': {
      const { memberId, value } = record;
      return {
        key: versioned(memberKey, TARGET_KEY, { groupId, memberId }),
        value:
          value &&
          versioned(targetValue, VALUE_VERSION, { topicPartitions: topicPartitions(value) }),
      };
    }
    case 'consumerGroupAssignment': {
      const { memberId, value } = record;
      return {
        key: versioned(memberKey, ASSIGNMENT_KEY, { groupId, memberId }),
        value: value && encodeAssignment(value),
      };
    }
    case 'consumerGroupPattern': {
      const { pattern: regularExpression, value } = record;
      return {
        key: versioned(patternKey, PATTERN_KEY, { groupId, regularExpression }),
        value:
          value &&
          versioned(patternValue, VALUE_VERSION, {
            topics: value.topics,
            version: value.version,
            timestamp: value.timestampMs,
          }),
      };
    }
  }
}

/**
 * Decodes a record whose key has this kind. Returns undefined if it is not a kind of consumer groups. `key` is
 * positioned after the kind. Throws MalformedFrame.
 */
export function decodeConsumerGroupRecord(
  kind: number,
  key: Reader,
  value: Uint8Array | null,
): ConsumerGroupRecord | UnknownRecord | undefined {
  const read = <Value>(of: (reader: Reader) => Value): Value | null => {
    if (value === null) return null;
    const reader = new Reader(value);
    const version = reader.int16();
    if (version !== VALUE_VERSION) throw new UnknownVersion(kind, version);
    return of(reader);
  };
  try {
    return decodeKind(kind, key, read);
  } catch (error) {
    if (error instanceof UnknownVersion) return { type: 'unknown', reason: error.message };
    throw error;
  }
}

class UnknownVersion extends Error {
  constructor(kind: number, version: number) {
    super(`value of kind ${kind} and version ${version}`);
  }
}

type Read = <Value>(of: (reader: Reader) => Value) => Value | null;

function decodeKind(kind: number, key: Reader, read: Read): ConsumerGroupRecord | undefined {
  const body =
    <Out>(schema: Message<Out>) =>
    (reader: Reader): Out =>
      decode(schema, VALUE_VERSION, reader);
  switch (kind) {
    case EPOCH_KEY: {
      const { groupId } = decode(groupKey, kind, key);
      return { type: 'consumerGroupEpoch', groupId, value: read(body(epochValue)) };
    }
    case TOPIC_METADATA_KEY: {
      const { groupId } = decode(groupKey, kind, key);
      return { type: 'consumerGroupTopics', groupId, value: read(() => true as const) };
    }
    case TARGET_EPOCH_KEY: {
      const { groupId } = decode(groupKey, kind, key);
      const found = read(body(targetEpochValue));
      const value = found && {
        epoch: found.assignmentEpoch,
        timestampMs: found.assignmentTimestamp,
      };
      return { type: 'consumerGroupTargetEpoch', groupId, value };
    }
    case MEMBER_KEY: {
      const { groupId, memberId } = decode(memberKey, kind, key);
      return { type: 'consumerGroupMember', groupId, memberId, value: read(readMember) };
    }
    case TARGET_KEY: {
      const { groupId, memberId } = decode(memberKey, kind, key);
      const found = read(body(targetValue));
      const value = found && partitionsOf(found.topicPartitions);
      return { type: 'consumerGroupTarget', groupId, memberId, value };
    }
    case ASSIGNMENT_KEY: {
      const { groupId, memberId } = decode(memberKey, kind, key);
      return { type: 'consumerGroupAssignment', groupId, memberId, value: read(readAssignment) };
    }
    case PATTERN_KEY: {
      const { groupId, regularExpression: pattern } = decode(patternKey, kind, key);
      const found = read(body(patternValue));
      const value = found && {
        topics: found.topics,
        version: found.version,
        timestampMs: found.timestamp,
      };
      return { type: 'consumerGroupPattern', groupId, pattern, value };
    }
    default:
      return undefined;
  }
}

function encodeAssignment(value: MemberAssignment): Uint8Array {
  const state = STATES.indexOf(value.state);
  return versioned(assignmentValue, VALUE_VERSION, {
    memberEpoch: value.epoch,
    previousMemberEpoch: value.previousEpoch,
    state: state === -1 ? UNKNOWN_STATE : state,
    assignedPartitions: encodeOwned(value.assigned),
    partitionsPendingRevocation: encodeOwned(value.revoking),
  });
}

function readAssignment(reader: Reader): MemberAssignment {
  const found = decode(assignmentValue, VALUE_VERSION, reader);
  // A static member that is away has a negative epoch.
  const epoch = Math.max(found.memberEpoch, 0);
  return {
    epoch: found.memberEpoch,
    previousEpoch: found.previousMemberEpoch,
    state: STATES[found.state] ?? 'unknown',
    assigned: decodeOwned(found.assignedPartitions, epoch),
    revoking: decodeOwned(found.partitionsPendingRevocation, epoch),
  };
}

const encodeOwned = (owned: OwnedPartitions) =>
  [...owned].map(([topicId, epochs]) => {
    const partitions = ascending([...epochs.keys()]);
    return { topicId, partitions, assignmentEpochs: partitions.map((it) => epochs.get(it)!) };
  });

/** Records of Kafka before 4.2 have no epochs. Then that of the member applies. */
function decodeOwned(
  topics: Body<typeof assignmentValue>['assignedPartitions'],
  memberEpoch: number,
): OwnedPartitions {
  const owned = new Map<Uuid, ReadonlyMap<number, number>>();
  for (const { topicId, partitions, assignmentEpochs } of topics) {
    if (partitions.length === 0) continue;
    const epochs = assignmentEpochs?.length === partitions.length ? assignmentEpochs : undefined;
    owned.set(topicId, new Map(partitions.map((it, at) => [it, epochs?.[at] ?? memberEpoch])));
  }
  return owned;
}

/**
 * Defines the records that the group coordinator stores in __consumer_offsets, and converts them between objects and
 * bytes.
 */
import { decode, Reader } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import type { ProducerIdentity } from '../../transactions/metadata.ts';
import type { RecordBytes, UnknownRecord } from '../../shards/record-bytes.ts';
import {
  GROUP_METADATA_KEY,
  GROUP_METADATA_VALUE_VERSION,
  groupMetadataKey,
  groupMetadataValue,
  LEGACY_OFFSET_COMMIT_KEY,
  OFFSET_COMMIT_KEY,
  OFFSET_COMMIT_VALUE_VERSION,
  OFFSET_COMMIT_VALUE_VERSION_WITH_EXPIRY,
  offsetCommitKey,
  offsetCommitValue,
} from './schemas.ts';
import { isVersionOf, versioned } from '../../shards/versioned.ts';

/** The records that the group coordinator understands without any added kind of group. */
export type ImageRecord = OffsetCommitRecord | GroupMetadataRecord;

/** A record of a consumer group (KIP-848) or a share group. Only the code of its kind knows its other fields. */
export interface KindRecord {
  readonly type: `${'consumer' | 'share'}Group${string}`;
  readonly groupId: string;
}

export type GroupRecord = ImageRecord | KindRecord;

export const isImageRecord = (record: { readonly type: string }): record is ImageRecord =>
  record.type === 'offsetCommit' || record.type === 'groupMetadata';

export interface OffsetCommitRecord {
  readonly type: 'offsetCommit';
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
  /** Null is a tombstone. */
  readonly value: CommittedOffset | null;
  /**
   * The producer whose transaction contains the offset. It comes from the batch and is not part of the record bytes.
   */
  readonly producer?: ProducerIdentity;
}

export interface GroupMetadataRecord {
  readonly type: 'groupMetadata';
  readonly groupId: string;
  /** Null is a tombstone. */
  readonly value: GroupMetadata | null;
}

export interface CommittedOffset {
  readonly offset: number;
  /** -1 if it is unknown. */
  readonly leaderEpoch: number;
  readonly metadata: string;
  readonly commitTimestampMs: number;
  /**
   * -1 if the retention of the broker applies (KIP-211). Otherwise the leader epoch and the topic id are not stored.
   */
  readonly expireTimestampMs: number;
  /** Zero if the client did not send a topic id. */
  readonly topicId: Uuid;
}

export interface GroupMetadata {
  /** Empty if no member ever joined. */
  readonly protocolType: string;
  readonly generation: number;
  readonly protocolName: string | null;
  readonly leaderId: string | null;
  /** When the group entered its state. -1 in records of old versions. */
  readonly stateTimestampMs: number;
  readonly members: readonly MemberMetadata[];
}

export interface MemberMetadata {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  readonly subscription: Uint8Array;
  readonly assignment: Uint8Array;
}

/**
 * Throws UnencodableValue if a value does not fit its type.
 *
 * Decoding the result must give an object equal to `record`. The coordinator that writes the record applies the
 * original object to its state, while a coordinator that later loads the log applies the decoded one, and both must
 * reach the same state.
 */
export function encodeImageRecord(record: ImageRecord): RecordBytes {
  switch (record.type) {
    case 'offsetCommit': {
      const { groupId: group, topic, partition } = record;
      return {
        key: versioned(offsetCommitKey, OFFSET_COMMIT_KEY, { group, topic, partition }),
        value: record.value && encodeCommittedOffset(record.value),
      };
    }
    case 'groupMetadata':
      return {
        key: versioned(groupMetadataKey, GROUP_METADATA_KEY, { group: record.groupId }),
        value: record.value && encodeGroupMetadata(record.value),
      };
  }
}

/**
 * Returns undefined if the key has another kind. `reader` is positioned after the kind. Throws MalformedFrame if the
 * bytes do not match their version.
 */
export function decodeImageRecord(
  kind: number,
  reader: Reader,
  value: Uint8Array | null,
): ImageRecord | UnknownRecord | undefined {
  switch (kind) {
    case LEGACY_OFFSET_COMMIT_KEY:
    case OFFSET_COMMIT_KEY: {
      const { group, topic, partition } = decode(offsetCommitKey, kind, reader);
      const decoded = value && decodeCommittedOffset(value);
      if (typeof decoded === 'string') return { type: 'unknown', reason: decoded };
      return { type: 'offsetCommit', groupId: group, topic, partition, value: decoded };
    }
    case GROUP_METADATA_KEY: {
      const { group } = decode(groupMetadataKey, kind, reader);
      const decoded = value && decodeGroupMetadata(value);
      if (typeof decoded === 'string') return { type: 'unknown', reason: decoded };
      return { type: 'groupMetadata', groupId: group, value: decoded };
    }
    default:
      return undefined;
  }
}

function encodeCommittedOffset(value: CommittedOffset): Uint8Array {
  const version =
    value.expireTimestampMs === -1
      ? OFFSET_COMMIT_VALUE_VERSION
      : OFFSET_COMMIT_VALUE_VERSION_WITH_EXPIRY;
  const { offset, leaderEpoch, metadata, topicId } = value;
  return versioned(offsetCommitValue, version, {
    offset,
    leaderEpoch,
    metadata,
    topicId,
    commitTimestamp: value.commitTimestampMs,
    expireTimestamp: value.expireTimestampMs,
  });
}

/** Returns a string with the reason if the value cannot be used. */
function decodeCommittedOffset(bytes: Uint8Array): CommittedOffset | string {
  const reader = new Reader(bytes);
  const version = reader.int16();
  if (!isVersionOf(offsetCommitValue, version)) return `OffsetCommitValue of version ${version}`;
  const { offset, leaderEpoch, metadata, topicId, commitTimestamp, expireTimestamp } = decode(
    offsetCommitValue,
    version,
    reader,
  );
  if (!Number.isSafeInteger(offset)) return `a committed offset above 2^53`;
  return {
    offset,
    leaderEpoch,
    metadata,
    topicId,
    commitTimestampMs: commitTimestamp,
    expireTimestampMs: expireTimestamp,
  };
}

function encodeGroupMetadata(value: GroupMetadata): Uint8Array {
  return versioned(groupMetadataValue, GROUP_METADATA_VALUE_VERSION, {
    protocolType: value.protocolType,
    generation: value.generation,
    protocol: value.protocolName,
    leader: value.leaderId,
    currentStateTimestamp: value.stateTimestampMs,
    members: value.members.map((member) => ({
      ...member,
      rebalanceTimeout: member.rebalanceTimeoutMs,
      sessionTimeout: member.sessionTimeoutMs,
    })),
  });
}

function decodeGroupMetadata(bytes: Uint8Array): GroupMetadata | string {
  const reader = new Reader(bytes);
  const version = reader.int16();
  if (!isVersionOf(groupMetadataValue, version)) return `GroupMetadataValue of version ${version}`;
  const { protocolType, generation, protocol, leader, currentStateTimestamp, members } = decode(
    groupMetadataValue,
    version,
    reader,
  );
  return {
    protocolType,
    generation,
    protocolName: protocol,
    leaderId: leader,
    stateTimestampMs: currentStateTimestamp,
    members: members.map(
      ({
        memberId,
        groupInstanceId,
        clientId,
        clientHost,
        rebalanceTimeout,
        sessionTimeout,
        subscription,
        assignment,
      }) => ({
        memberId,
        groupInstanceId,
        clientId,
        clientHost,
        // Version 0 has only one timeout.
        rebalanceTimeoutMs: rebalanceTimeout === -1 ? sessionTimeout : rebalanceTimeout,
        sessionTimeoutMs: sessionTimeout,
        // Copied, because these bytes are stored as long as the group and must not keep the whole batch in memory.
        subscription: subscription.slice(),
        assignment: assignment.slice(),
      }),
    ),
  };
}

/**
 * Defines the records that store the state of share groups in __consumer_offsets. A record completely replaces any
 * earlier record with the same key. A record with a null value (a tombstone) deletes the key.
 */
import type { Uuid } from '@odradek/protocol';
import type { Partitions } from '../../groups/partitions.ts';

interface Record<Type extends string, Value> {
  readonly type: Type;
  readonly groupId: string;
  readonly value: Value | null;
}

interface MemberRecord<Type extends string, Value> extends Record<Type, Value> {
  readonly memberId: string;
}

export type ShareGroupRecord =
  | Record<'shareGroupEpoch', GroupEpoch>
  | MemberRecord<'shareGroupMember', ShareMember>
  | Record<'shareGroupTargetEpoch', TargetEpoch>
  | MemberRecord<'shareGroupTarget', Partitions>
  | MemberRecord<'shareGroupAssignment', ShareAssignment>
  | Record<'shareGroupPartitions', StoredPartitions>;

export const isShareGroupRecord = (record: { readonly type: string }): record is ShareGroupRecord =>
  record.type.startsWith('shareGroup');

export interface GroupEpoch {
  /** Increases with every change that needs a new assignment. */
  readonly epoch: number;
  /** Kafka compares the hash of the subscribed topics. Here the group compares the partitions themselves. */
  readonly metadataHash: number;
}

export interface TargetEpoch {
  /** The group epoch for which the target was computed. */
  readonly epoch: number;
  /** When the target was computed. 0 if this is unknown. */
  readonly timestampMs: number;
}

/** What a member has said about itself. */
export interface ShareMember {
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  /** Topic names, without duplicates. */
  readonly topics: readonly string[];
}

/** What a member has received. */
export interface ShareAssignment {
  /** The group epoch of the target that the member has reached. */
  readonly epoch: number;
  /** A member may repeat its last request with this epoch, if it did not get the response. */
  readonly previousEpoch: number;
  readonly assigned: Partitions;
}

/** Which partitions have a state at the share coordinator. Members only get partitions that have one. */
export interface StoredPartitions {
  /** Their state is being created, or its creation was interrupted. */
  readonly initializing: NamedPartitions;
  readonly initialized: NamedPartitions;
  /** Topics whose states are being deleted, by id, with their names. */
  readonly deleting: ReadonlyMap<Uuid, string>;
}

/** By topic id. No list is empty. */
export type NamedPartitions = ReadonlyMap<
  Uuid,
  { readonly name: string; readonly partitions: readonly number[] }
>;

export const NO_STORED_PARTITIONS: StoredPartitions = {
  initializing: new Map(),
  initialized: new Map(),
  deleting: new Map(),
};

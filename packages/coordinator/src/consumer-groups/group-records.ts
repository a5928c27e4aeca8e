/**
 * Defines the records in __consumer_offsets that store consumer groups of the new protocol (KIP-848). A record's key
 * identifies one part of a group's state, such as the group epoch or one member's assignment. A later record with the
 * same key replaces that part completely, or deletes it if the value is null.
 */
import type { Protocol } from '../classic-groups/member.ts';
import type { OwnedPartitions, Partitions } from '../groups/partitions.ts';

interface Record<Type extends string, Value> {
  readonly type: Type;
  readonly groupId: string;
  readonly value: Value | null;
}

interface MemberRecord<Type extends string, Value> extends Record<Type, Value> {
  readonly memberId: string;
}

export type ConsumerGroupRecord =
  | Record<'consumerGroupEpoch', GroupEpoch>
  /** Written by Kafka before 4.1. Newer versions only delete it. */
  | Record<'consumerGroupTopics', true>
  | MemberRecord<'consumerGroupMember', MemberSubscription>
  | Record<'consumerGroupTargetEpoch', TargetEpoch>
  | MemberRecord<'consumerGroupTarget', Partitions>
  | MemberRecord<'consumerGroupAssignment', MemberAssignment>
  | PatternRecord;

export interface PatternRecord extends Record<'consumerGroupPattern', ResolvedPattern> {
  readonly pattern: string;
}

export interface GroupEpoch {
  /** Increases with every change that needs a new assignment. */
  readonly epoch: number;
  /** A hash of the subscribed topics and their partition counts. */
  readonly metadataHash: number;
}

export interface TargetEpoch {
  /** The group epoch for which the target was computed. */
  readonly epoch: number;
  /** When the target was computed. 0 if this is unknown. */
  readonly timestampMs: number;
}

/** What a member has said about itself. */
export interface MemberSubscription {
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly rebalanceTimeoutMs: number;
  /** Topic names, without duplicates. */
  readonly topics: readonly string[];
  /** A regular expression that selects further topics, or an empty string. */
  readonly pattern: string;
  readonly assignor: string | null;
  /** Null if the member uses the consumer protocol. */
  readonly classic: ClassicMember | null;
}

export interface ClassicMember {
  readonly sessionTimeoutMs: number;
  readonly protocols: readonly Protocol[];
}

/**
 * - `stable`: the member has everything of its target.
 * - `unrevoked`: the member has not yet given up partitions that another member shall get.
 * - `unreleased`: the member waits for partitions that other members have not yet given up.
 * - `unknown`: a later version has written another state.
 */
export type MemberState = 'stable' | 'unrevoked' | 'unreleased' | 'unknown';

/** What a member owns now. */
export interface MemberAssignment {
  /** The group epoch of the target that the member has reached. */
  readonly epoch: number;
  readonly previousEpoch: number;
  readonly state: MemberState;
  readonly assigned: OwnedPartitions;
  /** Partitions that the member must give up. Until then no other member may have them. */
  readonly revoking: OwnedPartitions;
}

export interface ResolvedPattern {
  readonly topics: readonly string[];
  readonly version: number;
  readonly timestampMs: number;
}

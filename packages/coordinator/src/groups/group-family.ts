/**
 * The common interface of `ConsumerGroups` (KIP-848) and `ShareGroups` (KIP-932). Each of these classes manages all
 * groups of its type in one partition of __consumer_offsets. Groups that use the classic rebalance protocol have no
 * such class: `Shard` (shard.ts) manages them directly.
 */
import type { ErrorCode } from '@odradek/protocol';
import type { AnyActor } from 'xstate';
import type { Committer } from '../offsets/committer.ts';
import type { Group } from '../classic-groups/group.ts';
import type { GroupKindName } from './records/codec.ts';
import type { GroupRecord, OffsetCommitRecord } from './records/records.ts';

/** Answers the members of a group that use the classic protocol. */
export type ClassicRequests = Pick<Group, 'join' | 'sync' | 'heartbeat' | 'leave'>;

export interface CheckedCommit {
  readonly apiVersion: number;
  readonly records: readonly OffsetCommitRecord[];
}

export interface GroupFamily {
  /** Kafka's name in ListGroups. */
  readonly type: GroupKindName;
  readonly protocolType: string;
  /** Whether empty groups without offsets are deleted after a while. */
  readonly isForgotten: boolean;
  /** Applies a record while the log is read. Returns false if it belongs to another family. */
  replay(record: GroupRecord): boolean;
  /** The log was read. Groups continue where they were. */
  activate(): void;
  /** Another broker leads the partition. Waiting members receive this error. */
  close(errorCode: ErrorCode): void;
  readonly size: number;
  has(groupId: string): boolean;
  isEmpty(groupId: string): boolean;
  /** Offsets of subscribed topics do not expire and cannot be deleted. */
  isSubscribedTo(groupId: string, topic: string): boolean;
  list(): Iterable<{ readonly groupId: string; readonly phase: string }>;
  /** Deletes an empty group. Resolves when its records are deleted in the log. */
  delete(groupId: string): Promise<ErrorCode>;
  /** The state machines of the groups in memory, by group id. */
  actors(): Iterable<readonly [groupId: string, actor: AnyActor]>;
  /** NONE if the sender may commit these offsets. */
  refuseCommit(groupId: string, committer: Committer, commit: CheckedCommit): ErrorCode;
  /** NONE if the sender may read the offsets of the group. */
  refuseFetch?(groupId: string, memberId: string | null, memberEpoch: number): ErrorCode;
  /** Undefined if the group has no members. */
  classicMembers?(groupId: string): ClassicRequests | undefined;
  /** True while the last records of the group are being deleted. */
  isEnding?(groupId: string): boolean;
  /** The topic was created, changed or deleted. */
  topicChanged?(topic: string): void;
}

/**
 * The common interface of `ConsumerGroups` (KIP-848) and `ShareGroups` (KIP-932). Each of these classes manages all
 * groups of its type in one partition of __consumer_offsets. Groups that use the classic rebalance protocol have no
 * such class: `Shard` (shard.ts) manages them directly.
 */
import type { ErrorCode } from '@odradek/protocol';
import type { AnyActor } from 'xstate';
import type { CoordinatorRecord } from './records/records.ts';

export interface GroupFamily {
  /** Kafka's name in ListGroups. */
  readonly type: 'consumer' | 'share';
  readonly protocolType: string;
  /** Whether empty groups without offsets are deleted after a while. */
  readonly isForgotten: boolean;
  /** Applies a record while the log is read. Returns false if it belongs to another family. */
  replay(record: CoordinatorRecord): boolean;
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
}

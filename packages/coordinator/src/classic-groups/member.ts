/** A member of a classic group, as the coordinator keeps it in memory. */
import type { JoinGroupReply, SyncGroupReply } from '../groups/messages.ts';

export type Answer<T> = (reply: T) => void;

export interface Protocol {
  readonly name: string;
  /** Defined by the clients. The coordinator only reads the topics of consumers from it (subscription.ts). */
  readonly metadata: Uint8Array;
}

export interface Member {
  readonly memberId: string;
  /** KIP-345: identifies a static member when it returns. */
  readonly groupInstanceId: string | null;
  clientId: string;
  clientHost: string;
  rebalanceTimeoutMs: number;
  sessionTimeoutMs: number;
  /** Ordered by preference, without duplicate names. */
  protocols: readonly Protocol[];
  assignment: Uint8Array;
  /** The member has not received its first join response, so it cannot send heartbeats. */
  isNew: boolean;
  /** The member has not sent the SyncGroup of this generation. */
  isSyncPending: boolean;
  /** Without a heartbeat, the session expires at this time (Clock.monotonicMs). See sessions.ts. */
  sessionDeadlineMs: number;
  join: Answer<JoinGroupReply> | undefined;
  sync: Answer<SyncGroupReply> | undefined;
}

export const NO_ASSIGNMENT = new Uint8Array(0);

export type NewMember = Pick<
  Member,
  | 'memberId'
  | 'groupInstanceId'
  | 'clientId'
  | 'clientHost'
  | 'rebalanceTimeoutMs'
  | 'sessionTimeoutMs'
  | 'protocols'
>;

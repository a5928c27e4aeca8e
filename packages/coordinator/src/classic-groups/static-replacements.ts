/**
 * When a static member (KIP-345) rejoins a stable group, it gets a new member id without a rebalance. The coordinator
 * must write the new id to __consumer_offsets before the group can use it. This module holds the members that are
 * waiting for that write.
 */
import type { JoinGroupReply, JoinGroupRequest, RequestContext } from '../groups/messages.ts';
import type { GroupMetadata } from '../groups/records/records.ts';
import { metadataFor } from './protocol-selection.ts';
import type { Answer, Member, NewMember } from './member.ts';
import type { Roster } from './roster.ts';

export interface StaticReplacement {
  readonly old: Member;
  readonly joining: NewMember;
  /** The leader at the time of the request. */
  readonly leaderId: string | null;
  readonly request: JoinGroupRequest;
  readonly context: RequestContext;
  readonly answer: Answer<JoinGroupReply>;
}

export class StaticReplacements {
  /**
   * Members that wait for the next write, which stores all their ids. So a rolling restart of many members needs only a
   * few appends.
   */
  #waiting: StaticReplacement[] = [];
  #storing: readonly StaticReplacement[] = [];

  add(replacement: StaticReplacement): void {
    this.#waiting.push(replacement);
  }

  get canStart(): boolean {
    return this.#storing.length === 0 && this.#waiting.length > 0;
  }

  /**
   * Takes the waiting members, and returns the metadata of the group with their new ids for the log. The members get
   * their ids after the write. Otherwise a crash could bring back the old ids.
   */
  start(roster: Roster, stateTimestampMs: number): GroupMetadata {
    this.#storing = this.takeWaiting();
    const joining = new Map(
      this.#storing.map((replacement) => [replacement.old.memberId, replacement.joining]),
    );
    const metadata = roster.metadata(stateTimestampMs, (member) => member.assignment);
    return {
      ...metadata,
      leaderId:
        metadata.leaderId === null
          ? null
          : (joining.get(metadata.leaderId)?.memberId ?? metadata.leaderId),
      members: metadata.members.map((member) => {
        const successor = joining.get(member.memberId);
        if (successor === undefined) return member;
        const { memberId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs } = successor;
        const subscription = metadataFor(successor.protocols, metadata.protocolName);
        return {
          ...member,
          memberId,
          clientId,
          clientHost,
          rebalanceTimeoutMs,
          sessionTimeoutMs,
          subscription,
        };
      }),
    };
  }

  end(): readonly StaticReplacement[] {
    const stored = this.#storing;
    this.#storing = [];
    return stored;
  }

  takeWaiting(): readonly StaticReplacement[] {
    const waiting = this.#waiting;
    this.#waiting = [];
    return waiting;
  }
}

/**
 * Each group that uses the classic protocol is run by a state machine. This file implements the machine's actions,
 * which send responses to members and write the group's metadata to __consumer_offsets.
 */
import { ErrorCode } from '@odradek/protocol';
import type { GroupEffects } from './group-actors.ts';
import type { GroupJoins } from './group-joins.ts';
import type { GroupState } from './group-state.ts';
import {
  answerJoin,
  answerSync,
  dismiss,
  joinRefusal,
  joinReply,
  syncRefusal,
  syncReply,
} from './replies.ts';
import { NO_ASSIGNMENT } from './member.ts';

export class GroupMachineEffects implements GroupEffects {
  readonly #state: GroupState;
  readonly #joins: GroupJoins;

  constructor(state: GroupState, joins: GroupJoins) {
    this.#state = state;
    this.#joins = joins;
  }

  stampStateChange(): void {
    this.#state.stateTimestampMs = this.#state.environment.clock.wallTimeMs();
  }

  closeJoinPhase(): void {
    const { type, removed } = this.#state.roster.closeJoinPhase();
    if (removed.length > 0)
      this.#state.log('removed members that did not rejoin', {
        memberIds: removed.map((member) => member.memberId),
      });
    for (const member of removed) dismiss(member, ErrorCode.UNKNOWN_MEMBER_ID);
    this.#state.send(
      type === 'generation.emptied' ? { type } : { type, roster: this.#state.roster.facts() },
    );
  }

  announceGeneration(): void {
    const { roster } = this.#state;
    this.#state.log('generation begun', {
      members: roster.members.size,
      leader: roster.leaderId,
      protocol: roster.protocolName,
    });
    for (const member of roster.members.values()) {
      member.isNew = false;
      member.isSyncPending = true;
      this.#state.sessions.renew(member);
      answerJoin(member, joinReply(roster, member));
    }
  }

  /** `sinceMs` is the time at which the group became empty. The default is the current time. */
  storeEmptyGroup(sinceMs = this.#state.environment.clock.wallTimeMs()): void {
    const metadata = this.#state.roster.metadata(sinceMs, () => NO_ASSIGNMENT);
    this.#state.append(metadata, (errorCode) => {
      // After a failure the log still has the previous generation. If the log is loaded again, the members of that
      // generation are restored, and then expire.
      if (errorCode !== ErrorCode.NONE)
        this.#state.environment.logger.warn('could not store that a group is empty', {
          groupId: this.#state.groupId,
          errorCode,
        });
    });
  }

  storeAssignment(): void {
    const { roster } = this.#state;
    const { generation } = roster;
    const assignments = this.#state.assignments;
    this.#state.assignments = new Map();
    const metadata = roster.metadata(
      this.#state.stateTimestampMs,
      (member) => assignments.get(member.memberId) ?? NO_ASSIGNMENT,
    );
    this.#state.append(metadata, (errorCode) => {
      // More members may have joined meanwhile. Then this generation is over, and the result does not matter.
      if (roster.generation !== generation) return;
      this.#state.send(
        errorCode === ErrorCode.NONE
          ? { type: 'assignment.stored' }
          : { type: 'assignment.refused', errorCode, roster: roster.facts() },
      );
    });
  }

  deliverAssignments(): void {
    const { roster } = this.#state;
    for (const { memberId, assignment } of this.#state.environment.storedMetadata(
      this.#state.groupId,
    )?.members ?? []) {
      const member = roster.member(memberId);
      if (member !== undefined) member.assignment = assignment;
    }
    for (const member of roster.members.values()) {
      if (member.sync !== undefined) this.#state.sessions.renew(member);
      answerSync(member, syncReply(roster, member));
    }
  }

  refuseSyncs(errorCode: ErrorCode): void {
    for (const member of this.#state.roster.members.values()) {
      member.assignment = NO_ASSIGNMENT;
      if (member.sync !== undefined) this.#state.sessions.renew(member);
      answerSync(member, syncRefusal(errorCode));
    }
  }

  expirePendingSyncs(): void {
    const late = [...this.#state.roster.members.values()].filter((member) => member.isSyncPending);
    if (late.length === 0) return;
    this.#state.log('removed members that did not sync', {
      memberIds: late.map((member) => member.memberId),
    });
    for (const member of late) this.#state.remove(member, ErrorCode.UNKNOWN_MEMBER_ID);
    this.#state.notify('member.left');
  }

  storeReplacement(): void {
    this.#joins.storeReplacements();
  }

  dismissEveryone(errorCode: ErrorCode): void {
    this.#state.sessions.stop();
    for (const member of this.#state.roster.members.values()) {
      answerJoin(member, joinRefusal(member.memberId, errorCode));
      answerSync(member, syncRefusal(errorCode));
    }
    this.#joins.refuseReplacements(errorCode);
  }
}

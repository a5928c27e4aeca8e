/**
 * Handles JoinGroup requests. join-decision.ts decides what to do with each request, and this file carries out that
 * decision.
 */
import { ErrorCode } from '@odradek/protocol';
import { NEW_MEMBER_JOIN_TIMEOUT_MS } from '../groups/config.ts';
import type { GroupState } from './group-state.ts';
import { decideJoin, rebalanceTimeoutMs } from './join-decision.ts';
import type { JoinDecision } from './join-decision.ts';
import { newMemberId } from '../groups/member-id.ts';
import type { JoinGroupReply, JoinGroupRequest, RequestContext } from '../groups/messages.ts';
import { answerJoin, dismiss, joinRefusal, NO_MEMBER_ID, returnReply } from './replies.ts';
import type { Answer, Member, NewMember, Protocol } from './member.ts';
import { StaticReplacements } from './static-replacements.ts';
import type { StaticReplacement } from './static-replacements.ts';

export class GroupJoins {
  readonly #state: GroupState;
  readonly #replacements = new StaticReplacements();
  #isSettlingReplacements = false;

  constructor(state: GroupState) {
    this.#state = state;
  }

  join(request: JoinGroupRequest, context: RequestContext, answer: Answer<JoinGroupReply>): void {
    const { random } = this.#state.environment;
    const decision = decideJoin({
      roster: this.#state.roster,
      phase: this.#state.phase,
      config: this.#state.environment.config(),
      request,
      context,
      newMemberId: (prefix) => newMemberId(prefix, random),
    });
    this.#execute(decision, request, context, answer);
    this.#state.reportIfIdle();
  }

  /** Writes the new ids of returning static members. */
  storeReplacements(): void {
    const metadata = this.#replacements.start(this.#state.roster, this.#state.stateTimestampMs);
    this.#state.append(metadata, (errorCode) =>
      this.#settleReplacements(this.#replacements.end(), errorCode),
    );
  }

  /** Refuses all returning static members that still wait. */
  refuseReplacements(errorCode: ErrorCode): void {
    for (const { answer } of [...this.#replacements.end(), ...this.#replacements.takeWaiting()])
      answer(joinRefusal(NO_MEMBER_ID, errorCode));
  }

  #execute(
    decision: JoinDecision,
    request: JoinGroupRequest,
    context: RequestContext,
    answer: Answer<JoinGroupReply>,
  ): void {
    const { roster } = this.#state;
    switch (decision.type) {
      case 'answer':
        return answer(decision.reply);
      case 'refuseFull':
        this.#removeRefused(request.memberId);
        return answer(joinRefusal(NO_MEMBER_ID, ErrorCode.GROUP_MAX_SIZE_REACHED));
      case 'assignMemberId': {
        this.#state.sessions.expireUnused(decision.memberId, request.sessionTimeoutMs);
        this.#state.notify('pending.changed');
        return answer(joinRefusal(decision.memberId, ErrorCode.MEMBER_ID_REQUIRED));
      }
      case 'admit': {
        const member = roster.add(decision.joining, decision.protocolType);
        member.join = answer;
        this.#state.sessions.renew(member, NEW_MEMBER_JOIN_TIMEOUT_MS);
        this.#state.log('member joins', {
          memberId: member.memberId,
          groupInstanceId: member.groupInstanceId,
          reason: request.reason,
        });
        return this.#state.send({ type: 'member.joined', roster: roster.facts(), isNew: true });
      }
      case 'update':
        return this.#update(decision.member, decision.protocols, request, context, answer);
      case 'replace': {
        // A static member has returned to the group. A new member id replaces its old one.
        const replacement = {
          old: decision.old,
          joining: decision.joining,
          leaderId: roster.leaderId,
          request,
          context,
          answer,
        };
        if (!decision.keepsGeneration) return this.#replaceAndRebalance(replacement);
        this.#replacements.add(replacement);
        if (!this.#isSettlingReplacements) this.#startReplacements();
      }
    }
  }

  #update(
    member: Member,
    protocols: readonly Protocol[],
    request: JoinGroupRequest,
    context: RequestContext,
    answer: Answer<JoinGroupReply>,
  ): void {
    this.#state.roster.setProtocols(member, protocols);
    member.rebalanceTimeoutMs = rebalanceTimeoutMs(request, context);
    member.sessionTimeoutMs = request.sessionTimeoutMs;
    // A second JoinGroup replaces the first one, because the client no longer waits for the first response.
    answerJoin(member, joinRefusal(member.memberId, ErrorCode.REBALANCE_IN_PROGRESS));
    member.join = answer;
    this.#state.log('member rejoins', {
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      reason: request.reason,
    });
    this.#state.send({ type: 'member.joined', roster: this.#state.roster.facts(), isNew: false });
  }

  #replaceAndRebalance({ old, joining, answer }: StaticReplacement): void {
    const member = this.#replace(old, joining);
    member.join = answer;
    this.#state.send({ type: 'member.joined', roster: this.#state.roster.facts(), isNew: false });
  }

  #replace(old: Member, joining: NewMember): Member {
    this.#state.log('static member returns', {
      groupInstanceId: joining.groupInstanceId,
      memberId: joining.memberId,
      formerMemberId: old.memberId,
    });
    dismiss(old, ErrorCode.FENCED_INSTANCE_ID);
    const member = this.#state.roster.replace(old, joining);
    this.#state.sessions.renew(member);
    return member;
  }

  #startReplacements(): void {
    if (this.#replacements.canStart) this.#state.send({ type: 'replacement.requested' });
  }

  /** The append of the new member ids has succeeded or failed. */
  #settleReplacements(stored: readonly StaticReplacement[], errorCode: ErrorCode): void {
    this.#state.send({ type: 'replacement.settled' });
    this.#isSettlingReplacements = true;
    for (const replacement of stored) this.#settleReplacement(replacement, errorCode);
    // The decisions for the waiting members may be outdated, so they are made again. If one of these members starts a
    // rebalance, the decisions made in this loop are outdated, too.
    do {
      for (const { request, context, answer } of this.#replacements.takeWaiting())
        this.join(request, context, answer);
    } while (this.#replacements.canStart && this.#state.phase !== 'Stable');
    this.#isSettlingReplacements = false;
    this.#startReplacements();
  }

  #settleReplacement(
    { old, joining, leaderId, request, context, answer }: StaticReplacement,
    errorCode: ErrorCode,
  ): void {
    const { roster } = this.#state;
    if (errorCode !== ErrorCode.NONE) {
      const { protocolType, protocolName } = roster;
      answer({
        ...joinRefusal(NO_MEMBER_ID, errorCode),
        generationId: roster.generation,
        protocolType,
        protocolName,
        leader: leaderId ?? '',
      });
    } else if (this.#state.phase === 'Stable' && roster.member(old.memberId) === old) {
      // No rebalance has started, so the next generation will follow this record in the log.
      answer(returnReply(roster, this.#replace(old, joining), leaderId, context));
    } else {
      // A rebalance started meanwhile, or another member took the instance id. So this member joins normally.
      this.join(request, context, answer);
    }
  }

  #removeRefused(memberId: string): void {
    const member = this.#state.roster.member(memberId);
    if (member !== undefined) {
      this.#state.remove(member, ErrorCode.GROUP_MAX_SIZE_REACHED);
      this.#state.notify('member.left');
    } else if (this.#state.roster.pending.delete(memberId)) {
      this.#state.notify('pending.changed');
    }
  }
}

/**
 * A roster holds the members of a group that uses the classic protocol (JoinGroup and SyncGroup). During a rebalance,
 * it chooses the group's leader and assignment protocol, and removes the non-static members that did not rejoin.
 */
import type { GroupMetadata, MemberMetadata } from '../groups/records/records.ts';
import type { RosterFacts } from './group.machine.ts';
import { CONSUMER_PROTOCOL_TYPE, subscribedTopics } from './subscription.ts';
import type { Protocol, Member, NewMember } from './member.ts';
import { NO_ASSIGNMENT } from './member.ts';
import { metadataFor, selectProtocol } from './protocol-selection.ts';

export type JoinPhaseEnd =
  /** The next generation starts with the members that joined. */
  | { readonly type: 'generation.begun'; readonly removed: readonly Member[] }
  | { readonly type: 'generation.emptied'; readonly removed: readonly Member[] }
  /** No member joined, but static members may still return. */
  | { readonly type: 'join.postponed'; readonly removed: readonly Member[] };

/**
 * Each member also holds the callbacks of its pending responses. A member with a pending JoinGroup response counts as
 * joined.
 */
export class Roster {
  readonly #members = new Map<string, Member>();
  /** Maps group instance ids to member ids. */
  readonly #statics = new Map<string, string>();
  /** Number of members that support each protocol. */
  readonly #supporters = new Map<string, number>();
  /** Assigned but unused member ids, with their expiration times (Clock.monotonicMs). */
  readonly pending = new Map<string, number>();
  generation = 0;
  /** Null if no member ever joined. */
  protocolType: string | null = null;
  protocolName: string | null = null;
  leaderId: string | null = null;
  /** Topics that this generation consumes. Undefined if they are unknown. */
  topics: ReadonlySet<string> | undefined = undefined;

  get members(): ReadonlyMap<string, Member> {
    return this.#members;
  }

  /**
   * Restores the members from the log. At first they support only the selected protocol. Their next JoinGroup has the
   * full list.
   */
  static restore(metadata: GroupMetadata): Roster {
    const roster = new Roster();
    for (const stored of metadata.members) {
      const protocols = [{ name: metadata.protocolName ?? '', metadata: stored.subscription }];
      const member = roster.add({ ...stored, protocols }, metadata.protocolType);
      member.assignment = stored.assignment;
      member.isNew = false;
    }
    roster.generation = metadata.generation;
    roster.protocolType = metadata.protocolType === '' ? null : metadata.protocolType;
    roster.protocolName = metadata.protocolName ?? (metadata.members.length > 0 ? '' : null);
    roster.leaderId = metadata.leaderId;
    roster.topics = roster.#subscribedTopics();
    return roster;
  }

  facts(): RosterFacts {
    let rebalanceTimeoutMs = 0;
    let awaitingJoin = 0;
    for (const member of this.#members.values()) {
      if (member.rebalanceTimeoutMs > rebalanceTimeoutMs)
        rebalanceTimeoutMs = member.rebalanceTimeoutMs;
      if (member.join !== undefined) awaitingJoin++;
    }
    return {
      memberCount: this.#members.size,
      everyoneJoined: awaitingJoin === this.#members.size && this.pending.size === 0,
      rebalanceTimeoutMs,
    };
  }

  awaitingJoinCount(): number {
    let count = 0;
    for (const member of this.#members.values()) if (member.join !== undefined) count++;
    return count;
  }

  member(memberId: string): Member | undefined {
    return this.#members.get(memberId);
  }

  staticMember(groupInstanceId: string): Member | undefined {
    const memberId = this.#statics.get(groupInstanceId);
    return memberId === undefined ? undefined : this.#members.get(memberId);
  }

  /** The first member determines the protocol type of the group. */
  add(joining: NewMember, protocolType: string): Member {
    if (this.#members.size === 0) this.protocolType = protocolType;
    const member: Member = {
      memberId: joining.memberId,
      groupInstanceId: joining.groupInstanceId,
      clientId: joining.clientId,
      clientHost: joining.clientHost,
      rebalanceTimeoutMs: joining.rebalanceTimeoutMs,
      sessionTimeoutMs: joining.sessionTimeoutMs,
      protocols: joining.protocols,
      assignment: NO_ASSIGNMENT,
      isNew: true,
      isSyncPending: false,
      sessionDeadlineMs: Infinity,
      join: undefined,
      sync: undefined,
    };
    this.pending.delete(member.memberId);
    this.#members.set(member.memberId, member);
    if (member.groupInstanceId !== null) this.#statics.set(member.groupInstanceId, member.memberId);
    this.#count(member.protocols, 1);
    this.leaderId ??= member.memberId;
    return member;
  }

  setProtocols(member: Member, protocols: readonly Protocol[]): void {
    this.#count(member.protocols, -1);
    member.protocols = protocols;
    this.#count(protocols, 1);
  }

  remove(member: Member): void {
    this.#members.delete(member.memberId);
    this.#count(member.protocols, -1);
    const { groupInstanceId } = member;
    if (groupInstanceId !== null && this.#statics.get(groupInstanceId) === member.memberId)
      this.#statics.delete(groupInstanceId);
    if (this.leaderId === member.memberId)
      this.leaderId = this.#members.keys().next().value ?? null;
  }

  /**
   * Gives a static member a new id. The member keeps its assignment and, if it was the leader, that role. The caller
   * must fence the old id.
   */
  replace(old: Member, joining: NewMember): Member {
    const wasLeader = this.leaderId === old.memberId;
    this.#members.delete(old.memberId);
    this.#count(old.protocols, -1);
    const member = this.add(joining, this.protocolType ?? '');
    member.assignment = old.assignment;
    member.isSyncPending = old.isSyncPending;
    member.isNew = false;
    if (wasLeader) this.leaderId = member.memberId;
    return member;
  }

  /**
   * Returns true if all members and the joining one support a common protocol of this type. An empty group accepts any
   * protocol.
   */
  supports(protocolType: string, protocols: readonly Protocol[], isGroupEmpty: boolean): boolean {
    if (isGroupEmpty) return protocolType !== '' && protocols.length > 0;
    if (protocolType !== this.protocolType) return false;
    return protocols.some(({ name }) => (this.#supporters.get(name) ?? 0) === this.#members.size);
  }

  /** Returns the protocol that the next generation would use if `member` joined with `protocols`. */
  protocolWith(member: Member, protocols: readonly Protocol[]): string | null {
    return selectProtocol(
      [...this.#members.values()].map((each) => (each === member ? protocols : each.protocols)),
    );
  }

  /**
   * Removes absent members except static ones. Then begins the next generation, with a leader among the joined members.
   * If only absent static members are left, the old generation remains.
   */
  closeJoinPhase(): JoinPhaseEnd {
    const removed = [...this.#members.values()].filter(
      (member) => member.join === undefined && member.groupInstanceId === null,
    );
    for (const member of removed) this.remove(member);
    if (this.#members.size === 0) {
      this.generation++;
      this.protocolName = null;
      this.leaderId = null;
      this.topics = this.#subscribedTopics();
      return { type: 'generation.emptied', removed };
    }
    if (!this.#electJoinedLeader()) return { type: 'join.postponed', removed };
    this.generation++;
    this.protocolName = selectProtocol(
      [...this.#members.values()].map((member) => member.protocols),
    );
    this.topics = this.#subscribedTopics();
    return { type: 'generation.begun', removed };
  }

  /** The record of this generation for the log. */
  metadata(stateTimestampMs: number, assignmentOf: (member: Member) => Uint8Array): GroupMetadata {
    return {
      protocolType: this.protocolType ?? '',
      generation: this.generation,
      protocolName: this.protocolName,
      leaderId: this.leaderId,
      stateTimestampMs,
      members: [...this.#members.values()].map((member) =>
        this.#memberMetadata(member, assignmentOf(member)),
      ),
    };
  }

  /** Metadata of the member for the selected protocol. */
  subscription(member: Member): Uint8Array {
    return metadataFor(member.protocols, this.protocolName);
  }

  /** A consumer group with unknown topics counts as subscribed to all topics. */
  isSubscribedTo(topic: string): boolean {
    return this.topics === undefined
      ? this.protocolType === CONSUMER_PROTOCOL_TYPE
      : this.topics.has(topic);
  }

  #count(protocols: readonly Protocol[], change: 1 | -1): void {
    for (const { name } of protocols) {
      const count = (this.#supporters.get(name) ?? 0) + change;
      if (count === 0) this.#supporters.delete(name);
      else this.#supporters.set(name, count);
    }
  }

  #memberMetadata(member: Member, assignment: Uint8Array): MemberMetadata {
    const {
      memberId,
      groupInstanceId,
      clientId,
      clientHost,
      rebalanceTimeoutMs,
      sessionTimeoutMs,
    } = member;
    return {
      memberId,
      groupInstanceId,
      clientId,
      clientHost,
      rebalanceTimeoutMs,
      sessionTimeoutMs,
      subscription: this.subscription(member),
      assignment,
    };
  }

  #electJoinedLeader(): boolean {
    const leader = this.leaderId === null ? undefined : this.#members.get(this.leaderId);
    if (leader?.join !== undefined) return true;
    for (const member of this.#members.values()) {
      if (member.join === undefined) continue;
      this.leaderId = member.memberId;
      return true;
    }
    return false;
  }

  #subscribedTopics(): ReadonlySet<string> | undefined {
    if (this.protocolType !== CONSUMER_PROTOCOL_TYPE) return undefined;
    if (this.#members.size === 0) return new Set();
    if (this.protocolName === null) return undefined;
    return subscribedTopics([...this.#members.values()].map((member) => this.subscription(member)));
  }
}

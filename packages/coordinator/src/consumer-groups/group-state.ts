/**
 * Holds the state of one consumer group in memory. The coordinator writes every change of the group as a record to
 * __consumer_offsets, and the state changes only when `replay` applies such a record. Replaying the stored records
 * after a restart therefore restores the same state.
 */
import type { Uuid } from '@odradek/protocol';
import { Counts } from './counts.ts';
import type {
  ConsumerGroupRecord,
  GroupEpoch,
  MemberAssignment,
  MemberSubscription,
  ResolvedPattern,
  TargetEpoch,
} from './group-records.ts';
import { NO_PARTITIONS } from '../groups/partitions.ts';
import type { OwnedPartitions, Partitions } from '../groups/partitions.ts';
import { SubscribedTopics } from './subscribed-topics.ts';
import type { TopicListener } from './subscribed-topics.ts';

/** Kafka's names of the states. */
export type ConsumerGroupPhase = 'Empty' | 'Assigning' | 'Reconciling' | 'Stable' | 'Dead';

export interface ConsumerMember {
  readonly memberId: string;
  readonly subscription: MemberSubscription;
  readonly assignment: MemberAssignment;
}

export const NO_SUBSCRIPTION: MemberSubscription = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  rebalanceTimeoutMs: -1,
  topics: [],
  pattern: '',
  assignor: null,
  classic: null,
};

/** A member that has just joined. */
export const NO_ASSIGNMENT: MemberAssignment = {
  epoch: 0,
  previousEpoch: -1,
  state: 'stable',
  assigned: NO_PARTITIONS,
  revoking: NO_PARTITIONS,
};

const INITIAL_EPOCH: GroupEpoch = { epoch: 1, metadataHash: 0 };
const INITIAL_TARGET: TargetEpoch = { epoch: 1, timestampMs: 0 };

/**
 * Keeps the values of the records as they are. Also keeps counts that many requests need, so that a request does not
 * have to look at all members.
 */
export class ConsumerGroupState {
  readonly groupId: string;
  readonly topics: SubscribedTopics;
  #epoch: GroupEpoch | null = null;
  #target: TargetEpoch | null = null;
  /** The version of the topics when the epoch began. */
  #hashedTopics = -1;
  #hasTopicMetadata = false;
  readonly #members = new Map<string, ConsumerMember>();
  readonly #targets = new Map<string, Partitions>();
  readonly #patterns = new Map<string, ResolvedPattern>();
  /** Member ids by instance id. */
  readonly #statics = new Map<string, string>();
  /** The member that owns each partition, or has not yet given it up. */
  readonly #owners = new Map<Uuid, Map<number, string>>();
  readonly #assignors = new Counts();
  /** How many members with the classic protocol support each of its assignors. */
  readonly #classicProtocols = new Counts();
  #classicMembers = 0;
  #reconciled = 0;

  constructor(groupId: string, listener: TopicListener) {
    this.groupId = groupId;
    this.topics = new SubscribedTopics(groupId, listener);
  }

  get epoch(): number {
    return (this.#epoch ?? INITIAL_EPOCH).epoch;
  }

  get metadataHash(): number {
    return (this.#epoch ?? INITIAL_EPOCH).metadataHash;
  }

  /** Whether the hash belongs to the topics that the group has now. */
  get hasHashOfTopics(): boolean {
    return this.#hashedTopics === this.topics.version;
  }

  get targetEpoch(): number {
    return (this.#target ?? INITIAL_TARGET).epoch;
  }

  get targetTimestampMs(): number {
    return (this.#target ?? INITIAL_TARGET).timestampMs;
  }

  /** Whether the log has a record that only Kafka before 4.1 uses. */
  get hasTopicMetadata(): boolean {
    return this.#hasTopicMetadata;
  }

  get members(): ReadonlyMap<string, ConsumerMember> {
    return this.#members;
  }

  get targets(): ReadonlyMap<string, Partitions> {
    return this.#targets;
  }

  get patterns(): ReadonlyMap<string, ResolvedPattern> {
    return this.#patterns;
  }

  get classicMembers(): number {
    return this.#classicMembers;
  }

  get phase(): Exclude<ConsumerGroupPhase, 'Dead'> {
    if (this.#members.size === 0) return 'Empty';
    if (this.epoch > this.targetEpoch) return 'Assigning';
    return this.#reconciled === this.#members.size ? 'Stable' : 'Reconciling';
  }

  /** The log has nothing of this group any more. */
  get isGone(): boolean {
    return (
      this.#epoch === null &&
      this.#target === null &&
      !this.#hasTopicMetadata &&
      this.#members.size + this.#targets.size + this.#patterns.size === 0
    );
  }

  staticMember(instanceId: string | null): ConsumerMember | undefined {
    const memberId = instanceId === null ? undefined : this.#statics.get(instanceId);
    return memberId === undefined ? undefined : this.#members.get(memberId);
  }

  targetOf(memberId: string): Partitions {
    return this.#targets.get(memberId) ?? NO_PARTITIONS;
  }

  ownerOf(topicId: Uuid, partition: number): string | undefined {
    return this.#owners.get(topicId)?.get(partition);
  }

  /** The assignor that most members have selected. */
  get preferredAssignor(): string | undefined {
    return this.#assignors.highest();
  }

  /** Whether all members with the classic protocol support this assignor. */
  supportsClassic(protocolName: string): boolean {
    return this.#classicProtocols.of(protocolName) === this.#classicMembers;
  }

  /** Applies a record, and returns the record that undoes it. */
  replay(record: ConsumerGroupRecord): ConsumerGroupRecord {
    switch (record.type) {
      case 'consumerGroupEpoch': {
        const value = this.#epoch;
        this.#epoch = record.value;
        this.#hashedTopics = this.topics.version;
        return { ...record, value };
      }
      case 'consumerGroupTopics': {
        const value = this.#hasTopicMetadata || null;
        this.#hasTopicMetadata = record.value !== null;
        return { ...record, value };
      }
      case 'consumerGroupTargetEpoch': {
        const value = this.#target;
        this.#target = record.value;
        this.#countReconciled();
        return { ...record, value };
      }
      case 'consumerGroupTarget': {
        const value = replaceIn(this.#targets, record.memberId, record.value);
        return { ...record, value };
      }
      case 'consumerGroupPattern': {
        const value = replaceIn(this.#patterns, record.pattern, record.value);
        this.topics.replacePattern(value, record.value);
        return { ...record, value };
      }
      case 'consumerGroupMember': {
        const old = this.#members.get(record.memberId);
        this.#replaceMember(record.memberId, old, {
          subscription: record.value ?? NO_SUBSCRIPTION,
          assignment: old?.assignment ?? NO_ASSIGNMENT,
        });
        const known = old?.subscription ?? NO_SUBSCRIPTION;
        return { ...record, value: known === NO_SUBSCRIPTION ? null : known };
      }
      case 'consumerGroupAssignment': {
        const old = this.#members.get(record.memberId);
        this.#replaceMember(record.memberId, old, {
          subscription: old?.subscription ?? NO_SUBSCRIPTION,
          assignment: record.value ?? NO_ASSIGNMENT,
        });
        const known = old?.assignment ?? NO_ASSIGNMENT;
        return { ...record, value: known === NO_ASSIGNMENT ? null : known };
      }
    }
  }

  /** A member exists while the log has its subscription or its assignment. */
  #replaceMember(
    memberId: string,
    old: ConsumerMember | undefined,
    next: Omit<ConsumerMember, 'memberId'>,
  ): void {
    if (old !== undefined) this.#count(old, -1);
    const isGone = next.subscription === NO_SUBSCRIPTION && next.assignment === NO_ASSIGNMENT;
    const member = { memberId, ...next };
    if (isGone) this.#members.delete(memberId);
    else this.#members.set(memberId, member);
    const known = old?.subscription ?? NO_SUBSCRIPTION;
    if (known !== next.subscription) this.#replaceSubscription(memberId, known, next.subscription);
    if (old?.assignment !== next.assignment) {
      if (old !== undefined) this.#release(memberId, old.assignment);
      this.#own(memberId, next.assignment.assigned);
      this.#own(memberId, next.assignment.revoking);
    }
    if (!isGone) this.#count(member, 1);
  }

  #replaceSubscription(memberId: string, old: MemberSubscription, next: MemberSubscription): void {
    this.topics.replaceMember(old, next);
    for (const [{ assignor, classic }, change] of [
      [old, -1],
      [next, 1],
    ] as const) {
      if (assignor !== null) this.#assignors.add(assignor, change);
      if (classic === null) continue;
      this.#classicMembers += change;
      for (const { name } of classic.protocols) this.#classicProtocols.add(name, change);
    }
    if (old.instanceId !== null && this.#statics.get(old.instanceId) === memberId)
      this.#statics.delete(old.instanceId);
    if (next.instanceId !== null) this.#statics.set(next.instanceId, memberId);
  }

  #own(memberId: string, owned: OwnedPartitions): void {
    for (const [topicId, epochs] of owned) {
      let owners = this.#owners.get(topicId);
      if (owners === undefined) this.#owners.set(topicId, (owners = new Map()));
      for (const partition of epochs.keys()) owners.set(partition, memberId);
    }
  }

  /** In a compacted log the next owner may come first. Then it stays the owner. */
  #release(memberId: string, { assigned, revoking }: MemberAssignment): void {
    for (const owned of [assigned, revoking])
      for (const [topicId, epochs] of owned) {
        const owners = this.#owners.get(topicId);
        if (owners === undefined) continue;
        for (const partition of epochs.keys())
          if (owners.get(partition) === memberId) owners.delete(partition);
        if (owners.size === 0) this.#owners.delete(topicId);
      }
  }

  #count({ assignment }: ConsumerMember, change: 1 | -1): void {
    if (isReconciled(assignment, this.targetEpoch)) this.#reconciled += change;
  }

  #countReconciled(): void {
    this.#reconciled = 0;
    for (const member of this.#members.values()) this.#count(member, 1);
  }
}

/** Whether the member has everything that the target of this epoch gives it. */
export const isReconciled = ({ state, epoch }: MemberAssignment, targetEpoch: number): boolean =>
  state === 'stable' && epoch === targetEpoch;

function replaceIn<Value>(map: Map<string, Value>, key: string, value: Value | null): Value | null {
  const known = map.get(key) ?? null;
  if (value === null) map.delete(key);
  else map.set(key, value);
  return known;
}

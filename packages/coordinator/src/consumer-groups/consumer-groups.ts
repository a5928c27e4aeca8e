/**
 * Manages all consumer groups (KIP-848) that are stored in one partition of __consumer_offsets. Every group has a
 * `ConsumerGroupState` (group-state.ts), which is built from the group's records in that partition. A group with
 * members also has a `ConsumerGroup` (consumer-group.ts), which runs the group's state machine, watches the members'
 * timeouts, and tracks the changes that are not yet committed to the log.
 */
import { ErrorCode } from '@odradek/protocol';
import type { CheckedCommit, GroupFamily } from '../groups/group-family.ts';
import type { GroupHost } from '../groups/host.ts';
import { newMemberId } from '../groups/member-id.ts';
import type { Committer } from '../offsets/committer.ts';
import type { GroupRecord } from '../groups/records/records.ts';
import { ClassicMembers } from './classic-members.ts';
import { ConsumerGroup } from './consumer-group.ts';
import type { ConsumerGroupActor } from './consumer-group-actors.ts';
import type { ConsumerGroupRecord } from './group-records.ts';
import { ConsumerGroupState } from './group-state.ts';
import type { ConsumerGroupPhase } from './group-state.ts';
import { answerHeartbeat } from './consumer-members.ts';
import type { Upgrade } from './consumer-members.ts';
import { JOINING_EPOCH, refuseRequest } from './heartbeat-check.ts';
import { refusedHeartbeat } from './heartbeat-decision.ts';
import type { HeartbeatContext, HeartbeatReply, HeartbeatRequest } from './messages.ts';
import { refuseCommit, refuseOffsetFetch } from './offset-checks.ts';
import { refusal, type Refusal } from './refusal.ts';
import type { ConsumerGroupServices } from './services.ts';
import { tombstonesOf } from './subscription-decision.ts';
import { TopicIndex } from './topic-index.ts';

export const CONSUMER_GROUP_TYPES: ReadonlySet<string> = new Set<ConsumerGroupRecord['type']>([
  'consumerGroupEpoch',
  'consumerGroupTopics',
  'consumerGroupMember',
  'consumerGroupTargetEpoch',
  'consumerGroupTarget',
  'consumerGroupAssignment',
  'consumerGroupPattern',
]);

export const isConsumerGroupRecord = (record: {
  readonly type: string;
}): record is ConsumerGroupRecord => CONSUMER_GROUP_TYPES.has(record.type);

type Host = Pick<GroupHost, 'random' | 'topicId' | 'topicName'>;

export class ConsumerGroups implements GroupFamily {
  readonly type = 'consumer';
  readonly protocolType = 'consumer';
  readonly isForgotten = true;
  readonly #services: ConsumerGroupServices;
  readonly #host: Host;
  readonly #index: TopicIndex;
  readonly #states = new Map<string, ConsumerGroupState>();
  readonly #groups = new Map<string, ConsumerGroup>();

  constructor(services: ConsumerGroupServices, host: Host) {
    this.#services = services;
    this.#host = host;
    this.#index = new TopicIndex(services.topics);
  }

  replay(record: GroupRecord): boolean {
    if (!isConsumerGroupRecord(record)) return false;
    const state = this.#stateOf(record.groupId);
    state.replay(record);
    if (state.isGone) this.#states.delete(record.groupId);
    return true;
  }

  activate(): void {
    for (const [groupId, state] of this.#states)
      if (state.members.size > 0) this.#open(groupId).resume();
  }

  close(): void {
    for (const group of this.#groups.values()) group.close();
    this.#groups.clear();
  }

  get size(): number {
    return this.#states.size;
  }

  has(groupId: string): boolean {
    return this.#states.has(groupId);
  }

  isEmpty(groupId: string): boolean {
    return (this.#states.get(groupId)?.phase ?? 'Empty') === 'Empty';
  }

  isSubscribedTo(groupId: string, topic: string): boolean {
    return this.#states.get(groupId)?.topics.has(topic) ?? false;
  }

  *list(): Generator<{ readonly groupId: string; readonly phase: ConsumerGroupPhase }> {
    for (const { groupId, phase } of this.#states.values()) yield { groupId, phase };
  }

  *actors(): Generator<readonly [string, ConsumerGroupActor]> {
    for (const [groupId, { actor }] of this.#groups) yield [groupId, actor];
  }

  /**
   * True while the last records of the group are being deleted. Meanwhile the broker refuses requests for this group
   * id, because the group may continue as a classic group.
   */
  isEnding(groupId: string): boolean {
    return this.#groups.get(groupId)?.state.isGone === true;
  }

  state(groupId: string): ConsumerGroupState | undefined {
    return this.#states.get(groupId);
  }

  async delete(groupId: string): Promise<ErrorCode> {
    const state = this.#states.get(groupId);
    if (state === undefined) return ErrorCode.GROUP_ID_NOT_FOUND;
    if (state.phase !== 'Empty') return ErrorCode.NON_EMPTY_GROUP;
    return this.#open(groupId).write(tombstonesOf(state));
  }

  heartbeat(
    request: HeartbeatRequest,
    context: HeartbeatContext,
    answer: (reply: HeartbeatReply) => void,
    upgrade?: Upgrade,
  ): void {
    const { groupId } = request;
    const refused =
      refuseRequest(request, context.apiVersion, this.#services.config(groupId).assignors) ??
      this.#refuseUnknown(request);
    if (refused !== undefined) return answer(refusedHeartbeat(refused));
    const group = this.#open(groupId);
    answerHeartbeat(group, request, context, answer, upgrade);
    if (group.isIdle) this.#release(group);
  }

  classicMembers(groupId: string): ClassicMembers | undefined {
    const group = this.#groups.get(groupId);
    return group === undefined || group.state.members.size === 0
      ? undefined
      : new ClassicMembers(group, {
          newMemberId: (prefix) => newMemberId(prefix, this.#host.random),
          topicName: (topicId) => this.#host.topicName(topicId),
        });
  }

  refuseCommit(
    groupId: string,
    committer: Committer,
    { apiVersion, records }: CheckedCommit,
  ): ErrorCode {
    const state = this.#states.get(groupId);
    if (state === undefined) return ErrorCode.GROUP_ID_NOT_FOUND;
    const partitions = () =>
      records.map(({ topic, partition }) => ({ topicId: this.#host.topicId(topic), partition }));
    return refuseCommit(state, committer, partitions, apiVersion);
  }

  refuseFetch(groupId: string, memberId: string | null, memberEpoch: number): ErrorCode {
    const state = this.#states.get(groupId);
    return state === undefined ? ErrorCode.NONE : refuseOffsetFetch(state, memberId, memberEpoch);
  }

  topicChanged(topic: string): void {
    this.#refresh(this.#index.groupsAfterChangeOf(topic));
  }

  hasPattern(pattern: string): boolean {
    return this.#index.hasPattern(pattern);
  }

  /** Called when the pattern has been looked up, and when a new topic matches it. */
  patternChanged(pattern: string): void {
    this.#refresh(this.#index.groupsWithPattern(pattern));
  }

  #refresh(groupIds: Iterable<string>): void {
    for (const groupId of groupIds) this.#groups.get(groupId)?.refreshTopics();
  }

  /**
   * Refuses heartbeats of a member whose group does not exist here. The member may come from another cluster, for
   * example after its topics have moved. Apache Kafka answers GROUP_ID_NOT_FOUND, and Java's consumer then fails. After
   * UNKNOWN_MEMBER_ID the consumer joins again. A member that leaves gets the same answer as from Kafka.
   */
  #refuseUnknown({ groupId, memberId, memberEpoch }: HeartbeatRequest): Refusal | undefined {
    if (memberEpoch === JOINING_EPOCH || this.#groups.has(groupId)) return undefined;
    return memberEpoch > JOINING_EPOCH || this.#states.has(groupId)
      ? refusal(ErrorCode.UNKNOWN_MEMBER_ID, `${memberId} is not a member of the group`)
      : refusal(ErrorCode.GROUP_ID_NOT_FOUND, `there is no consumer group ${groupId}`);
  }

  #stateOf(groupId: string): ConsumerGroupState {
    let state = this.#states.get(groupId);
    if (state === undefined) {
      state = new ConsumerGroupState(groupId, this.#index);
      this.#states.set(groupId, state);
    }
    return state;
  }

  #open(groupId: string): ConsumerGroup {
    const known = this.#groups.get(groupId);
    if (known !== undefined) return known;
    const group: ConsumerGroup = new ConsumerGroup(this.#stateOf(groupId), this.#services, {
      onIdle: () => this.#release(group),
    });
    this.#groups.set(groupId, group);
    return group;
  }

  /** Called when the group has no members, and all its changes are committed. */
  #release(group: ConsumerGroup): void {
    const { groupId } = group.state;
    if (this.#groups.get(groupId) !== group) return;
    this.#groups.delete(groupId);
    group.close();
    if (!group.state.isGone) return;
    this.#states.delete(groupId);
    this.#services.onGone(groupId);
  }
}

/**
 * Converts a non-empty group from the classic protocol to the consumer protocol (KIP-848), or back. This lets the
 * members switch protocols one at a time while the group keeps running. The functions here only build the records that
 * describe the converted group. The coordinator writes them to the log and applies them.
 */
import type { Uuid } from '@odradek/protocol';
import {
  readClassicAssignment,
  readClassicSubscription,
  writeClassicAssignment,
} from '../classic-groups/consumer-protocol.ts';
import type { ClassicSubscription, NamedPartitions } from '../classic-groups/consumer-protocol.ts';
import type { ConsumerGroupRecord } from './group-records.ts';
import type { ConsumerGroupState, ConsumerMember } from './group-state.ts';
import { ownedTopicPartitions, partitionsOf } from '../groups/partitions.ts';
import type { OwnedPartitions } from '../groups/partitions.ts';
import type { Group } from '../classic-groups/group.ts';
import type { GroupHost } from '../groups/host.ts';
import type { Member } from '../classic-groups/member.ts';
import { metadataFor, selectProtocol } from '../classic-groups/protocol-selection.ts';
import type { GroupMetadata } from '../groups/records/records.ts';
import { CONSUMER_PROTOCOL_TYPE } from '../classic-groups/subscription.ts';

type Topics = Pick<GroupHost, 'topicId' | 'topicName'>;

/**
 * Returns the records of a consumer group with the members, the partitions and the generation of this group. Undefined
 * if its members do not use Kafka's consumer protocol, or have an assignor whose data would be lost.
 */
export function upgradeRecords(
  { groupId, roster }: Group,
  topics: Topics,
): readonly ConsumerGroupRecord[] | undefined {
  if (roster.protocolType !== CONSUMER_PROTOCOL_TYPE) return undefined;
  const { generation: epoch } = roster;
  const records: ConsumerGroupRecord[] = [
    { type: 'consumerGroupEpoch', groupId, value: { epoch, metadataHash: 0 } },
    { type: 'consumerGroupTargetEpoch', groupId, value: { epoch, timestampMs: 0 } },
  ];
  const members = [...roster.members.values()].map((member) => readMember(member, topics));
  const taken = new Set<string>();
  for (const member of members) for (const it of member?.assigned ?? []) taken.add(keyOf(it));
  for (const member of members) {
    if (member === undefined) return undefined;
    const kept = member.owned.filter((it) => !taken.has(keyOf(it)));
    for (const it of kept) taken.add(keyOf(it));
    records.push(...upgradeMember(groupId, member, kept, epoch));
  }
  return records;
}

interface PartitionOfTopic {
  readonly topicId: Uuid;
  readonly partition: number;
}

interface ReadMember {
  readonly member: Member;
  readonly sent: ClassicSubscription;
  /** The partitions in the last assignment. Empty if the member waits for one. */
  readonly assigned: readonly PartitionOfTopic[];
  /** The partitions that the member had when it joined. */
  readonly owned: readonly PartitionOfTopic[];
}

function readMember(member: Member, topics: Topics): ReadMember | undefined {
  const sent = readClassicSubscription(member.protocols[0]?.metadata ?? new Uint8Array(0));
  const assigned = readClassicAssignment(member.assignment);
  if (sent === undefined || assigned === undefined) return undefined;
  const withIds = (named: readonly NamedPartitions[]): readonly PartitionOfTopic[] =>
    named.flatMap(({ topic, partitions }) => {
      const topicId = topics.topicId(topic);
      return topicId === undefined ? [] : partitions.map((partition) => ({ topicId, partition }));
    });
  return { member, sent, assigned: withIds(assigned), owned: withIds(sent.owned) };
}

const keyOf = ({ topicId, partition }: PartitionOfTopic): string => `${topicId}-${partition}`;

/**
 * `kept` are partitions that no member was assigned, but that this one had when it joined. A cooperative member keeps
 * its partitions during a rebalance, so nobody else may get them before it has given them up.
 */
function upgradeMember(
  groupId: string,
  { member, sent, assigned }: ReadMember,
  kept: readonly PartitionOfTopic[],
  epoch: number,
): readonly ConsumerGroupRecord[] {
  const { memberId, groupInstanceId: instanceId, clientId, clientHost, protocols } = member;
  const isWaiting = assigned.length === 0;
  const owned = isWaiting ? kept : assigned;
  const revoking = isWaiting ? [] : kept;
  const subscription = {
    instanceId,
    rackId: sent.rackId,
    clientId,
    clientHost,
    rebalanceTimeoutMs: member.rebalanceTimeoutMs,
    topics: [...new Set(sent.topics)],
    pattern: '',
    assignor: null,
    classic: { sessionTimeoutMs: member.sessionTimeoutMs, protocols },
  };
  const assignment = {
    epoch,
    previousEpoch: epoch,
    state: revoking.length === 0 ? ('stable' as const) : ('unrevoked' as const),
    assigned: ownedSince(owned, epoch),
    revoking: ownedSince(revoking, epoch),
  };
  const target = partitionsOf(ownedTopicPartitions(assignment.assigned));
  return [
    { type: 'consumerGroupMember', groupId, memberId, value: subscription },
    { type: 'consumerGroupTarget', groupId, memberId, value: target },
    { type: 'consumerGroupAssignment', groupId, memberId, value: assignment },
  ];
}

function ownedSince(partitions: readonly PartitionOfTopic[], epoch: number): OwnedPartitions {
  const owned = new Map<Uuid, Map<number, number>>();
  for (const { topicId, partition } of partitions) {
    const known = owned.get(topicId);
    if (known === undefined) owned.set(topicId, new Map([[partition, epoch]]));
    else known.set(partition, epoch);
  }
  return owned;
}

/**
 * Returns the classic group that continues a consumer group in which only members with the classic protocol are left.
 * Undefined if they have no assignor in common.
 */
export function downgradedGroup(
  state: ConsumerGroupState,
  topics: Topics,
  nowMs: number,
): GroupMetadata | undefined {
  const members = [...state.members.values()];
  const protocolName = selectProtocol(members.map((it) => it.subscription.classic!.protocols));
  if (protocolName === null) return undefined;
  return {
    protocolType: CONSUMER_PROTOCOL_TYPE,
    // The members have this epoch, so that their next heartbeat tells them to join again.
    generation: state.targetEpoch,
    protocolName,
    leaderId: members[0]!.memberId,
    stateTimestampMs: nowMs,
    members: members.map((it) => downgradeMember(it, protocolName, topics)),
  };
}

function downgradeMember(
  { memberId, subscription, assignment }: ConsumerMember,
  protocolName: string,
  topics: Topics,
): GroupMetadata['members'][number] {
  const { instanceId: groupInstanceId, clientId, clientHost, rebalanceTimeoutMs } = subscription;
  const { sessionTimeoutMs, protocols } = subscription.classic!;
  const metadata = metadataFor(protocols, protocolName);
  // What the member has, and not its target: the group may become a consumer group again before the member has joined.
  const owned = [assignment.assigned, assignment.revoking].flatMap(ownedTopicPartitions);
  const assigned = owned.flatMap(({ topicId, partitions }) => {
    const topic = topics.topicName(topicId);
    return topic === undefined ? [] : [{ topic, partitions }];
  });
  return {
    memberId,
    groupInstanceId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    sessionTimeoutMs,
    subscription: metadata,
    assignment: writeClassicAssignment(readClassicSubscription(metadata)?.version ?? 0, assigned),
  };
}

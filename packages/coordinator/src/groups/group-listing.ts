/** Answers DescribeGroups and ListGroups. */
import { ErrorCode } from '@odradek/protocol';
import type { Group } from '../classic-groups/group.ts';
import type { GroupPhase } from '../classic-groups/group.machine.ts';
import type { DescribeGroupsReply, ListGroupsReply, ListGroupsRequest } from './messages.ts';
import type { Member } from '../classic-groups/member.ts';
import { NO_ASSIGNMENT } from '../classic-groups/member.ts';
import type { Shard } from './shard.ts';

type DescribedGroup = DescribeGroupsReply['groups'][number];
type DescribedMember = DescribedGroup['members'][number];
type ListedGroup = ListGroupsReply['groups'][number];

/** From this DescribeGroups version on, an unknown group is an error (KIP-1043). Earlier versions report it as Dead. */
const NOT_FOUND_SINCE = 6;
const CLASSIC = 'classic';

export function describeGroup(shard: Shard, groupId: string, apiVersion: number): DescribedGroup {
  const isClassic = shard.familyOf(groupId) === undefined;
  const group = shard.groups.get(groupId);
  if (isClassic && group !== undefined) return describeLive(group);
  const stored = shard.image.groups.get(groupId);
  if (isClassic && stored !== undefined)
    return described(groupId, 'Empty', stored.metadata?.protocolType ?? '');
  if (apiVersion < NOT_FOUND_SINCE) return described(groupId, 'Dead', '');
  return {
    ...described(groupId, 'Dead', ''),
    errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
    errorMessage: isClassic
      ? `Group ${groupId} not found.`
      : `Group ${groupId} is not a classic group.`,
  };
}

export function refuseDescription(groupId: string, errorCode: ErrorCode): DescribedGroup {
  return { ...described(groupId, undefined, ''), errorCode };
}

function describeLive({ groupId, phase, roster }: Group): DescribedGroup {
  const isStable = phase === 'Stable';
  return {
    ...described(groupId, phase, roster.protocolType ?? ''),
    // Metadata belongs to a protocol, and only a stable group certainly has one.
    protocolData: isStable ? (roster.protocolName ?? '') : '',
    members: [...roster.members.values()].map((member) =>
      describeMember(member, isStable ? roster.subscription(member) : NO_ASSIGNMENT),
    ),
  };
}

function describeMember(
  { memberId, groupInstanceId, clientId, clientHost, assignment }: Member,
  memberMetadata: Uint8Array,
): DescribedMember {
  return {
    memberId,
    groupInstanceId,
    clientId,
    clientHost,
    memberMetadata,
    memberAssignment: assignment,
  };
}

function described(
  groupId: string,
  phase: GroupPhase | undefined,
  protocolType: string,
): DescribedGroup {
  return {
    errorCode: ErrorCode.NONE,
    groupId,
    groupState: phase ?? '',
    protocolType,
    protocolData: '',
    members: [],
  };
}

/** Returns the groups of a partition that match the filters. An empty filter matches all groups. */
export function* listedGroups(
  shard: Shard,
  { statesFilter, typesFilter }: ListGroupsRequest,
): Generator<ListedGroup, void, undefined> {
  const types = new Set(typesFilter.map((type) => type.toLowerCase()));
  const states = new Set(statesFilter.map((state) => state.trim().toLowerCase()));
  for (const group of allGroups(shard)) {
    if (types.size > 0 && !types.has(group.groupType!.toLowerCase())) continue;
    if (states.size === 0 || states.has(group.groupState!.toLowerCase())) yield group;
  }
}

function* allGroups(shard: Shard): Generator<ListedGroup, void, undefined> {
  for (const family of shard.families.all) {
    const { type: groupType, protocolType } = family;
    for (const { groupId, phase: groupState } of family.list())
      yield { groupId, protocolType, groupState, groupType };
  }
  for (const { groupId, phase: groupState, roster } of shard.groups.values())
    if (shard.familyOf(groupId) === undefined)
      yield { groupId, protocolType: roster.protocolType ?? '', groupState, groupType: CLASSIC };
  for (const [groupId, { metadata }] of shard.image.groups) {
    if (shard.groups.has(groupId) || shard.familyOf(groupId) !== undefined) continue;
    const protocolType = metadata?.protocolType ?? '';
    yield { groupId, protocolType, groupState: 'Empty', groupType: CLASSIC };
  }
}

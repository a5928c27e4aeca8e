/** Answers requests about share groups, such as heartbeats. Errors are returned as error codes, not thrown. */
import { ErrorCode } from '@odradek/protocol';
import { topicPartitions } from '../../groups/partitions.ts';
import type { RequestContext } from '../../groups/messages.ts';
import { LEAVING } from './member-decisions.ts';
import type {
  AlterOffsetsReply,
  AlterOffsetsRequest,
  DeleteOffsetsReply,
  DeleteOffsetsRequest,
  DescribedGroup,
  DescribeOffsetsReply,
  DescribeOffsetsRequest,
  DescribeReply,
  DescribeRequest,
  HeartbeatReply,
  HeartbeatRequest,
} from './messages.ts';
import { alterOffsets, deleteOffsets, describeOffsets, initializedTopics } from './offsets.ts';
import { refusalOf } from './share-group.ts';
import type { ShareGroup } from './share-group.ts';
import type { ShareGroups } from './share-groups.ts';

const ASSIGNOR = 'simple';
const JOINING = 0;

interface Refusal {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}

export interface FoundGroups {
  readonly errorCode: ErrorCode;
  /** Undefined after an error. */
  readonly groups: ShareGroups | undefined;
}

export interface ShareGroupSource {
  /** The share groups of the partition to which a group belongs, or the error if this broker does not lead it. */
  groupsFor(groupId: string): FoundGroups;
  /** Why no share group with this id can be created. Undefined if it can. */
  refuseNewGroup(groupId: string): Refusal | undefined;
}

export class ShareGroupRequests {
  readonly #source: ShareGroupSource;

  constructor(source: ShareGroupSource) {
    this.#source = source;
  }

  /** Resolves when the changes are committed. */
  heartbeat(request: HeartbeatRequest, from: RequestContext): Promise<HeartbeatReply> {
    return new Promise((resolve) => {
      const { groupId, memberEpoch } = request;
      const problem = problemOf(request);
      if (problem !== undefined) return resolve(refusalOf(ErrorCode.INVALID_REQUEST, problem));
      const { errorCode, groups } = this.#source.groupsFor(groupId);
      if (groups === undefined) return resolve(refusalOf(errorCode));
      if (!groups.has(groupId)) {
        const refused =
          memberEpoch === JOINING ? this.#source.refuseNewGroup(groupId) : groupNotFound(groupId);
        if (refused !== undefined)
          return resolve(refusalOf(refused.errorCode, refused.errorMessage));
      }
      const group = groups.open(groupId);
      if (memberEpoch === LEAVING) group.leave(request, resolve);
      else group.heartbeat(request, from, resolve);
      groups.release(groupId);
    });
  }

  describe({ groupIds }: DescribeRequest): DescribeReply {
    return { groups: groupIds.map((groupId) => this.#describe(groupId)) };
  }

  async describeOffsets({
    groups,
  }: Pick<DescribeOffsetsRequest, 'groups'>): Promise<DescribeOffsetsReply> {
    return {
      groups: await Promise.all(
        groups.map(async ({ groupId, topics }) => {
          const found = this.#source.groupsFor(groupId);
          if (found.groups === undefined)
            return { groupId, topics: [], errorCode: found.errorCode, errorMessage: null };
          const { services } = found.groups;
          const group = found.groups.get(groupId);
          const all = group === undefined ? [] : initializedTopics(group, services);
          const described = await describeOffsets(groupId, topics ?? all, services);
          return { groupId, topics: described, errorCode: ErrorCode.NONE, errorMessage: null };
        }),
      ),
    };
  }

  async alterOffsets(request: AlterOffsetsRequest): Promise<AlterOffsetsReply> {
    const { groupId } = request;
    const { errorCode, groups } = this.#source.groupsFor(groupId);
    if (groups === undefined) return { errorCode, errorMessage: null, responses: [] };
    const refused = groups.has(groupId) ? undefined : this.#source.refuseNewGroup(groupId);
    if (refused !== undefined) return { ...refused, responses: [] };
    const group = groups.open(groupId);
    const reply = await group.tasks.run(async () =>
      group.phase === 'Empty'
        ? { ...NO_ERROR, responses: await alterOffsets(group, request, groups.services) }
        : { ...notEmpty(groupId), responses: [] },
    );
    groups.release(groupId);
    return reply;
  }

  async deleteOffsets(request: DeleteOffsetsRequest): Promise<DeleteOffsetsReply> {
    const { groupId } = request;
    const { errorCode, groups } = this.#source.groupsFor(groupId);
    if (groups === undefined) return { errorCode, errorMessage: null, responses: [] };
    const group = groups.get(groupId);
    if (group === undefined) return { ...groupNotFound(groupId), responses: [] };
    return group.tasks.run(async () =>
      group.phase === 'Empty'
        ? { ...NO_ERROR, responses: await deleteOffsets(group, request, groups.services) }
        : { ...notEmpty(groupId), responses: [] },
    );
  }

  #describe(groupId: string): DescribedGroup {
    const { errorCode, groups } = this.#source.groupsFor(groupId);
    const group = groups?.get(groupId);
    if (group !== undefined) return describeGroup(group);
    const isUnknown = errorCode === ErrorCode.NONE;
    return {
      ...(isUnknown ? groupNotFound(groupId) : { errorCode, errorMessage: null }),
      groupId,
      groupState: '',
      groupEpoch: 0,
      assignmentEpoch: 0,
      assignorName: '',
      members: [],
    };
  }
}

function describeGroup({ state, phase }: ShareGroup): DescribedGroup {
  return {
    ...NO_ERROR,
    groupId: state.groupId,
    groupState: phase,
    groupEpoch: state.epoch,
    assignmentEpoch: Math.max(state.targetEpoch, 0),
    assignorName: ASSIGNOR,
    members: [...state.members].map(([memberId, { rackId, clientId, clientHost, topics }]) => {
      const assignment = state.assignments.get(memberId);
      return {
        memberId,
        rackId,
        memberEpoch: assignment?.epoch ?? 0,
        clientId,
        clientHost,
        subscribedTopicNames: [...topics],
        assignment: {
          topicPartitions: topicPartitions(assignment?.assigned ?? new Map()).flatMap((it) => {
            const topicName = state.stored.initialized.get(it.topicId)?.name;
            return topicName === undefined ? [] : [{ ...it, topicName }];
          }),
        },
      };
    }),
  };
}

const NO_ERROR = { errorCode: ErrorCode.NONE, errorMessage: null };
const notFound = (groupId: string): string => `Share group ${groupId} not found.`;
const groupNotFound = (groupId: string) => ({
  errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
  errorMessage: notFound(groupId),
});
const notEmpty = (groupId: string) => ({
  errorCode: ErrorCode.NON_EMPTY_GROUP,
  errorMessage: `the share group ${groupId} has members; stop them first`,
});

/** Why the request is invalid. Undefined if it is valid. */
function problemOf(request: HeartbeatRequest): string | undefined {
  const { groupId, memberId, memberEpoch, rackId, subscribedTopicNames } = request;
  if (memberId.trim() === '') return 'the member id must not be empty';
  if (groupId.trim() === '') return 'the group id must not be empty';
  if (rackId?.trim() === '') return 'the rack id must not be empty';
  if (memberEpoch === JOINING && (subscribedTopicNames ?? []).length === 0)
    return 'a member that joins must subscribe to topics';
  return memberEpoch < LEAVING ? `the member epoch ${memberEpoch} is not valid` : undefined;
}

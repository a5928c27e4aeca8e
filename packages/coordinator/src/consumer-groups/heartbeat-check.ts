/**
 * Checks a ConsumerGroupHeartbeat: whether its fields are valid, whether a new member may join, and whether an existing
 * member sends its correct member id, instance id and epoch.
 */
import { ErrorCode } from '@odradek/protocol';
import type { ConsumerGroupState, ConsumerMember } from './group-state.ts';
import type { HeartbeatRequest } from './messages.ts';
import { isWithin } from '../groups/partitions.ts';
import type { TopicPartitions } from '../groups/partitions.ts';
import { refusal, type Refusal } from './refusal.ts';

/** Special epochs in requests. */
export const JOINING_EPOCH = 0;
export const LEAVING_EPOCH = -1;
/** A static member leaves for a short time. Its partitions wait for it until its session expires. */
export const AWAY_EPOCH = -2;

/** From this version on, a member creates its own id. */
const OWN_ID_SINCE = 1;

const invalid = (message: string): Refusal => refusal(ErrorCode.INVALID_REQUEST, message);

const isBlank = (text: string | null): boolean => text !== null && text.trim() === '';

/** Checks the request alone. */
export function refuseRequest(
  request: HeartbeatRequest,
  apiVersion: number,
  assignors: readonly string[],
): Refusal | undefined {
  const { memberEpoch, memberId, instanceId, serverAssignor } = request;
  const needsId =
    apiVersion >= OWN_ID_SINCE || memberEpoch > JOINING_EPOCH || memberEpoch === LEAVING_EPOCH;
  if (needsId && isBlank(memberId)) return invalid('the member id is empty');
  if (isBlank(request.groupId)) return invalid('the group id is empty');
  if (isBlank(instanceId)) return invalid('the instance id is empty');
  if (isBlank(request.rackId)) return invalid('the rack id is empty');
  if (memberEpoch < AWAY_EPOCH) return invalid(`the member epoch ${memberEpoch} is invalid`);
  if (memberEpoch === AWAY_EPOCH && instanceId === null)
    return invalid('only a member with an instance id can leave for a short time');
  if (memberEpoch === JOINING_EPOCH) {
    if (request.rebalanceTimeoutMs === -1)
      return invalid('a member that joins must send its rebalance timeout');
    if (request.topicPartitions === null || request.topicPartitions.length > 0)
      return invalid('a member that joins must send an empty list of partitions');
    if (request.subscribedTopicNames === null && request.subscribedTopicRegex === null)
      return invalid('a member that joins must send the topics to which it subscribes');
  }
  return serverAssignor === null || assignors.includes(serverAssignor)
    ? undefined
    : refusal(
        ErrorCode.UNSUPPORTED_ASSIGNOR,
        `the assignor ${serverAssignor} does not exist; the group can use ${assignors.join(', ')}`,
      );
}

/** Checks a member that joins (again). */
export function refuseJoin(
  state: ConsumerGroupState,
  { memberId, instanceId }: Pick<HeartbeatRequest, 'memberId' | 'instanceId'>,
  membersMax: number,
): Refusal | undefined {
  const holder = state.staticMember(instanceId);
  const isKnown = holder !== undefined || state.members.has(memberId);
  if (!isKnown && state.members.size >= membersMax)
    return refusal(
      ErrorCode.GROUP_MAX_SIZE_REACHED,
      `the group already has ${membersMax} members (group.consumer.max.size)`,
    );
  // A member with the classic protocol cannot say that it is away. The new one may replace it, as in classic groups.
  const isHeld =
    holder !== undefined &&
    holder.memberId !== memberId &&
    holder.subscription.classic === null &&
    holder.assignment.epoch !== AWAY_EPOCH;
  return isHeld
    ? refusal(
        ErrorCode.UNRELEASED_INSTANCE_ID,
        `the instance id ${instanceId} still belongs to member ${holder.memberId}`,
      )
    : undefined;
}

/** Finds the member that has sent a request. */
export function findMember(
  state: ConsumerGroupState,
  memberId: string,
  instanceId: string | null,
): { readonly member: ConsumerMember } | { readonly refused: Refusal } {
  if (instanceId === null) {
    const member = state.members.get(memberId);
    return member === undefined
      ? {
          refused: refusal(ErrorCode.UNKNOWN_MEMBER_ID, `${memberId} is not a member of the group`),
        }
      : { member };
  }
  const member = state.staticMember(instanceId);
  if (member === undefined)
    return {
      refused: refusal(
        ErrorCode.UNKNOWN_MEMBER_ID,
        `the group has no member with the instance id ${instanceId}`,
      ),
    };
  return member.memberId === memberId
    ? { member }
    : {
        refused: refusal(
          ErrorCode.FENCED_INSTANCE_ID,
          `member ${member.memberId} has taken over the instance id ${instanceId}`,
        ),
      };
}

/** Checks the epoch of a heartbeat. A fenced member gives up its partitions and joins again. */
export function refuseEpoch(
  { assignment }: ConsumerMember,
  epoch: number,
  reported: readonly TopicPartitions[] | null,
): Refusal | undefined {
  if (assignment.state === 'unknown' && reported?.length !== 0)
    return refusal(
      ErrorCode.FENCED_MEMBER_EPOCH,
      'a later version has stored a state of the member that this version does not know; join again',
    );
  if (epoch === assignment.epoch) return undefined;
  // The member has not received the response with its new epoch.
  const hasMissedResponse =
    epoch === assignment.previousEpoch &&
    reported !== null &&
    isWithin(reported, assignment.assigned);
  return hasMissedResponse
    ? undefined
    : refusal(
        ErrorCode.FENCED_MEMBER_EPOCH,
        `the member has the epoch ${assignment.epoch}, and not ${epoch}; join again`,
      );
}

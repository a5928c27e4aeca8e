/**
 * Implements the work of a group's leader in the classic protocol. The broker chooses one member as the leader, and
 * this member distributes the partitions among all members.
 */
import { MalformedFrame } from '@odradek/protocol';
import type { JoinGroupResponse } from '@odradek/protocol';
import { ProtocolViolation } from '../errors/errors.ts';
import type { Assignor, Member } from './assignors/assignor.ts';
import { decodeSubscription, encodeAssignment } from './consumer-protocol.ts';
import type { Subscription } from './consumer-protocol.ts';

/** What a member receives through SyncGroup. */
export interface EncodedAssignment {
  readonly memberId: string;
  readonly assignment: Uint8Array;
}

/**
 * `ownTopics` are the topics of the leader itself. Throws ProtocolViolation when the group uses an unknown assignor.
 */
export async function assignPartitions(
  assignors: readonly Assignor[],
  { protocolName, members }: JoinGroupResponse,
  ownTopics: readonly string[],
  partitionCounts: (topics: readonly string[]) => Promise<ReadonlyMap<string, number>>,
): Promise<readonly EncodedAssignment[]> {
  const assignor = assignors.find(({ name }) => name === protocolName);
  if (assignor === undefined)
    throw new ProtocolViolation(
      `the group chose the assignor ${protocolName}, which this member does not have`,
    );
  if (assignor.encoded !== undefined)
    return assignor.encoded.assign(members, ownTopics, await partitionCounts(ownTopics));
  const subscribed = members.map(({ memberId, groupInstanceId, metadata }): Member => {
    const subscription = subscriptionOf(metadata);
    return {
      memberId,
      instanceId: groupInstanceId,
      topics: subscription.topics,
      ...assignor.past(subscription),
    };
  });
  const topics = [...new Set(subscribed.flatMap((member) => member.topics))];
  const assignment = assignor.assign(await partitionCounts(topics), subscribed);
  return [...assignment].map(([memberId, partitions]) => ({
    memberId,
    assignment: encodeAssignment(partitions),
  }));
}

/** A member whose subscription cannot be read gets no partitions, so that the group does not stop because of it. */
function subscriptionOf(metadata: Uint8Array): Subscription {
  try {
    return decodeSubscription(metadata);
  } catch (error) {
    if (error instanceof MalformedFrame)
      return { topics: [], userData: null, owned: [], generation: -1, rackId: null };
    throw error;
  }
}
